// Suggests stored names for the words that are being typed.
const names = document.getElementById("names");
let typing;

async function suggestNames() {
  const text = question.value;
  const headers = { "Content-Type": "application/json", ...credentials };
  const body = JSON.stringify({ text, db: database.value || null });
  // A failure is shown when the question is asked. Until then there is only no suggestion.
  const answer = await fetch(`${composer.dataset.base}names`, { method: "POST", headers, body }).catch(() => null);
  const found = answer?.ok ? await answer.json() : [];
  if (question.value !== text) return;
  const offer = ({ name, text }) => Object.assign(element("button", "", name), { type: "button", value: text });
  names.replaceChildren(...found.map(offer));
}

question.addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(suggestNames, 200);
});

names.addEventListener("click", (event) => {
  if (!event.target.value) return;
  question.value = `${event.target.value} `;
  names.replaceChildren();
  question.focus();
});

composer.addEventListener("submit", () => {
  clearTimeout(typing);
  names.replaceChildren();
});
