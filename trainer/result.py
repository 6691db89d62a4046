"""The last lines of a training: what it reached, and a command that asks its model a question."""

import shlex
import shutil
import sys
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from conf.output import replace_file
from conf.server_address import SERVERS
from records.comparable import split_series
from records.report.curves import Rows, merged
from rewards.carriers import SqlTask

GREEDY, VOTE, RECALL = "eval/greedy_ex", "eval/vote_ex", "eval/recall_at_n"
LABELS = {GREEDY: "greedy accuracy", VOTE: "vote of {n}", RECALL: "recall@{n}"}


def describe_result(rows: Rows, kept_step: int | None, *, stage: str) -> Iterator[str]:
    """One line for each accuracy in the metrics `rows` of a `stage`. `kept_step`: that of the model for which the
    run's folder stands, if it was evaluated.
    """
    steps = merged(rows)
    for key in LABELS:
        groups = split_series(steps, key)
        for group in groups:
            apart = "" if group is groups[-1] else " (other questions or settings: not comparable)"
            yield _describe_scores(group, key, kept_step, stage) + apart


def _describe_scores(rows: Rows, key: str, kept_step: int | None, stage: str) -> str:
    """The line for the comparable scores `key` in `rows`."""
    measured = {row["step"]: row for row in rows}
    last = max(measured)
    values = []
    for step in sorted(measured.keys() & {0, kept_step, last}):
        when = f"after step {step}" if step else f"before {stage}"
        kept = " (the run's model)" if step == kept_step != last else ""
        values.append(f"{100 * measured[step][key]:.1f} % {when}{kept}")
    count = measured[last].get("eval/scored")
    if key != GREEDY:
        count = measured[last].get("eval/voted", count)
    if key == VOTE and (greedy := measured[last].get("eval/voted_greedy_ex")) is not None:
        values.append(f"where greedy answers get {100 * greedy:.1f} %")
    questions = f" on {count:.0f} validation questions" if count else ""
    label = LABELS[key].format(n=int(measured[last].get("eval/n") or 0))
    return f"{label}{questions}: {', '.join(values)}"


def choose_example(tasks: Iterable[SqlTask], solved: Collection[str]) -> SqlTask | None:
    """Returns the shortest validation question among the ids in `solved`, or else the shortest question of all.

    A short question is easy to check, and it is the most natural one where templates have written them.
    """
    usable = [task for task in tasks if task.databases and not task.earlier]
    answered = [task for task in usable if task.split == "heldout" and task.id in solved]
    return min(answered or usable, key=lambda task: len(task.question), default=None)


def copy_database(task: SqlTask, run: Path) -> SqlTask:
    """Copies the task's database file into the run's folder, and returns the task about that copy. Raises OSError."""
    source = Path(task.databases[0])
    copy = run / source.name
    with replace_file(copy) as stream:
        stream.write(source.read_bytes())
    return replace(task, databases=(str(copy),))


def write_ask_command(run: Path, task: SqlTask, program: str = "quorum") -> str:
    """A shell command for the working directory that asks the run's model the task's question."""
    database = task.databases[0]
    if not database.startswith(SERVERS):
        database = shorten_path(Path(database))
    words = [program, "ask", shorten_path(run)]
    # After a space, a question that begins with a hyphen is no option.
    question = " ".join(task.question.split())
    words.append(f" {question}" if question.startswith("-") else question)
    words += ["--db", database]
    if task.evidence:
        words.append(f"--evidence={' '.join(task.evidence.split())}")
    return shlex.join(words)


def find_program() -> str:
    """How the user's shell finds this installation's `quorum`. `make` does not put it on the PATH."""
    script = Path(sys.executable).with_name("quorum")
    if not script.is_file() or shutil.which("quorum") == str(script):
        return "quorum"
    return shorten_path(script)


def shorten_path(path: Path) -> str:
    """Relative if it lies in the working directory."""
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)
