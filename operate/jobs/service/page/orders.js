// Stops and resumes jobs.
const confirmation = byId("confirm");
const ORDERS = { waiting: "stop", starting: "stop", running: "stop", failed: "resume", stopped: "resume" };
const ORDER_LABELS = { stop: "Stop", resume: "Resume", "": "None" };

function showOrder(button, job) {
  button.value = (job && ORDERS[job.state]) ?? "";
  setText(button, ORDER_LABELS[button.value]);
  button.onclick = () => giveOrder(button.value, job);
}

// Resolves to whether the user agrees.
function confirmOrder(order, job) {
  const label = ORDER_LABELS[order];
  const isOwn = job.submitter === session.user;
  const isolate = (text) => make("bdi", {}, text);
  const whose = isOwn ? ["your run "] : [isolate(job.submitter), "'s run "];
  byId("confirm-question").replaceChildren(`${label} `, ...whose, isolate(job.run), "?");
  const effect = {
    stop: ["It can be resumed later, at the end of the queue."],
    resume: ["It waits again, at the end of the queue."],
  }[order];
  if (!isOwn && order === "stop") effect.push(" Its owner will see that ", isolate(session.user), " stopped it.");
  confirmation.querySelector("p").replaceChildren(...effect);
  confirmation.querySelector(".primary").textContent = isOwn ? label : `${label} a colleague's job`;
  confirmation.returnValue = "";
  confirmation.showModal();
  return new Promise((resolve) => {
    confirmation.onclose = () => {
      // The event of an earlier question may come only now, since a browser sends it with its next frame.
      if (!confirmation.open) resolve(confirmation.returnValue === "yes");
    };
  });
}

// A row may move under the pointer at any refresh, so even the stop of one's own job is confirmed.
async function giveOrder(order, job) {
  const isHarmless = order === "resume" && job.submitter === session.user;
  if (!isHarmless && !(await confirmOrder(order, job))) return;
  // A browser may repeat a request whose connection broke. With this word, the repetition changes nothing.
  const word = crypto.getRandomValues(new Uint32Array(4)).join("-");
  await attempt(async () => {
    const body = { by: session.user, request: word };
    const changed = await request(`${jobRoute(job.id)}/${order}`, { method: "POST", body });
    toast(`${changed.run} is ${changed.state}.`);
  });
  refreshAll();
}
