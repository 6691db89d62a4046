"""Reads a project's questions once, and writes a round's snapshot of them. It never writes the project's files."""

import os
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from conf.runtime.errors import DataError
from conf.runtime.terminal import say
from conf.schema.data import JsonlData, list_files
from curation.folders import write_lines
from operate.ask.training_file import TrainingFile, find_copy
from operate.ask.verified import CONFIRMED
from querying.carriers import SqlTask
from querying.sql.files import on_server
from records.run.questions import digest_task
from rollout.tasks.carriers import NEW, Split
from rollout.tasks.jsonl import read_question_records, read_tasks
from selection.lookup.lookup import fold_question


@dataclass(frozen=True, kw_only=True, slots=True)
class Line:
    """One question of a project."""

    task: SqlTask
    """Its id names the file and the line. Its split is that of the file."""
    fields: dict[str, Any]

    @property
    def digest(self) -> str:
        return digest_task(self.task)


def read_lines(data: JsonlData) -> list[Line]:
    """Those of the training file with its accepted feedback, then those of the held-out one. Raises DataError."""
    heldout = _read_file(data, list_files(data.heldout)[0], "heldout") if data.heldout else []
    (file,) = list_files(data.train)
    own = _read_file(data, file, "train")
    return [*own, *_read_feedback(data, own), *heldout]


def _read_feedback(data: JsonlData, own: Sequence[Line]) -> list[Line]:
    """What feedback has added to the copy of a training file that is no JSON lines. The copy's other lines may have
    been changed in the file since.
    """
    (file,) = list_files(data.train)
    copy = find_copy(file)
    if not copy.is_file():
        return []
    lines = _read_file(data, copy, "train", label=copy.name)
    added = [one for one in lines if str(one.fields.get("id")).startswith(CONFIRMED)]
    present = {name_question(one.task) for one in (*own, *added)}
    if lost := sum(name_question(one.task) not in present for one in lines):
        say(f"{lost} lines of {copy.name} are left out: they are no feedback, and {file.name} lacks them")
    if TrainingFile(data).target == copy:
        return added
    # The file has become JSON lines, and takes the later feedback itself.
    later = {str(one.fields.get("id")) for one in own}
    return [one for one in added if one.fields["id"] not in later]


def keep_latest(lines: Iterable[Line]) -> list[Line]:
    """One line for each question. A later one corrects an earlier one, and the held-out file has the last word."""
    return list({name_question(one.task): one for one in lines}.values())


def name_question(task: SqlTask) -> str:
    """The same for all lines that ask the same of one database, wherever that lies."""
    database = Path(task.databases[0]).name if task.databases else task.db_id
    return "\n".join((database, fold_question(task.question), task.evidence, *(said for _, said in task.messages)))


def write_snapshot(file: Path, lines: Sequence[Line], first: Collection[str] = ()) -> None:
    """`first`: the ids of the lines that a training should begin with. Raises OSError."""
    file.parent.mkdir(parents=True, exist_ok=True)
    new = {one.task.id for one in lines if one.task.id in first and not one.task.made}  # a made line keeps its source
    write_lines(file, (_move(one, file.parent) | ({"source": NEW} if one.task.id in new else {}) for one in lines))


def _read_file(data: JsonlData, file: Path, split: Split, label: str = "") -> list[Line]:
    lines = []
    for record in read_question_records(file, data.columns):
        loaded, _ = read_tasks(data, file, [record], split, imitates=True)
        if loaded.dropped:
            raise DataError(loaded.dropped[0].detail)
        name = f"{label or split}:{record.line or record.index + 1}"
        lines.append(Line(task=replace(loaded.tasks[0], id=name), fields=record.fields))
    return lines


def _move(line: Line, folder: Path) -> dict[str, Any]:
    """The fields for a file in `folder`. Relative paths let the project move."""
    fields = {key: value for key, value in line.fields.items() if key not in ("database", "databases")}
    places = [
        path if on_server(path) else os.path.relpath(Path(path).parent.resolve() / Path(path).name, folder.resolve())
        for path in line.task.databases
    ]
    return fields | {"id": line.task.id} | ({"databases": places} if places else {})
