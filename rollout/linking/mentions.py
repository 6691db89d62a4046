"""The stored values that questions mention, for all databases of a process.

A database gets its value index when it is first asked about. The index holds the user's data, so it lies in a private
temporary folder, which is removed with this object.
"""

import threading
import weakref
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp

from conf.schema.benchmark import OFFICIAL_BUDGET
from rewards.sql.executor import ExecutorPool
from rewards.sql.reader import Reader
from rollout.linking.values import Match, ValueIndex, build_index

LIKELY = 0.6
"""Least score of a value that counts as mentioned. A whole text of three letters has 0.71, an everyday word half."""


class Mentions:
    """Searches each question once: a conversation asks for its earlier questions in every turn.

    >>> Mentions().find("dogs.sqlite", "How old is rex?")[0].text  # doctest: +SKIP
    'Rex'
    """

    def __init__(self, *, least: float = LIKELY, rows: int | None = None) -> None:
        """`least`: the lowest score that counts. `rows` limits the index, as in `build_index`."""
        self._least, self._rows = least, rows
        self._folder = Path(mkdtemp(prefix="quorum-values-"))
        self._pool = ExecutorPool(1)
        self._indexes: dict[str, ValueIndex] = {}
        self._lock = threading.Lock()
        self.find = lru_cache(maxsize=4096)(self._find)
        self.close = weakref.finalize(self, _release, self._pool, self._indexes, self._folder)

    def _find(self, database: str, question: str) -> Sequence[Match]:
        """The likely values, the best first. Raises QuorumError."""
        with self._lock:
            if database not in self._indexes:
                reader = Reader(database=database, pool=self._pool, budget=OFFICIAL_BUDGET)
                build_index(reader, file := self._folder / str(len(self._indexes)), self._rows)
                self._indexes[database] = ValueIndex(reader, file)
            return tuple(match for match in self._indexes[database].search([question]) if match.score >= self._least)


def _release(pool: ExecutorPool, indexes: dict[str, ValueIndex], folder: Path) -> None:
    for index in indexes.values():
        index.close()
    pool.close()
    rmtree(folder, ignore_errors=True)
