// What the chat and the review share: requests to their server, and the form for a correction.
const credentials = {};

// The server's response, or null after an error, which is shown inside `place`, and after `signal` has aborted it.
async function request(path, body, place, signal) {
  const error = place.querySelector(".error");
  const buttons = [...place.querySelectorAll("button")];
  const focused = document.activeElement;
  error.hidden = true;
  buttons.forEach((button) => (button.disabled = true));
  try {
    const headers = { "Content-Type": "application/json", ...credentials };
    const answer = await fetch(path, { method: "POST", headers, body: JSON.stringify(body), signal });
    if (answer.ok) return answer;
    if (answer.status === 401) dispatchEvent(new Event("quorum-key-refused"));
    const told = await answer.json().catch(() => ({}));
    throw new Error(told.detail ?? "The server has failed. Its log says why.");
  } catch (failure) {
    error.textContent = failure instanceof TypeError ? "No answer: is the server still running?" : failure.message;
    error.hidden = Boolean(signal?.aborted);
    return null;
  } finally {
    buttons.forEach((button) => (button.disabled = false));
    // A button loses the focus while it is disabled.
    if (document.activeElement === document.body) focused?.focus({ preventScroll: true });
  }
}

// The nodes of HTML that the server has escaped.
function parse(html) {
  const parsed = document.createElement("template");
  parsed.innerHTML = html;
  connect(parsed.content);
  return parsed.content;
}

function openForm(card, action) {
  const form = card.querySelector(".teach");
  form.hidden = false;
  form.dataset.action = action;
  for (const label of form.querySelectorAll("[data-for]")) {
    label.hidden = label.lastElementChild.disabled = label.dataset.for !== action;
  }
  [...form.elements].find((field) => !field.disabled).focus();
  card.scrollIntoView({ block: "end" });
}

function readForm(form) {
  const action = form.dataset.action;
  return { verdict: action === "correct" || action === "answer" ? "wrong" : action, ...Object.fromEntries(new FormData(form)) };
}
