// Follows the end of a job's log.
const LOG_TAIL_BYTES = 200_000;
const MAX_LOG_CHARACTERS = 1_000_000;
const TERMINAL_CODES = /\x1b\[[0-9;?]*[A-Za-z]/g;
const logText = byId("log").querySelector("pre");
let followed = null;

function forgetLog() {
  followed = null;
  logText.replaceChildren();
}

// Text is appended, so a selection stays. The view follows the end, unless the user has scrolled up.
function appendLog(text) {
  const isAtEnd = logText.scrollHeight - logText.scrollTop - logText.clientHeight < 30;
  logText.append(text.replace(TERMINAL_CODES, "").replace(/\r\n?/g, "\n"));
  followed.characters += logText.lastChild.length;
  while (followed.characters > MAX_LOG_CHARACTERS && logText.childNodes.length > 1) {
    followed.characters -= logText.firstChild.length;
    logText.firstChild.remove();
    followed.isCut = true;
  }
  if (isAtEnd) logText.scrollTop = logText.scrollHeight;
}

async function refreshLog(job) {
  followed ??= { position: -LOG_TAIL_BYTES, characters: 0, isCut: false };
  const log = followed;
  const { position } = log;
  const part = await request(`${jobRoute(job.id)}/log`, { query: { position } });
  // Another job was opened meanwhile, or another request has brought this part.
  if (log !== followed || log.position !== position) return;
  const beginsWithinLine = position < 0 && part.position > LOG_TAIL_BYTES;
  log.position = part.position;
  log.isCut ||= beginsWithinLine;
  if (part.text) appendLog(beginsWithinLine ? part.text.slice(part.text.indexOf("\n") + 1) : part.text);
  const notes = [
    part.complete ? "The job has ended." : "New lines appear as they are written.",
    log.characters ? "" : "The log is empty.",
    log.isCut ? "Only the end is shown." : "",
  ];
  setText(byId("log-note"), notes.filter(Boolean).join(" "));
}

async function saveLog(job) {
  const texts = [];
  let position = 0;
  for (;;) {
    const part = await request(`${jobRoute(job.id)}/log`, { query: { position } });
    texts.push(part.text);
    if (part.complete || part.position === position) break;
    position = part.position;
  }
  saveText(`${job.id}.log`, texts);
}
