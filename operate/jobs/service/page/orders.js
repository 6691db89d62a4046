// Stops and resumes jobs, and moves them to the front of the queue.
const confirmation = byId("confirm");
const ORDERS = { waiting: "stop", starting: "stop", running: "stop", failed: "resume", stopped: "resume" };
const ORDER_LABELS = { stop: "Stop", resume: "Resume", front: "To front", delete: "Delete", "": "None" };
const ORDER_EFFECTS = {
  stop: "It can be resumed later, at the end of the queue.",
  resume: "It waits again, at the end of the queue.",
  front: "It starts before all other jobs that wait. No running job is stopped for it.",
};

function chooseOrders(job) {
  if (!job) return ["", ""];
  const first = job.later_job === null ? (ORDERS[job.state] ?? "") : "";
  if (hasEnded(job)) return [first, "delete"];
  return [first, job.place > 1 ? "front" : ""];
}

// Fills the two buttons of a row, or of the panel's header.
function showOrders(parent, job) {
  const buttons = [parent.querySelector(".order"), parent.querySelector(".other-order")];
  chooseOrders(job).forEach((order, index) => {
    buttons[index].value = order;
    setText(buttons[index], ORDER_LABELS[order]);
    buttons[index].onclick = async () => {
      await attempt(() => (order === "delete" ? deleteJob(job) : giveOrder(order, job)));
      refreshAll();
    };
  });
}

function nameRun(job) {
  const whose = job.submitter === session.user ? ["your run "] : [isolate(job.submitter), "'s run "];
  return [...whose, isolate(job.run)];
}

// Resolves to whether the user agrees. With `consent`, the user must first tick a box with that text.
function askUser({ question, effect, label, consent = "" }) {
  const [button, box] = [confirmation.querySelector(".primary"), byId("consent").querySelector("input")];
  byId("confirm-question").replaceChildren(...question);
  byId("confirm-effect").replaceChildren(...effect);
  setText(byId("consent").querySelector("span"), consent);
  byId("consent").hidden = !consent;
  box.checked = false;
  box.onchange = () => (button.disabled = !box.checked);
  Object.assign(button, { textContent: label, disabled: Boolean(consent) });
  confirmation.returnValue = "";
  confirmation.showModal();
  return new Promise((resolve) => {
    confirmation.onclose = () => {
      // The event of an earlier question may come only now, since a browser sends it with its next frame.
      if (!confirmation.open) resolve(confirmation.returnValue === "yes");
    };
  });
}

function confirmOrder(order, job) {
  const isOwn = job.submitter === session.user;
  const effect = make("p", {}, ORDER_EFFECTS[order]);
  if (!isOwn && order === "stop") effect.append(" Its owner will see that ", isolate(session.user), " stopped it.");
  const verb = order === "front" ? "Move" : ORDER_LABELS[order];
  const question = [`${verb} `, ...nameRun(job), order === "front" ? " to the front?" : "?"];
  return askUser({ question, effect: [effect], label: isOwn ? verb : `${verb} a colleague's job` });
}

// A row may move under the pointer at any refresh, so even the stop of one's own job is confirmed.
async function giveOrder(order, job) {
  const isHarmless = order === "resume" && job.submitter === session.user;
  if (!isHarmless && !(await confirmOrder(order, job))) return;
  // A browser may repeat a request whose connection broke. With this word, the repetition changes nothing.
  const body = { by: session.user, request: makeWord() };
  const changed = await request(`${jobRoute(job.id)}/${order}`, { method: "POST", body });
  toast(order === "front" ? `${changed.run} is first in the queue.` : `${changed.run} is ${changed.state}.`);
}
