"""The questions for which the user has given or confirmed a query: in a chat, the training file, or the look-up.

The newest word counts. The training file is read again whenever it has changed, so a line is verified from the moment
it is added, and no longer once it is removed. A model without a look-up takes only the lines that a chat has added.
"""

import os
import threading
from dataclasses import dataclass, field, replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from conf.errors import QuorumError, first_line
from conf.schema.data import DialogsData, JsonlData, JsonlSource
from conf.terminal import say, visible
from records.carried import find_run
from records.project_paths import follow_copy
from records.run_settings import read_settings
from rewards.carriers import SqlTask
from rollout.lookup import KnownQuestion, Lookup, Verified
from rollout.tasks.jsonl import load_jsonl

CONFIRMED = "chat-"
"""Begins the id of a line that a chat has added."""
NO_LOOKUP = Lookup(())


@dataclass(frozen=True, kw_only=True, slots=True)
class _Lines:
    """One state of the training file."""

    stamp: tuple[int, int, int] | None = None
    pairs: frozenset[tuple[str, str]] | None = None
    """Each question with each of its queries; None without a file."""
    added: dict[str, Lookup] = field(default_factory=dict)
    """The lines that the model's look-up lacks, by database."""


class VerifiedQuestions:
    """`data` names the training file, which need not exist. Thread-safe."""

    def __init__(self, lookup: Lookup | None, data: JsonlData | DialogsData | None) -> None:
        self._lookup = lookup
        self._data = data if isinstance(data, JsonlData) else None
        self._files = [_File(self._data, lookup)] if self._data else []
        self._confirmed: dict[str, Lookup] = {}
        self._rejected: set[tuple[str, str]] = set()

    def verify(self, task: SqlTask) -> Verified | None:
        """The user's query for a question that stands alone. Raises DatabaseUnreadable."""
        if task.earlier:
            return None
        found = [one.verify(task) for one in self._list_added(task)]
        if self._lookup and (own := self._lookup.verify(task)):
            trained = self._files[0].read().pairs if self._files else None
            found += [own] * (trained is None or (own.known.question, own.known.sql) in trained)
        usable = (one for one in found if one and (task.question, one.sql) not in self._rejected)
        return min(usable, key=lambda one: one.exchanged, default=None)

    def find_similar(self, task: SqlTask, count: int) -> tuple[KnownQuestion, ...]:
        """The nearest ones. Raises DatabaseUnreadable."""
        sources = [self._lookup] if self._lookup else self._list_added(task)
        return tuple(dict.fromkeys(known for one in sources for known in one.find_similar(task, count)))[:count]

    def add_file(self, file: Path) -> None:
        """A further file that a chat extends."""
        if self._data is not None:
            whole = dict.fromkeys(("heldout_share", "heldout_databases")) | {"train": str(file)}
            self._files.append(_File(self._data.model_copy(update=whole), self._lookup))

    def judge(self, task: SqlTask, *, right: str | None, wrong: str | None) -> None:
        """Takes a verdict for as long as this process runs, also one that the training file does not take."""
        place = _place(task)
        known = [one for one in self._confirmed.get(place, NO_LOOKUP).known if one.question != task.question]
        self._confirmed[place] = Lookup([KnownQuestion(task.question, right), *known] if right else known)
        self._rejected = (self._rejected | {(task.question, wrong or "")}) - {(task.question, right or "")}

    def _list_added(self, task: SqlTask) -> list[Lookup]:
        """What is known about the task's database beside the model's look-up, the newest first."""
        sources = (self._confirmed, *(file.read().added for file in reversed(self._files)))
        return [found for one in sources if (found := one.get(_place(task)))]


class _File:
    def __init__(self, data: JsonlData, lookup: Lookup | None) -> None:
        self._data, self._lookup = data, lookup
        self._reading, self._lines = threading.Lock(), _Lines()

    def read(self) -> _Lines:
        source = Path(self._data.train)
        # A chat extends a copy of a file that is no JSON lines.
        file = next(filter(os.path.isfile, (source.with_name(f"{source.stem}.chat.jsonl"), source)), None)
        with self._reading:
            try:
                status = file.stat() if file else None
                stamp = (status.st_ino, status.st_size, status.st_mtime_ns) if status else None
                if stamp != self._lines.stamp:
                    self._lines = _Lines(stamp=stamp)  # a file that cannot be read is told once
                    self._lines = self._load(file, stamp) if file else self._lines
            except (OSError, QuorumError) as error:
                say(visible(f"warning: what {file} has gained since the training is not verified: {error}"))
            return self._lines

    def _load(self, file: Path, stamp: tuple[int, int, int] | None) -> _Lines:
        alone = dict.fromkeys(("heldout", "sft", "grown", "train_size", "heldout_size")) | {"train": str(file)}
        loaded = load_jsonl(self._data.model_copy(update=alone)).train if file.stat().st_size else ()
        tasks = [one for one in loaded if one.has_gold and (self._lookup or one.id.startswith(CONFIRMED))]
        learned = {(one.question, one.sql) for one in (self._lookup or NO_LOOKUP).known if not one.found}
        added: dict[str, list[KnownQuestion]] = {}
        for task in reversed(tasks):
            if not any((task.question, sql) in learned for sql in task.gold_sqls):
                added.setdefault(_place(task), []).append(
                    KnownQuestion(task.question, task.gold_sqls[0], task.evidence)
                )
        pairs = frozenset((task.question, sql) for task in tasks for sql in task.gold_sqls)
        return _Lines(stamp=stamp, pairs=pairs, added={place: Lookup(known) for place, known in added.items()})


def _place(task: SqlTask) -> str:
    return os.path.realpath(task.databases[0])


def read_own_data(folder: Path | None) -> JsonlData | DialogsData | None:
    """The settings of the user's own questions, if the model is part of a run that has some. Raises QuorumError."""
    if folder is None or (run := find_run(folder)) is None:
        return None
    settings = read_settings(run)
    # Feedback in a copy must not change the original's training file.
    settings = replace(settings, values=follow_copy(settings.values, run))
    data = settings.saved("data.jsonl" if settings.saved("data.type") == "mix" else "data")
    if not isinstance(data, dict) or data.get("type") not in ("jsonl", "dialogs"):
        return None
    try:
        return TypeAdapter(JsonlSource if data["type"] == "jsonl" else DialogsData).validate_python(data)
    except ValidationError as error:
        reason = first_line(error, otherwise="they cannot be read")
        raise QuorumError(f"the data settings in {settings.file} are of another version: {reason}") from error
