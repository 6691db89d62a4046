"use strict";
// Makes elements and formats values. A string always becomes a text node, so that no name or log can become markup.
const byId = (id) => document.getElementById(id);

function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

// A name from another script does not reorder the text around it.
const isolate = (text) => make("bdi", {}, text);
const makeWord = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

function makeRow(tag, cells) {
  return make("tr", {}, ...cells.map((cell) => make(tag, {}, ...[cell].flat())));
}

// Equal text is left alone, so that a refresh does not end the user's selection of it.
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

// Shows the element only if there is a text.
function setNote(element, text) {
  setText(element, text);
  element.hidden = !text;
}

const drawnFrom = new WeakMap();

// Replaces the children by `build()`, unless they were built from equal `values`.
function redraw(element, values, build) {
  const stamp = JSON.stringify(values);
  if (drawnFrom.get(element) === stamp) return;
  drawnFrom.set(element, stamp);
  element.replaceChildren(...build());
}

// Makes `children` the children of `parent`. It moves as few as it can, and gives back the focus that a move takes.
function arrange(parent, children) {
  const focused = document.activeElement;
  for (const child of [...parent.children]) {
    if (!children.includes(child)) child.remove();
  }
  children.forEach((child, index) => {
    if (parent.children[index] !== child) parent.insertBefore(child, parent.children[index] ?? null);
  });
  if (focused !== document.activeElement && focused?.isConnected) focused.focus({ preventScroll: true });
}

function markPressed(group, value) {
  for (const button of group.children) button.setAttribute("aria-pressed", button.value === value);
}

function showState(element, state) {
  element.className = `status ${state}`;
  setText(element, state);
}

const TOAST_MS = 6000;
let toastTimer;

function toast(text) {
  const box = byId("toast");
  box.textContent = text;
  // Shown anew, it lies above a dialog that was opened since.
  box.togglePopover(false);
  box.togglePopover(true);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => box.togglePopover(false), TOAST_MS);
}

function saveText(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  make("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

const formatCount = (count) => count.toLocaleString("en-US");
const formatShare = (share) => (share === null ? "" : `${(100 * share).toFixed(1)} %`);

function formatValue(value, unit) {
  if (unit === "share") return formatShare(value);
  const size = Math.abs(value);
  if (size && (size < 1e-3 || size >= 1e7)) return value.toExponential(2);
  return size < 1000 ? String(Number(value.toPrecision(3))) : formatCount(Math.round(value));
}

function formatBytes(bytes) {
  return bytes < 2 ** 30 ? `${(bytes / 2 ** 20).toFixed(1)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}

function formatDuration(seconds) {
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes < 1) return `${Math.max(0, Math.floor(seconds))} s`;
  if (hours < 1) return `${minutes} min`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

// It names the year only if that is not the present one.
function formatDate(time) {
  const date = new Date(1000 * time);
  const isThisYear = date.getFullYear() === new Date().getFullYear();
  const rest = isThisYear ? { hour: "2-digit", minute: "2-digit", hourCycle: "h23" } : { year: "numeric" };
  return date.toLocaleString(undefined, { month: "short", day: "numeric", ...rest });
}

function formatTime(time) {
  if (time === null) return "";
  return new Date(1000 * time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });
}

// The name of a job's run in addresses. Unlike `job.run`, no other run has it.
const runOf = (job) => job.path.split("/").pop();
const hasEnded = (job) => ["succeeded", "failed", "stopped"].includes(job.state);

function describeSteps(job) {
  if (job.step === null) return "";
  const planned = job.steps === null ? "" : ` of ${formatCount(job.steps)}`;
  return `${job.stage === "sft" ? "SFT" : "step"} ${formatCount(job.step)}${planned}`;
}

const describeTime = (job) => (job.time_s === null ? "" : formatDuration(job.time_s));
const describeAccuracy = (job) => formatShare(job.score ?? job.validation_accuracy);

function describeLaterJob(job) {
  if (job.later_job === null) return "";
  if (job.records === "own") return `The later job ${job.later_job} has taken this run's name, so the run is now called ${job.run}.`;
  return `The later job ${job.later_job} has ${job.records} this run, so the report and the model are shown there.`;
}
