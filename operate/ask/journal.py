"""Reads the journal beside a training file, for the lasting verdicts that the file itself cannot hold: that a query
is wrong, and what is right for a held-out question. A later verdict on a question and query replaces an earlier one.
"""

import json
import os
import threading
from dataclasses import dataclass, field
from functools import cache, lru_cache
from pathlib import Path

from conf.terminal import say, visible
from rewards.sql.files import on_server
from selection.lookup import GrowingLookup, KnownQuestion, Lookup
from selection.lookup.lookup import fold_question

Asked = tuple[str, str]
_KEYS = ("question", "evidence", "database", "right", "wrong", "agreeing", "expected", "heldout", "taught")


@dataclass(frozen=True, kw_only=True, slots=True)
class Lasting:
    rejected: frozenset[tuple[Asked, str]] = frozenset()
    """Questions, each with a query that is wrong for it."""
    confirmed: dict[str, Lookup] = field(default_factory=dict)
    """By the real path of their database."""
    unanswerable: frozenset[Asked] = frozenset()


def name_asked(question: str, evidence: str) -> Asked:
    """Equal for the same question. Other evidence may call for another query."""
    return fold_question(question), evidence.strip()


def find_journal(training_file: Path) -> Path:
    return training_file.with_name(f"{training_file.stem}.verdicts.log")


class Journal:
    """It is read again whenever it has changed. Thread-safe."""

    def __init__(self, training_file: Path) -> None:
        self._file, self._reading = find_journal(training_file), threading.Lock()
        self._stamp: tuple[int, int] | None = None
        self._lasting = Lasting()

    def read(self) -> Lasting:
        with self._reading:
            try:
                status = self._file.stat() if os.path.isfile(self._file) else None
                stamp = (status.st_size, status.st_mtime_ns) if status else None
                if stamp != self._stamp:
                    self._stamp = stamp
                    self._lasting = self._replay(self._file.read_bytes() if stamp else b"")
            except OSError as error:
                say(visible(f"warning: the latest verdicts in {self._file} do not count: {error.strerror}"))
            return self._lasting

    def _find_place(self, database: str) -> str:
        return os.path.realpath(database if on_server(database) else self._file.parent / database)

    def _replay(self, content: bytes) -> Lasting:
        rejected: set[tuple[Asked, str]] = set()
        known: dict[str, dict[Asked, KnownQuestion]] = {}
        unanswerable: set[Asked] = set()
        find_place = cache(self._find_place)
        for row in filter(None, map(_read_lasting, content.splitlines())):
            asked, right, wrong = name_asked(row["question"], row["evidence"]), row["right"], row["wrong"]
            rejected.add((asked, wrong))
            rejected -= {(asked, right), (asked, row["agreeing"])}
            own = known.setdefault(find_place(row["database"]), {})
            if right or row["taught"]:
                unanswerable.discard(asked)
            if (
                asked in own
                and own[asked].sql != row["agreeing"]
                and (right or row["taught"] or own[asked].sql == wrong)
            ):
                del own[asked]
            if right and row["heldout"]:
                own[asked] = KnownQuestion(row["question"], right, row["evidence"])
            if row["expected"] and row["heldout"]:
                unanswerable.add(asked)
        before, now = self._lasting.confirmed, {place: tuple(own.values()) for place, own in known.items() if own}
        # A look-up that has not changed keeps what it has learned of the database.
        kept = {place: one for place, one in before.items() if one.known == now.get(place)}
        confirmed = {place: kept.get(place) or GrowingLookup(questions) for place, questions in now.items()}
        return Lasting(rejected=frozenset(rejected), confirmed=confirmed, unanswerable=frozenset(unanswerable))


@lru_cache(maxsize=50_000)  # each new verdict has all lines replayed
def _read_lasting(line: bytes) -> dict[str, str] | None:
    """None for a verdict of one chat, and for the beginning of a line that a kill has left."""
    try:
        row = json.loads(line)
    except ValueError:
        return None
    if not isinstance(row, dict) or not row.get("lasting"):
        return None
    row["taught"] = "answer" in row or "expected" in row
    return {key: str(row.get(key) or "") for key in _KEYS}
