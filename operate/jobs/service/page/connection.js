// The sign-in, and requests to the service. The token leaves the browser only in the Authorization header.
const TOKEN = "quorum.jobs.token";
const USER = "quorum.jobs.user";
// A word that changes at each sign-out. A tab that has signed in under another word is signed out.
const SIGN_OUT = "quorum.jobs.sign-out";
const REQUEST_MS = 60_000;
const signInForm = byId("sign-in");
if (sessionStorage.getItem(SIGN_OUT) !== (localStorage.getItem(SIGN_OUT) ?? "")) sessionStorage.removeItem(TOKEN);
const session = {
  token: sessionStorage.getItem(TOKEN) ?? localStorage.getItem(TOKEN),
  user: localStorage.getItem(USER),
};

// A request that failed. Without a reply, its status is 0.
class RequestFailed extends Error {
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

function explainRefusal(text, status) {
  try {
    const { detail } = JSON.parse(text);
    if (typeof detail === "string") return detail;
  } catch {
    // A proxy answers with a page of its own.
  }
  return `The service answers with the status ${status}.`;
}

// Returns the text of the reply. Routes are relative, so that a proxy may serve the page below a path.
async function requestText(route, { query = {}, method = "GET", body } = {}) {
  const pairs = Object.entries(query).flatMap(([name, values]) => [values].flat().map((value) => [name, value]));
  const search = new URLSearchParams(pairs.filter(([, value]) => value !== "")).toString();
  const headers = { Authorization: `Bearer ${session.token}`, ...(body && { "Content-Type": "application/json" }) };
  const options = { method, headers, body: body && JSON.stringify(body), cache: "no-store" };
  let reply, text;
  try {
    reply = await fetch(search ? `${route}?${search}` : route, { ...options, signal: AbortSignal.timeout(REQUEST_MS) });
    text = await reply.text();
  } catch {
    throw new RequestFailed("The service does not answer.", 0);
  }
  if (reply.ok) return text;
  if (reply.status === 401) askToSignIn("This is not the cluster's token.");
  throw new RequestFailed(explainRefusal(text, reply.status), reply.status);
}

const request = async (route, options) => JSON.parse(await requestText(route, options));
const jobRoute = (id) => `api/jobs/${encodeURIComponent(id)}`;
const runRoute = (run) => `api/runs/${encodeURIComponent(run)}`;

// Runs `work`, and gives the message of a failed request to `tell`. Any other error is a fault of this page.
async function attempt(work, tell = toast) {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    if (error.status !== 401) tell(error.message, error.status);
  }
}

// The service also lists the jobs of equally named runs in other folders.
async function findNewestJob(run) {
  const { jobs } = await request("api/jobs", { query: { run, order: "queue" } });
  const job = jobs.find((one) => runOf(one) === run && one.records === "own");
  if (!job) throw new RequestFailed(`The service has no run ${run}.`, 404);
  return job;
}

function forgetToken() {
  session.token = null;
  sessionStorage.removeItem(TOKEN);
  sessionStorage.removeItem(SIGN_OUT);
  localStorage.removeItem(TOKEN);
}

function askToSignIn(problem) {
  forgetToken();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  byId("content").hidden = true;
  signInForm.hidden = false;
  setNote(signInForm.querySelector(".error"), problem);
  const { user, token } = signInForm.elements;
  user.value ||= session.user ?? "";
  (user.value ? token : user).focus();
}

async function signIn() {
  const { user, token, stay } = signInForm.elements;
  if (!/^[!-~]+$/.test(token.value.trim())) return askToSignIn("A token is one word of ASCII letters, digits and signs.");
  session.token = token.value.trim();
  session.user = user.value.trim();
  await attempt(async () => {
    await request("api/version");
    (stay.checked ? localStorage : sessionStorage).setItem(TOKEN, session.token);
    sessionStorage.setItem(SIGN_OUT, localStorage.getItem(SIGN_OUT) ?? "");
    localStorage.setItem(USER, session.user);
    token.value = "";
    showContent();
  }, askToSignIn);
}

signInForm.addEventListener("submit", (event) => {
  event.preventDefault();
  signIn();
});

byId("sign-out").addEventListener("click", () => {
  forgetToken();
  localStorage.setItem(SIGN_OUT, makeWord());
  // Only a reload takes all data out of the page.
  location.reload();
});
addEventListener("storage", (event) => {
  if (event.key !== SIGN_OUT) return;
  forgetToken();
  location.reload();
});
