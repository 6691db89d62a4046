// The overview of one job: its facts, its checkpoints with their downloads, and its latest events.
const MAX_EVENTS = 10;
const LONG_FACTS = ["Address", "Results"];
let seenEvents = null;

function listFacts(job) {
  const resources = Object.entries(job.resources).filter(([, amount]) => amount);
  return [
    ["Owner", job.submitter],
    ["Stopped by", job.stopped_by ?? ""],
    ["Place in the queue", String(job.place ?? "")],
    ["Waiting", job.waiting ?? ""],
    ["Progress", describeSteps(job)],
    [job.kind === "benchmark" ? "Score" : "Held-out accuracy", describeAccuracy(job)],
    ["Resources", resources.map(([name, amount]) => `${amount} ${name}`).join(", ")],
    ["Submitted", formatTime(job.submitted_s)],
    ["Started", formatTime(job.started_s)],
    ["Ended", formatTime(job.ended_s)],
    ["Time", describeTime(job)],
    ["Interruptions", String(job.interruptions || "")],
    ["Job", job.id],
    ["Code", job.code],
    ["Address", serviceAddress() + job.path],
    ["Results", job.results],
  ];
}

function drawFacts(job) {
  listFacts(job).forEach(([label, value], index) => {
    const list = byId("facts");
    const fact = list.children[index] ?? list.appendChild(make("div", {}, make("dt"), make("dd")));
    setText(fact.firstChild, label);
    setText(fact.lastChild, value);
    fact.classList.toggle("long", LONG_FACTS.includes(label));
    fact.hidden = !value;
  });
  setNote(byId("ending"), job.state === "failed" ? job.message : "");
  setText(byId("command"), job.command);
  setText(byId("export").querySelector("pre"), `quorum export ${serviceAddress()}${job.path} --to ${runOf(job)}`);
}

// The browser itself streams the file to the disk. It follows a link with a ticket, so the token is in no address.
async function downloadPolicy(run, checkpoint) {
  const download = await request(`${runRoute(run)}/download`, { method: "POST", query: { checkpoint } });
  make("a", { href: `.${download.path}`, download: download.file }).click();
  toast(`Downloading ${download.file}, ${formatBytes(download.bytes)}. Unpack it with: tar -xf ${download.file}`);
}

function drawCheckpoints(job, checkpoints) {
  const run = runOf(job);
  const newestFirst = [...checkpoints].sort((one, other) => other.step - one.step);
  const model = newestFirst.find((checkpoint) => checkpoint.best) ?? newestFirst[0];
  const makeCheckpointRow = (checkpoint) => {
    const onclick = () => attempt(() => downloadPolicy(run, checkpoint.step));
    const button = make("button", { className: checkpoint === model ? "primary" : "", onclick }, "Download");
    const best = checkpoint.best ? make("span", { className: "chip good" }, "best") : "";
    return makeRow("td", [[`Step ${formatCount(checkpoint.step)} `, best], formatBytes(checkpoint.bytes), button]);
  };
  redraw(byId("checkpoints"), [run, checkpoints], () => newestFirst.map(makeCheckpointRow));
  setNote(byId("no-checkpoint"), checkpoints.length ? "" : `The run has no checkpoint${hasEnded(job) ? "" : " yet"}.`);
  byId("export").hidden = !checkpoints.length;
  byId("model").hidden = false;
}

function drawEvents(events) {
  const makeEventRow = (event) => makeRow("td", [formatTime(Date.parse(event.time) / 1000), `step ${event.step}`, event.why]);
  redraw(byId("events").querySelector("table"), events, () => events.map(makeEventRow).reverse());
  byId("events").hidden = !events.length;
}

function forgetOverview() {
  seenEvents = null;
  byId("model").hidden = byId("events").hidden = true;
}

async function refreshOverview(job) {
  drawFacts(job);
  if (job.kind !== "training" || job.records !== "own") return forgetOverview();
  seenEvents ??= { position: 0, events: [] };
  const seen = seenEvents;
  const { position } = seen;
  const [{ checkpoints }, news] = await Promise.all([
    request(`${runRoute(runOf(job))}/checkpoints`),
    request(`${runRoute(runOf(job))}/events`, { query: { position } }),
  ]);
  // Another job was opened meanwhile, or another request has brought these events.
  if (seen !== seenEvents || seen.position !== position) return;
  Object.assign(seen, { position: news.position, events: [...seen.events, ...news.events].slice(-MAX_EVENTS) });
  drawCheckpoints(job, checkpoints);
  drawEvents(seen.events);
}
