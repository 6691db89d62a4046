// Deletes jobs with their runs, and shows and frees the service's disk.
const disk = byId("disk");

const sumBytes = (items) => formatBytes(items.reduce((sum, item) => sum + item.bytes, 0));
const makeItemRow = (item) => makeRow("td", [formatBytes(item.bytes), item.kind, isolate(item.name), isolate(item.owner ?? "")]);

// The service first says what it would delete. It then deletes only that.
async function deleteAfterQuestion(route, order, question) {
  const body = { ...order, by: session.user };
  const plan = await request(route, { method: "POST", body });
  const kept = plan.kept.map((sentence) => make("p", { className: "dim" }, `${sentence}.`));
  if (!plan.items.length) {
    toast(["Nothing to delete", ...plan.kept].join("; ") + ".");
    return false;
  }
  const colleagues = new Set(plan.items.map((item) => item.owner).filter((owner) => owner && owner !== session.user));
  const table = make("table", { className: "items" }, ...plan.items.map(makeItemRow));
  const isAgreed = await askUser({
    question,
    effect: [make("p", {}, "This cannot be undone."), make("div", { className: "scroll" }, table), ...kept],
    label: `Delete ${sumBytes(plan.items)}`,
    consent: colleagues.size ? `Also delete what belongs to ${[...colleagues].join(", ")}` : "",
  });
  if (!isAgreed) return false;
  const confirmed = plan.items.map((item) => item.name);
  const { items } = await request(route, { method: "POST", body: { ...body, confirmed } });
  toast(`Deleted ${sumBytes(items)}.`);
  return true;
}

async function deleteJob(job) {
  const order = { jobs: [job.id], force: job.submitter !== session.user };
  if (!(await deleteAfterQuestion("api/delete", order, ["Delete ", ...nameRun(job), "?"]))) return;
  if (opened !== null) openDetails();
}

async function refreshDisk() {
  const usage = await request("api/disk");
  const free = `${formatBytes(usage.free_bytes)} of ${formatBytes(usage.total_bytes)} are free`;
  setText(byId("disk-free"), `${free} on the disk of ${usage.folder}.`);
  disk.querySelector("table").replaceChildren(...usage.items.map(makeItemRow));
}

byId("open-disk").onclick = () => {
  setText(byId("disk-free"), "Measuring…");
  disk.showModal();
  attempt(refreshDisk);
};
byId("close-disk").onclick = () => disk.close();
byId("clean").onclick = () =>
  attempt(async () => {
    await deleteAfterQuestion("api/clean", { force: byId("clean-all").checked }, ["Delete what nothing needs?"]);
    await refreshDisk();
    refreshAll();
  });
