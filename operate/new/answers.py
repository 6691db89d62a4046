"""Checks the answers of lines that have no query against the database.

An ambiguous answer costs its line, unless a cell holds it as it is written. A text that no cell has is only named: a
query may compute it.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from conf.schema.reward import BudgetConfig
from conf.terminal import visible
from operate.new.questions import Problem, Questions
from rewards.answers.cells import plain_cell, tidy_text
from rewards.answers.doubts import find_doubt
from rewards.answers.lists import find_readings
from rewards.answers.moments import read_moment
from rewards.answers.stored import SQL_CHARS, Unstored, find_unstored
from rewards.carriers import KnownAnswer, SqlTask
from rewards.sql.budgets import answering_budget
from rewards.sql.executor import ExecutorPool
from rewards.sql.reader import Reader

TO_CHECK = "to_check.txt"
SHOWN = 20
"""Most lines that are printed."""
QUERY_SECONDS = 10.0


def review_answers(
    found: Questions, folder: Path, budget: BudgetConfig, pool: ExecutorPool
) -> tuple[Questions, list[str]]:
    """The questions without those whose answer is ambiguous, and the lines to print about the others. Writes all
    remarks into the folder. Raises QuorumError and OSError.
    """
    answers = [(one, one.task.answer) for one in found.usable if one.task.answer and not one.task.has_gold]
    if not answers:
        return found, []
    texts = dict.fromkeys(text for _, answer in answers for own in find_readings(answer) for text in _texts(own))
    unstored = find_unstored(texts, _open_reader(answers[0][0].task, budget, pool))
    lacking = {tidy_text(text) for text in unstored.nearest}
    problems, remarks = [], []
    for one, answer in answers:
        doubt, where = find_doubt(answer, one.task.question), one.record.where
        if doubt and doubt.unmatched and (doubt.text in lacking or not isinstance(plain_cell(doubt.text), str)):
            problems.append(Problem(one.record.index, f"{where}: 'answer' {doubt.clause}"))
        elif doubt and not doubt.unmatched:
            remarks.append(f"{where}: 'answer' {doubt.clause}")
        elif remark := _describe_unstored(answer, unstored.nearest):
            remarks.append(f"{where}: {remark}")
    left_out = {problem.index for problem in problems}
    usable = tuple(one for one in found.usable if one.record.index not in left_out)
    found = replace(found, usable=usable, problems=tuple(sorted([*found.problems, *problems])))
    if remarks:
        text = "".join(f"{one}\n" for one in remarks)
        (folder / TO_CHECK).write_text(text, encoding="utf-8", errors="backslashreplace")
    return found, list(_describe_remarks(remarks, unstored, folder))


def _open_reader(task: SqlTask, budget: BudgetConfig, pool: ExecutorPool) -> Reader:
    timed = answering_budget(budget, task.databases[0], task.dialect, QUERY_SECONDS)
    return Reader(database=task.databases[0], pool=pool, budget=timed.model_copy(update={"sql_chars": SQL_CHARS}))


def _texts(answer: KnownAnswer) -> list[str]:
    """The values that a query would read from a cell. Numbers and dates are often computed."""
    cells = (cell for row in answer.rows for cell in row if isinstance(cell, str))
    texts = ((cell, plain_cell(cell)) for cell in cells)
    return [
        cell
        for cell, own in texts
        if isinstance(own, str) and own not in ("", "null") and len(set(read_moment(own).values())) != 1
    ]


def _describe_unstored(answer: KnownAnswer, nearest: Mapping[str, str | None]) -> str | None:
    """Of the readings of an answer, the one with most stored values counts."""
    readings = [(_texts(one), sum(map(len, one.rows))) for one in find_readings(answer)]
    lacks = [([text for text in texts if text in nearest], size) for texts, size in readings]
    missing, _ = min(lacks, key=lambda pair: len(pair[0]) / max(pair[1], 1))
    if not missing:
        return None
    near = nearest[missing[0]]
    others = f" (nor {len(missing) - 1} more of its values)" if missing[1:] else ""
    return f"no cell has {missing[0]!r:.80}{others}" + (f"; the nearest is {near!r:.80}" if near else "")


def _describe_remarks(remarks: list[str], unstored: Unstored, folder: Path) -> Iterator[str]:
    if not remarks:
        return
    yield f"{len(remarks):,} kept, but check the answer: a right query may miss it ({folder / TO_CHECK} lists all):"
    yield from (f"  {visible(one)}" for one in remarks[:SHOWN])
    if unstored.unread:
        yield visible(f"  {len(unstored.unread):,} columns could not be searched in full, such as {unstored.unread[0]}")
