"""The look-up as its callers see it. It learns from the known questions when a database is first asked about."""

import threading
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import chain
from typing import TYPE_CHECKING

from conf.schema.reward import BudgetConfig
from rewards.carriers import SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.results import BoundedCache
from rewards.sql.schema import DatabaseSchema
from selection.lookup.carriers import KnownQuestion, Proposal, Verified
from selection.lookup.ranking import COEFFICIENTS, Features
from selection.lookup.shape import query_shape
from selection.lookup.vocabulary import Vocabulary
from selection.wording import MAX_CHARS, Mention, Wording

if TYPE_CHECKING:
    from selection.lookup.learned import Learned

KEPT_DATABASES = 4
"""Databases whose stored texts stay in memory."""
LEAST_LIKENESS = 0.1
"""Of a known question that is shown as a similar one."""


class Lookup:
    """Known questions about one schema, with queries in the dialect of the tasks that will be asked.

    `pool` reads the stored texts, and must stay open while the look-up is used. Without one, the look-up starts an
    executor for each reading and ends it again. Texts are read once: later changes of a database are not noticed.
    `unanswerable` are questions of which the user has said that the database cannot answer them. `replies` are the
    known queries as the model was taught to write them, from which an engine drafts. Only a fit gives other
    `coefficients`.

    >>> lookup = Lookup([KnownQuestion("How old is Rex?", "SELECT age FROM dog WHERE name = 'Rex'")])
    >>> lookup.propose(task, 4)[0].sql  # doctest: +SKIP
    "SELECT age FROM dog WHERE name = 'Ace'"
    """

    def __init__(
        self,
        known: Sequence[KnownQuestion],
        *,
        pool: ExecutorPool | None = None,
        unanswerable: Sequence[str] = (),
        replies: Sequence[str] = (),
        coefficients: Features = COEFFICIENTS,
    ) -> None:
        self.known, self.unanswerable, self.replies = tuple(known), tuple(unanswerable), tuple(replies)
        self._declined = frozenset(map(fold_question, unanswerable))
        self.vocabulary = lru_cache(KEPT_DATABASES)(self._learn_words)
        self._pool = pool
        self._coefficients = coefficients
        self._learning = threading.Lock()
        self._learned: BoundedCache[tuple[str, str], Learned] = BoundedCache(KEPT_DATABASES)
        self._by_words: dict[str, list[KnownQuestion]] = {}
        for one in self.known:
            self._by_words.setdefault(fold_question(one.question), []).append(one)

    def propose(self, task: SqlTask, count: int) -> list[Proposal]:
        """At most `count` different queries for the task's question and evidence, the likeliest first.

        Deterministic and thread-safe. It reads neither golds nor answer, nor the earlier turns of a conversation.
        Raises DatabaseUnreadable.
        """
        if count <= 0 or not self.known or not task.databases:
            return []
        own = [Proposal(one.sql, 1.0, 1.0, one) for one in self._find_same(task)]
        distinct: dict[str, Proposal] = {}
        for proposal in chain(own, self._search(task)):
            distinct.setdefault(proposal.sql, proposal)
            if len(distinct) == count:
                break
        return list(distinct.values())

    def verify(self, task: SqlTask) -> Verified | None:
        """The user's own query for this question, or for its words with other values. None also if the known questions
        with these words disagree, as for a name of both a city and a state. Raises DatabaseUnreadable.
        """
        if own := next((one for one in self._find_same(task) if not one.found), None):
            return Verified(own.sql, own)
        if all(one.found for one in self.known) or max(len(task.question), len(task.evidence)) > MAX_CHARS:
            return None
        like = [one for one in self._learn(task).exchange_values(task.question, task.evidence) if not one.known.found]
        return like[-1] if len({query_shape(one.sql, task.dialect) for one in like}) == 1 else None

    def is_unanswerable(self, task: SqlTask) -> bool:
        """Whether the user has said so of this very question."""
        return fold_question(task.question) in self._declined

    def find_similar(self, task: SqlTask, count: int) -> list[KnownQuestion]:
        """The likest questions with the user's own query, the likest first. Raises DatabaseUnreadable."""
        if not self.known or (learned := self._learn(task)).regression is None:
            return []
        _, likeness = learned.regression.predict(learned.read(task.question, task.evidence).masked())
        ranked = (at for at in (-likeness).argsort(kind="stable") if likeness[at] >= LEAST_LIKENESS)
        distinct: dict[str, KnownQuestion] = {}
        for template in (learned.templates[at] for at in ranked):
            if not template.known.found and len(distinct) < count:
                distinct.setdefault(template.query.key, template.known)
        return list(distinct.values())

    def find_values(self, task: SqlTask) -> list[Mention]:
        """The numbers, dates and stored texts that the question likely means as values. Raises DatabaseUnreadable."""
        if not self.known:
            return [one for one in Wording(task.question).quantities(day_first=False) if one.written[-1].isdigit()]
        reading = self._learn(task).read(task.question, task.evidence)
        return [one for one in reading.named if reading.chances[one] >= 0.5 and one.kind != "free"]

    def _find_same(self, task: SqlTask) -> list[KnownQuestion]:
        same = sorted(
            reversed(self._by_words.get(fold_question(task.question), [])),  # a later line corrects an earlier one
            key=lambda one: (one.evidence != task.evidence, one.question != task.question),
        )
        return [one for one in same if task.evidence in ("", one.evidence)]  # other evidence may name other values

    def _learn_words(self, schema: DatabaseSchema) -> Vocabulary:
        return Vocabulary(self.known, schema)

    def _search(self, task: SqlTask) -> Iterator[Proposal]:
        from selection.lookup.search import find_proposals

        yield from find_proposals(self._learn(task), task.question, task.evidence, self._coefficients)

    def _learn(self, task: SqlTask) -> "Learned":
        # numpy and scipy are slow to import, and most commands never ask.
        from selection.lookup.learned import Learned
        from selection.lookup.texts import Source

        key = (task.dialect, task.databases[0])
        with self._learning:
            if (learned := self._learned.get(key)) is None:
                source = Source(database=key[1], dialect=key[0], pool=self._pool, budget=BudgetConfig())
                learned = Learned(self.known, source)
                self._learned.put(key, learned)
        return learned


def fold_question(question: str) -> str:
    """The form in which two questions are the same, word for word."""
    return " ".join(question.casefold().split()).rstrip("?.! ")


NO_LOOKUP = Lookup(())
"""It knows no question."""
