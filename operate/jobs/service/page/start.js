// Starts the page, and refreshes it for as long as it is in sight.
const REFRESH_MS = 2000;
// After a slow refresh the page pauses this many times as long, so that open pages cannot keep the head busy.
const PAUSE_FACTOR = 4;
const MAX_PAUSE_MS = 30_000;
let isFirstVisit = location.hash.length <= 1;
let refreshTimer;

async function refreshAll() {
  clearTimeout(refreshTimer);
  if (session.token === null || byId("content").hidden || document.hidden) return;
  const began = performance.now();
  const refreshList = async () => {
    await refreshTable();
    setNote(byId("offline"), "");
    if (isFirstVisit && !compared.size) chooseFirstRuns();
    isFirstVisit = false;
  };
  const tell = (problem) => setNote(byId("offline"), `${problem} The page shows what it last knew, and tries again.`);
  try {
    await Promise.all([attempt(refreshList, tell), refreshComparison(), refreshDetails()]);
  } finally {
    const pause = Math.min(MAX_PAUSE_MS, PAUSE_FACTOR * (performance.now() - began));
    clearTimeout(refreshTimer);
    refreshTimer = setTimeout(refreshAll, Math.max(REFRESH_MS, pause));
  }
}

function showContent() {
  signInForm.hidden = true;
  byId("content").hidden = false;
  setText(byId("user"), session.user);
  showFilters();
  readChoice();
  readDetails();
  refreshAll();
}

addEventListener("hashchange", () => {
  readPlace();
  if (signInForm.hidden) showContent();
});
document.addEventListener("visibilitychange", refreshAll);

if (session.token && session.user) showContent();
else askToSignIn("");
