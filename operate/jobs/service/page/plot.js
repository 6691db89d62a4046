// Draws lines over steps, and shows their values under the pointer or at the step chosen with the arrow keys.
// A line is {name, colour, points}. Its points {step, value, series} rise by step, and are joined within a series.
const MARGIN = { left: 50, right: 10, top: 10, bottom: 24 };
const MAX_DOTS = 30;
// An average would hide the little that a shorter line says.
const MIN_SMOOTHED = 10;

function makeShape(tag, attributes, ...children) {
  const shape = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) shape.setAttribute(name, value);
  shape.append(...children);
  return shape;
}

// Returns round values that enclose `low` and `high`, about `count` of them.
function chooseTicks(low, high, count, smallestGap = 0) {
  const rough = (high - low) / count;
  const power = 10 ** Math.floor(Math.log10(rough));
  const gap = Math.max(smallestGap, power * [1, 2, 5, 10].find((factor) => factor * power >= rough * 0.999));
  const first = Math.floor(low / gap + 1e-9);
  const length = Math.ceil(high / gap - 1e-9) - first + 1;
  return Array.from({ length }, (_, index) => Number(((first + index) * gap).toPrecision(12)));
}

function chooseValueTicks(points, unit) {
  let low = points.reduce((least, point) => Math.min(least, point.value), Infinity);
  let high = points.reduce((most, point) => Math.max(most, point.value), -Infinity);
  if (high - low <= 1e-6 * Math.abs(high)) {
    const room = Math.abs(high) / 10 || 0.1;
    [low, high] = [low < 0 ? low - room : Math.max(0, low - room), high + room];
    if (unit === "share") high = Math.max(Math.min(1, high), low + room);
  }
  return chooseTicks(low, high, 5);
}

function formatTick(value, unit) {
  if (unit === "share") return `${Number((100 * value).toPrecision(6))} %`;
  if (value && Math.abs(value) < 1e-3) return value.toExponential();
  return Math.abs(value) < 10_000 ? String(value) : `${value / 1000}k`;
}

// An exponential moving average. Dividing by the sum of its weights keeps the first values from being drawn towards 0.
function smoothPoints(points, smoothing) {
  let sum = 0;
  let weight = 0;
  return points.map((point) => {
    sum = smoothing * sum + point.value;
    weight = smoothing * weight + 1;
    return { ...point, value: sum / weight };
  });
}

// Keeps the lowest and the highest point of each column of pixels, so that a long run is quick and loses no spike.
function thinPoints(points, toX) {
  const columns = new Map();
  for (const point of points) {
    const column = Math.round(toX(point.step));
    const [low, high] = columns.get(column) ?? [point, point];
    columns.set(column, [point.value < low.value ? point : low, point.value > high.value ? point : high]);
  }
  return [...columns.values()].flatMap((ends) => [...new Set(ends)].sort((one, other) => one.step - other.step));
}

function findNearest(points, step) {
  return points.reduce((best, point) => (Math.abs(point.step - step) < Math.abs(best.step - step) ? point : best));
}

class Plot {
  constructor(figure, unit) {
    this.unit = unit;
    this.lines = [];
    this.smoothing = 0;
    this.step = null;
    this.svg = makeShape("svg", { role: "img", tabindex: 0, "aria-label": figure.querySelector("h3").textContent });
    this.marks = makeShape("g", {});
    this.readout = make("div", { className: "card readout", role: "status", hidden: true });
    figure.append(this.svg, this.readout);
    this.svg.onpointermove = this.svg.onpointerdown = (event) => this.followPointer(event);
    this.svg.onpointerleave = (event) => event.pointerType === "mouse" && this.showStep(null);
    this.svg.onblur = () => this.showStep(null);
    this.svg.onkeydown = (event) => this.followKey(event);
    new ResizeObserver(() => this.draw()).observe(this.svg);
  }

  setLines(lines, smoothing) {
    this.lines = lines;
    this.smoothing = smoothing;
    this.points = lines.flatMap((line) => line.points);
    this.draw();
  }

  draw() {
    const { width, height } = this.svg.getBoundingClientRect();
    if (!width) return;
    if (!this.lines.length) {
      const middle = { class: "tick", x: width / 2, y: height / 2, "text-anchor": "middle" };
      this.svg.replaceChildren(makeShape("text", middle, "No chosen run has this metric yet."));
      return this.showStep(null);
    }
    const values = chooseValueTicks(this.points, this.unit);
    this.lastStep = Math.max(1, ...this.lines.map((line) => line.points.at(-1).step));
    this.right = width - MARGIN.right;
    this.bottom = height - MARGIN.bottom;
    this.toX = (step) => MARGIN.left + (step / this.lastStep) * (this.right - MARGIN.left);
    this.toY = (value) => this.bottom - ((value - values[0]) / (values.at(-1) - values[0])) * (this.bottom - MARGIN.top);
    this.svg.replaceChildren(...this.drawAxes(values), ...this.lines.map((line) => this.drawLine(line)), this.marks);
    this.showStep(this.step);
  }

  drawAxes(values) {
    const label = (x, y, anchor, text) => makeShape("text", { class: "tick", x, y, "text-anchor": anchor }, text);
    const count = Math.max(2, Math.floor(this.right / 70));
    const steps = chooseTicks(0, this.lastStep, count, 1).filter((step) => step <= this.lastStep);
    const grid = values.flatMap((value) => {
      const y = Math.round(this.toY(value)) + 0.5;
      const line = makeShape("line", { class: "grid", x1: MARGIN.left, x2: this.right, y1: y, y2: y });
      return [line, label(MARGIN.left - 6, y + 4, "end", formatTick(value, this.unit))];
    });
    const below = this.bottom + 17;
    const stepLabels = steps.map((step) => label(this.toX(step), below, "middle", formatTick(step)));
    return [...grid, ...stepLabels, label(MARGIN.left - 14, below, "end", "step")];
  }

  drawLine({ colour, points }) {
    const isSparse = points.length <= MAX_DOTS;
    const isSmoothed = this.smoothing > 0 && points.length >= MIN_SMOOTHED;
    const shapes = [this.drawPath(isSmoothed ? smoothPoints(points, this.smoothing) : points, "line")];
    if (isSmoothed) shapes.unshift(this.drawPath(points, "raw"));
    else if (isSparse) shapes.push(...points.map((point) => this.drawDot(point, 3.25)));
    return makeShape("g", { class: colour }, ...shapes);
  }

  drawPath(points, kind) {
    const moves = thinPoints(points, this.toX).map((point, index, kept) => {
      const verb = index && kept[index - 1].series === point.series ? "L" : "M";
      return `${verb}${this.toX(point.step).toFixed(1)} ${this.toY(point.value).toFixed(1)}`;
    });
    return makeShape("path", { class: kind, d: moves.join("") });
  }

  drawDot(point, r, colour = "") {
    return makeShape("circle", { class: `dot ${colour}`, cx: this.toX(point.step), cy: this.toY(point.value), r });
  }

  followPointer(event) {
    if (!this.lines.length) return;
    const x = event.clientX - this.svg.getBoundingClientRect().left;
    const step = ((x - MARGIN.left) / (this.right - MARGIN.left)) * this.lastStep;
    this.showStep(findNearest(this.points, step).step);
  }

  followKey(event) {
    const move = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!move || !this.lines.length) return;
    event.preventDefault();
    const from = this.step ?? (move > 0 ? -1 : this.lastStep + 1);
    const ahead = this.points.filter((point) => Math.sign(point.step - from) === move);
    if (ahead.length) this.showStep(findNearest(ahead, from).step);
  }

  // Lists the measured values, not the smoothed ones. A run without this step shows its nearest one, and says which.
  showStep(step) {
    this.step = step;
    this.readout.hidden = step === null;
    if (step === null) return this.marks.replaceChildren();
    const x = this.toX(step);
    const found = this.lines.map((line) => ({ ...line, point: findNearest(line.points, step) }));
    found.sort((one, other) => other.point.value - one.point.value);
    const cursor = makeShape("line", { class: "cursor", x1: x, x2: x, y1: MARGIN.top, y2: this.bottom });
    this.marks.replaceChildren(cursor, ...found.map(({ point, colour }) => this.drawDot(point, 4.5, colour)));
    const rows = found.map(({ name, colour, point }) => {
      const other = point.step === step ? "" : make("span", { className: "dim" }, `step ${formatCount(point.step)}`);
      const value = make("b", {}, formatValue(point.value, this.unit));
      return make("p", {}, make("span", { className: `key ${colour}` }), make("bdi", {}, name), other, value);
    });
    this.readout.replaceChildren(make("p", { className: "dim" }, `step ${formatCount(step)}`), ...rows);
    const isOnLeft = x > this.right / 2;
    Object.assign(this.readout.style, { left: isOnLeft ? "8px" : "", right: isOnLeft ? "" : "8px" });
  }
}
