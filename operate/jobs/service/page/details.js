// The panel of one job, with a tab each for its overview, its log and its report.
const details = byId("details");
const TABS = new Map([["overview", refreshOverview], ["log", refreshLog], ["report", refreshReport]]);
let opened = null;

const readTab = () => (TABS.has(place.tab) ? place.tab : "overview");
const findFrame = () => byId("report").querySelector("iframe");

// The sandbox gives the report a foreign origin. So its scripts run, but reach neither this page nor the token.
function showReport(html) {
  const frame = make("iframe", { title: "Report", sandbox: "allow-scripts", src: "frame" });
  frame.addEventListener("load", () => frame.contentWindow.postMessage(html, "*"), { once: true });
  findFrame()?.remove();
  byId("report").append(frame);
}

// A report is loaded again only on request, or when the job's state changes: that loses the reader's place in it.
async function refreshReport(job) {
  const shown = opened;
  if (job.records !== "own") return;
  if ((shown.report !== null && shown.reportedState === job.state) || shown.isLoading) return;
  shown.isLoading = true;
  try {
    shown.report = await requestText(`${runRoute(runOf(job))}/report`);
  } finally {
    shown.isLoading = false;
  }
  if (shown !== opened) return;
  shown.reportedState = job.state;
  showReport(shown.report);
  byId("save-report").disabled = false;
  setText(byId("report-note"), hasEnded(job) ? "" : `As of ${new Date().toLocaleTimeString()}. The job has not ended.`);
}

function drawHeader(job) {
  setText(byId("details-run"), job?.run ?? (place.job || place.run));
  showState(details.querySelector(".status"), job?.state ?? "");
  showOrders(details, job);
  setNote(byId("later-job").firstElementChild, job ? describeLaterJob(job) : "");
  byId("later-job").hidden = !job?.later_job;
  markPressed(byId("tabs"), readTab());
  for (const tab of TABS.keys()) byId(tab).hidden = job === null || tab !== readTab();
  byId("report").hidden ||= job.records !== "own";
}

async function refreshDetails() {
  const shown = opened;
  if (shown === null) return;
  const tell = (problem) => {
    if (shown !== opened) return;
    setNote(byId("details-problem"), problem);
    byId("report").firstElementChild.hidden = Boolean(problem) && !findFrame();
  };
  await attempt(async () => {
    const job = await (place.job ? request(jobRoute(place.job)) : findNewestJob(place.run));
    if (shown !== opened) return;
    if (shown.job?.id !== job.id) forgetLog();
    shown.job = job;
    drawHeader(job);
    await TABS.get(readTab())(job);
    tell("");
  }, tell);
}

// Opens or closes the panel, as the address says.
function readDetails() {
  forgetLog();
  forgetOverview();
  findFrame()?.remove();
  opened = place.job || place.run ? { job: null, report: null, reportedState: null, isLoading: false } : null;
  if (opened === null) return details.close();
  setNote(byId("details-problem"), "");
  setText(byId("report-note"), "Loading…");
  byId("save-report").disabled = true;
  drawHeader(null);
  if (!details.open) details.showModal();
  refreshDetails();
}

// Without arguments it closes the panel.
function openDetails({ job = "", run = "", tab = "" } = {}) {
  const [wasOpen, isOpen] = [opened !== null, Boolean(job || run)];
  changePlace({ job, run, tab: tab === "overview" ? "" : tab }, isOpen && !wasOpen);
  readDetails();
  // Opening has added a step to the browser's history, so that Back closes the panel.
  if (wasOpen && !isOpen && history.state?.isStep) history.back();
}

for (const button of byId("tabs").children) {
  button.onclick = () => {
    changePlace({ tab: button.value });
    setNote(byId("details-problem"), "");
    drawHeader(opened.job);
    refreshDetails();
  };
}
byId("close-details").onclick = () => openDetails();
byId("later-job").lastElementChild.onclick = () => openDetails({ job: opened.job.later_job, tab: place.tab });
byId("save-log").onclick = () => attempt(() => saveLog(opened.job));
byId("save-report").onclick = () => saveText(`${runOf(opened.job)}-report.html`, [opened.report]);
byId("reload-report").onclick = () => {
  opened.report = null;
  byId("save-report").disabled = true;
  refreshDetails();
};
// The dialog itself is the target only of a press on its backdrop, or on the little that its children leave free.
details.addEventListener("pointerdown", (event) => {
  if (event.target === details && event.clientX < details.getBoundingClientRect().left) openDetails();
});
details.addEventListener("cancel", () => openDetails());
addEventListener("message", (event) => {
  if (event.source === findFrame()?.contentWindow && event.data === "close") openDetails();
});
