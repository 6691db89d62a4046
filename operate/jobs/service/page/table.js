// One page of the list of jobs. A row keeps its element for as long as it is listed, and with it the focus.
const COUNTED_STATES = ["running", "starting", "waiting"];
const PAGE_SIZES = [...byId("page-size").options].map((option) => Number(option.value));
const TYPING_MS = 200;
let jobRows = new Map();
let listedJobs = [];
let latestListing = 0;
let typingTimer;

const readPageSize = () => (PAGE_SIZES.includes(Number(place.rows)) ? Number(place.rows) : PAGE_SIZES[0]);
const readPage = () => (/^[1-9]\d{0,6}$/.test(place.page) ? Number(place.page) : 1);

function explainState(job) {
  const later = job.later_job === null ? "" : `${job.records === "continued" ? "continued" : "replaced"} by ${job.later_job}`;
  return [explainOwnState(job), later].filter(Boolean).join("; ");
}

function explainOwnState(job) {
  if (job.stopped_by !== null) return `stopped by ${job.stopped_by}`;
  const reason = hasEnded(job) ? job.message : job.waiting;
  if (reason) return reason;
  return job.interruptions && !hasEnded(job) ? `interrupted ${job.interruptions}×` : "";
}

function fillCell(element, text, title = text) {
  setText(element, text);
  element.title = title;
}

function fillRow(row, job) {
  const find = (selector) => row.querySelector(selector);
  row.dataset.job = job.id;
  fillCell(find(".run button"), job.run, `${job.run}\n${job.id}`);
  const hasRun = job.kind === "training" && job.records === "own";
  find(".model-link").disabled = !hasRun;
  fillCell(find(".owner"), job.submitter);
  showState(find(".status"), job.state);
  setText(find(".why"), explainState(job));
  setText(find(".place"), String(job.place ?? ""));
  setText(find(".steps span"), job.kind === "benchmark" ? job.kind : describeSteps(job));
  const isUnderWay = Boolean(job.steps) && job.state !== "succeeded";
  Object.assign(find("progress"), { hidden: !isUnderWay, max: job.steps || 1, value: job.step ?? 0 });
  setText(find(".accuracy"), describeAccuracy(job));
  fillCell(find(".submitted"), formatDate(job.submitted_s), formatTime(job.submitted_s));
  setText(find(".took"), describeTime(job));
  showOrders(row, job);
  for (const button of row.querySelectorAll("[data-tab]")) {
    button.onclick = () => openDetails({ job: job.id, tab: button.dataset.tab });
  }
  const box = find("input");
  const colour = hasRun ? compared.get(runOf(job))?.colour : undefined;
  Object.assign(box, { disabled: !hasRun, checked: Boolean(colour), className: colour ?? "" });
  box.setAttribute("aria-label", `Compare ${job.run}`);
  box.onchange = () => chooseRun(runOf(job), box.checked);
}

function drawRows() {
  const makeJobRow = () => byId("job-row").content.firstElementChild.cloneNode(true);
  jobRows = new Map(listedJobs.map((job) => [job.id, jobRows.get(job.id) ?? makeJobRow()]));
  for (const job of listedJobs) fillRow(jobRows.get(job.id), job);
  arrange(byId("jobs").tBodies[0], [...jobRows.values()]);
}

function drawPager(offset, total) {
  const last = offset + listedJobs.length;
  setText(byId("range"), total ? `${formatCount(offset + 1)}–${formatCount(last)} of ${formatCount(total)}` : "");
  byId("previous").disabled = offset === 0;
  byId("next").disabled = last >= total;
  const isFiltered = place.search || place.state || place.user;
  const advice = `No jobs yet. Submit one with: quorum submit cluster.address=${serviceAddress()}`;
  setNote(byId("no-jobs"), total ? "" : isFiltered ? "No job matches." : advice);
}

function drawOwners(submitters) {
  const owners = [...new Set([...submitters, place.user])].filter(Boolean);
  redraw(byId("owners"), owners, () => [new Option("All owners", ""), ...owners.map((owner) => new Option(owner, owner))]);
  byId("owners").value = place.user;
}

const serviceAddress = () => new URL(".", location.href).href.replace(/\/$/, "");

async function refreshTable() {
  const listing = ++latestListing;
  const limit = readPageSize();
  const offset = (readPage() - 1) * limit;
  const filters = { search: place.search.trim(), user: place.user };
  const [found, ...counted] = await Promise.all([
    request("api/jobs", { query: { ...filters, state: place.state, order: "queue", offset, limit } }),
    ...COUNTED_STATES.map((state) => request("api/jobs", { query: { ...filters, state, limit: 0 } })),
  ]);
  // The user has asked for other rows meanwhile.
  if (listing !== latestListing) return;
  if (offset > 0 && offset >= found.total) {
    changePlace({ page: String(Math.max(1, Math.ceil(found.total / limit))) });
    return refreshTable();
  }
  listedJobs = found.jobs;
  drawRows();
  drawPager(offset, found.total);
  drawOwners(found.submitters);
  COUNTED_STATES.forEach((state, index) => {
    const { total } = counted[index];
    setText(byId("states").querySelector(`[value=${state}] output`), total ? formatCount(total) : "");
  });
}

function showFilters() {
  if (byId("search").value !== place.search) byId("search").value = place.search;
  byId("page-size").value = readPageSize();
  markPressed(byId("states"), place.state);
}

function changeListing(changes) {
  changePlace({ page: "1", ...changes });
  showFilters();
  attempt(refreshTable);
}

byId("search").addEventListener("input", () => {
  clearTimeout(typingTimer);
  place.search = byId("search").value;
  typingTimer = setTimeout(() => changeListing({}), TYPING_MS);
});
for (const button of byId("states").children) button.onclick = () => changeListing({ state: button.value });
byId("owners").onchange = () => changeListing({ user: byId("owners").value });
byId("page-size").onchange = () => changeListing({ rows: byId("page-size").value });
byId("previous").onclick = () => changeListing({ page: String(readPage() - 1) });
byId("next").onclick = () => changeListing({ page: String(readPage() + 1) });
