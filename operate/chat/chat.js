// Sends questions and verdicts, and shows the HTML that the server has escaped. Anything else is set as text.
const exchanges = document.getElementById("exchanges");
const composer = document.getElementById("ask");
const question = document.getElementById("question");
const follow = document.getElementById("follow");
let followsByDefault = composer.dataset.follows === "true";

// The exchange that the server returns, or null after an error, which is shown inside `place`.
async function post(path, body, place) {
  const error = place.querySelector(".error");
  const buttons = [...place.querySelectorAll("button")];
  error.hidden = true;
  buttons.forEach((button) => (button.disabled = true));
  try {
    const headers = { "Content-Type": "application/json" };
    const answer = await fetch(path, { method: "POST", headers, body: JSON.stringify(body) });
    if (answer.status >= 500) throw new Error("The chat has failed. Its terminal says why.");
    if (!answer.ok) throw new Error((await answer.json()).detail);
    const parsed = document.createElement("template");
    parsed.innerHTML = await answer.text();
    connect(parsed.content);
    return parsed.content.firstElementChild;
  } catch (failure) {
    error.textContent = failure instanceof TypeError ? "No answer: is quorum chat still running?" : failure.message;
    error.hidden = false;
    return null;
  } finally {
    buttons.forEach((button) => (button.disabled = false));
  }
}

function offerFollowUp() {
  const last = exchanges.lastElementChild;
  const askedBack = last?.dataset.outcome === "clarify";
  follow.parentElement.hidden = !last;
  follow.checked = Boolean(last) && (askedBack || followsByDefault);
  follow.nextElementSibling.textContent = askedBack ? "Answer the question back" : "Follow up on the last answer";
}

function element(tag, className, text = "") {
  return Object.assign(document.createElement(tag), { className, textContent: text });
}

async function ask(text, follows) {
  if (exchanges.querySelector(".waiting")) return false;
  const waiting = element("section", "exchange waiting");
  waiting.append(element("h2", "said", text), element("div", "card reply", "Writing a query…"));
  exchanges.append(waiting);
  waiting.scrollIntoView({ block: "nearest" });
  const answered = await post("/ask", { question: text, follows: follows ? Number(follows.dataset.id) : null }, composer);
  if (!answered) {
    waiting.remove();
    return false;
  }
  waiting.replaceWith(answered);
  offerFollowUp();
  answered.scrollIntoView({ block: "start" });
  return true;
}

async function judge(exchange, verdict) {
  const judged = await post("/verdict", { id: Number(exchange.dataset.id), ...verdict }, exchange);
  if (!judged) return;
  exchange.replaceWith(judged);
  judged.querySelector("[aria-pressed=true]").focus({ preventScroll: true });
}

function openForm(exchange, withQuery) {
  const form = exchange.querySelector(".teach");
  form.hidden = false;
  form.querySelector(".query").hidden = !withQuery;
  form.elements.sql.disabled = !withQuery;
  form.elements[0].focus();
  exchange.scrollIntoView({ block: "end" });
}

composer.addEventListener("submit", async (event) => {
  event.preventDefault();
  const text = question.value;
  question.value = "";
  if (!(await ask(text, follow.checked && exchanges.lastElementChild))) question.value ||= text;
});

follow.addEventListener("change", () => {
  if (exchanges.lastElementChild.dataset.outcome !== "clarify") followsByDefault = follow.checked;
});

exchanges.addEventListener("click", (event) => {
  const action = event.target.dataset.do;
  const exchange = event.target.closest(".exchange");
  if (action === "choose") ask(event.target.textContent, exchange);
  else if (action === "ask") ask(event.target.textContent, null);
  else if (action === "correct") openForm(exchange, true);
  else if (action === "right" && exchange.querySelector("[data-follow-up]")) openForm(exchange, false);
  else if (action) judge(exchange, { verdict: action });
});

exchanges.addEventListener("submit", (event) => {
  event.preventDefault();
  const fields = Object.fromEntries(new FormData(event.target));
  judge(event.target.closest(".exchange"), { verdict: "sql" in fields ? "wrong" : "right", ...fields });
});

offerFollowUp();
exchanges.lastElementChild?.scrollIntoView({ block: "start", behavior: "instant" });
