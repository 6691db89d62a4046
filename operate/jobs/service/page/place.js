// What the page shows is kept after the # of its address, so that a reload keeps it and a colleague can get a link.
const DEFAULT_PLACE = { search: "", state: "", user: "", page: "1", rows: "10", compare: "", charts: "", run: "", job: "", tab: "" };
const place = {};

function readPlace() {
  const given = new URLSearchParams(location.hash.slice(1));
  for (const [name, usual] of Object.entries(DEFAULT_PLACE)) place[name] = given.get(name) ?? usual;
}

// With `isStep`, the browser's Back undoes the change.
function changePlace(changes, isStep = false) {
  Object.assign(place, changes);
  const unusual = Object.entries(place).filter(([name, value]) => value !== DEFAULT_PLACE[name]);
  const encode = (value) => encodeURIComponent(value.toWellFormed()).replace(/%2C|%2F|%3A/g, decodeURIComponent);
  const address = `#${unusual.map(([name, value]) => `${name}=${encode(value)}`).join("&")}`;
  if (isStep) history.pushState({ isStep }, "", address);
  else history.replaceState(history.state, "", address);
}

// An empty list that the user has chosen, unlike one that nobody has touched.
const EMPTY_LIST = ",";
const splitList = (text) => [...new Set(text.split(",").filter(Boolean))];

readPlace();
