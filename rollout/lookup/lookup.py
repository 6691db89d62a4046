"""The look-up as its callers see it. It learns from the known questions when a database is first asked about."""

import threading
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING

from conf.schema.reward import BudgetConfig
from rewards.carriers import SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.results import BoundedCache
from rollout.lookup.carriers import KnownQuestion, Proposal

if TYPE_CHECKING:
    from rollout.lookup.learned import Learned

KEPT_DATABASES = 4
"""Databases whose stored texts stay in memory."""


class Lookup:
    """Known questions about one schema, with queries in the dialect of the tasks that will be asked.

    `pool` reads the stored texts, and must stay open while the look-up is used. Without one, the look-up starts an
    executor for each reading and ends it again. Texts are read once: later changes of a database are not noticed.

    >>> lookup = Lookup([KnownQuestion("How old is Rex?", "SELECT age FROM dog WHERE name = 'Rex'")])
    >>> lookup.propose(task, 4)[0].sql  # doctest: +SKIP
    "SELECT age FROM dog WHERE name = 'Ace'"
    """

    def __init__(self, known: Sequence[KnownQuestion], *, pool: ExecutorPool | None = None) -> None:
        self.known = tuple(known)
        self._pool = pool
        self._learning = threading.Lock()
        self._learned: BoundedCache[tuple[str, str], Learned] = BoundedCache(KEPT_DATABASES)
        self._by_words: dict[str, list[KnownQuestion]] = {}
        for one in self.known:
            self._by_words.setdefault(_plain(one.question), []).append(one)

    def propose(self, task: SqlTask, count: int) -> list[Proposal]:
        """At most `count` different queries for the task's question and evidence, the likeliest first.

        Deterministic and thread-safe. It reads neither golds nor answer, nor the earlier turns of a conversation.
        Raises DatabaseUnreadable.
        """
        if count <= 0 or not self.known or not task.databases:
            return []
        same = sorted(
            self._by_words.get(_plain(task.question), ()),
            key=lambda one: (one.evidence != task.evidence, one.question != task.question),
        )
        # Other evidence may name other values.
        own = [Proposal(one.sql, 1.0, 1.0, one) for one in same if task.evidence in ("", one.evidence)]
        distinct: dict[str, Proposal] = {}
        for proposal in chain(own, self._search(task)):
            distinct.setdefault(proposal.sql, proposal)
            if len(distinct) == count:
                break
        return list(distinct.values())

    def _search(self, task: SqlTask) -> Iterator[Proposal]:
        # numpy and scipy are slow to import, and most commands never ask.
        from rollout.lookup.learned import Learned
        from rollout.lookup.search import find_proposals
        from rollout.lookup.texts import Source

        key = (task.dialect, task.databases[0])
        with self._learning:
            if (learned := self._learned.get(key)) is None:
                source = Source(database=key[1], dialect=key[0], pool=self._pool, budget=BudgetConfig())
                learned = Learned(self.known, source)
                self._learned.put(key, learned)
        yield from find_proposals(learned, task.question, task.evidence)


def _plain(question: str) -> str:
    return " ".join(question.casefold().split()).rstrip("?.! ")
