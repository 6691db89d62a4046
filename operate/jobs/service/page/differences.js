// The table of the settings in which the chosen runs differ.
// These say how a run was found, and not how it trains. The service itself sets resume.
const UNCOMPARED = ["run.name", "resume"];

function formatSetting(value) {
  if (value === undefined) return "–";
  return typeof value === "string" ? value : JSON.stringify(value);
}

// Returns a row for each setting that differs: its name, and then its value in each run.
function listDifferences(runs) {
  const names = new Set(runs.flatMap((run) => Object.keys(run.settings)));
  for (const name of UNCOMPARED) names.delete(name);
  const rows = [...names].sort().map((name) => [name, ...runs.map((run) => formatSetting(run.settings[name]))]);
  return rows.filter(([, ...values]) => new Set(values).size > 1);
}

// A long name breaks after its dots and underscores.
const allowBreaks = (name) => name.split(/(?<=[._])/).flatMap((part) => [part, make("wbr")]);

function describeComparison(runs, rows) {
  const loaded = [...compared.values()].filter((run) => run.stamp !== null);
  const absent = loaded.filter((run) => !runs.includes(run));
  const notes = absent.map((run) => `${run.name}: ${run.problem || "it has not written its settings yet"}.`);
  if (loaded.length < compared.size) notes.push("Loading…");
  if (compared.size === 1) notes.push("Tick a second run to see how they differ.");
  if (runs.length > 1 && !rows.length) notes.push("These runs have the same settings.");
  return notes.join(" ");
}

function drawDifferences() {
  const runs = [...compared.values()].filter((run) => !run.problem && Object.keys(run.settings).length);
  const rows = listDifferences(runs);
  const heads = runs.map(({ name, colour }) => ({ name, colour }));
  redraw(byId("differences"), [heads, rows], () => {
    if (!rows.length) return [];
    const names = heads.map(({ name, colour }) => make("bdi", { className: colour }, name));
    const body = rows.map(([name, ...values]) => makeRow("td", [allowBreaks(name), ...values]));
    return [makeRow("th", ["", ...names]), ...body];
  });
  setNote(byId("differences-note"), describeComparison(runs, rows));
}
