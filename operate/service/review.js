// Sends the operator's decisions, and loads the lists again after each.
const lists = document.getElementById("lists");
const told = document.getElementById("told");
const reload = connectKey(sessionStorage, "quorum operator key", "review/lists", (nodes) => lists.replaceChildren(nodes));

async function send(path, body, place) {
  const answer = await request(`review/${path}`, body, place);
  if (!answer) return;
  const text = (await answer.json()).told;
  await reload();
  Object.assign(told, { textContent: text, hidden: false });
}

function settle(card, verdict) {
  send("settle", { ids: JSON.parse(card.dataset.ids), numbers: JSON.parse(card.dataset.numbers ?? "[]"), ...verdict }, card);
}

async function showRows(card, query) {
  const answer = await request("review/rows", { id: JSON.parse(card.dataset.ids)[0], sql: JSON.parse(query.dataset.sql) }, card);
  if (answer) query.replaceWith(parse(await answer.text()));
}

function withdraw(card) {
  const lines = [...card.querySelectorAll(".lines :checked")].map((box) => JSON.parse(box.value));
  if (lines.length) send("withdraw", { db: card.querySelector(".lines").dataset.db, lines }, card);
  else Object.assign(told, { textContent: "No line is ticked.", hidden: false });
}

function keep(card) {
  const { db, about } = card.querySelector(".lines").dataset;
  send("keep", { db, ...JSON.parse(about) }, card);
}

lists.addEventListener("click", (event) => {
  const action = event.target.dataset.do;
  const card = event.target.closest("article");
  if (action) told.hidden = true;
  if (action === "accept" || action === "dismiss") {
    const cards = card ? [card] : [...lists.querySelectorAll("[data-numbers]")];
    const groups = cards.map((one) => JSON.parse(one.dataset.numbers));
    send("decide", { groups, decision: action }, card ?? event.target.parentElement);
  } else if (action === "rows") showRows(card, event.target.parentElement);
  else if (action === "withdraw") withdraw(card);
  else if (action === "keep") keep(card);
  else if (action === "undo") send("undo", { withdrawal: card.dataset.withdrawal }, card);
  else if (action === "correct" || action === "answer") openForm(card, action);
  else if (action) settle(card, action === "close" ? {} : { verdict: action });
});

lists.addEventListener("submit", (event) => {
  event.preventDefault();
  settle(event.target.closest("article"), readForm(event.target));
});

document.getElementById("tidy").addEventListener("submit", (event) => {
  event.preventDefault();
  send("delete", { days: Number(event.target.elements.days.value) }, event.target);
});
