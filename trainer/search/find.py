"""Searches, learns the lexicon from what was found, and searches again with it."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import reduce
from heapq import nlargest
from math import exp
from operator import or_
from random import Random

from conf.schema.reward import BudgetConfig
from rewards.answers.equality import Number, plain_rows
from rewards.carriers import KnownAnswer, SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.keys import Key
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from rewards.words import split_words
from trainer.search.lexicon import Lexicon, Reading
from trainer.search.mentions import find_numbers, find_texts
from trainer.search.outputs import Found, Outputs
from trainer.search.selects import Selects
from trainer.search.tables import Tables
from trainer.search.words import stem

MAX_CELLS = 3_000_000
"""Most cells in memory, of all databases together."""
KEPT = 20
"""Queries of one question among which the lexicon chooses."""
ROUNDS = 3
"""How often the lexicon is counted after each search."""
GUESSABLE = 100
"""Many queries give a whole number below this, and any cell of a database with fewer rows."""
WORST_FIT = -3.0
"""A query that fits its question worse is taken for chance, nats."""
CALLED_FOR = {False: 0.2, True: 0.4}
"""How likely the words must make each operation of a query, by whether its answer can be guessed."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Search:
    """The result of a search."""

    queries: dict[str, str]
    """By task id. They give the answer in memory; no engine has executed them."""
    searched: int
    """Number of questions for which there was time."""
    left_out: tuple[str, ...]
    """The tables that were too large."""


class _Question:
    """One question, with the queries that give its answer, the best first."""

    def __init__(self, task: SqlTask, answer: KnownAnswer, tables: Tables) -> None:
        self.task, self._answer, self._tables = task, answer, tables
        words = split_words(f"{task.question} {task.evidence}", names=False)
        self._texts, self._numbers = list(find_texts(words, tables)), list(find_numbers(words))
        self._words = words
        named = {place for text in self._texts for place in text.places}
        self.counted = [None if place in named else stem(word) for place, word in enumerate(words)]
        self.shares: dict[str, float] = {}
        self._found: list[Found] = []

    def search(self, lexicon: Lexicon) -> None:
        selects = Selects(self._tables, self._reading(lexicon), self._texts, self._numbers)
        self._keep(list(Outputs(self._tables, selects, self._answer, ordered=self.task.ordered)))

    def rank(self, lexicon: Lexicon) -> None:
        reading = self._reading(lexicon)
        fits = (reduce(or_, map(reading.of, one.fit.parts), reading.of_value(one.used)) for one in self._found)
        self._keep([one._replace(fit=fit) for one, fit in zip(self._found, fits, strict=True)])

    def best(self) -> str | None:
        """The best query, unless it is probably right by chance."""
        if not self._found:
            return None
        fit, (first, *others) = self._found[0].fit, (cell for row in plain_rows(self._answer.rows) for cell in row)
        guessable = not others and isinstance(first, Number) and abs(first.value) < GUESSABLE and first.value % 1 == 0
        guessable |= sum(len(sheet.rows) for sheet in self._tables.sheets) < GUESSABLE
        return self._found[0].sql if fit.score > WORST_FIT and fit.weakest >= CALLED_FOR[guessable] else None

    def _reading(self, lexicon: Lexicon) -> Reading:
        return Reading(lexicon, self._words, self.counted, self.shares)

    def _keep(self, found: Sequence[Found]) -> None:
        self._found = nlargest(KEPT, found, key=lambda one: one.fit.score)
        weights = [exp(one.fit.score - self._found[0].fit.score) for one in self._found]
        self.shares = {}
        for one, weight in zip(self._found, weights, strict=True):
            for part in dict.fromkeys(one.fit.parts):
                self.shares[part.name] = self.shares.get(part.name, 0.0) + weight / sum(weights)


def find_queries(
    tasks: Sequence[SqlTask],
    pool: ExecutorPool,
    budget: BudgetConfig,
    *,
    seconds: float,
    seen: Sequence[Key] = (),
    clock: Callable[[], float] = time.monotonic,
) -> Search:
    """Searches for tasks whose answers have rows. If `seconds` do not suffice, it takes a random part of them, database
    by database. Otherwise the result is the same on every machine. Subqueries also follow the keys `seen` in gold
    queries. Raises DatabaseUnreadable.
    """
    started, databases = clock(), dict[str, Tables]()
    questions: list[_Question] = []
    unlearned = _unlearned(tasks)
    for task in _shuffled(tasks):
        if clock() - started > seconds / 2:  # the second search takes as long
            break
        if (database := task.databases[0]) not in databases:
            probe = Probe(query=Query(database=database, sql="", budget=budget, dialect=task.dialect), executors=pool)
            databases[database] = Tables(probe, MAX_CELLS - sum(one.cells for one in databases.values()), seen)
        assert task.answer is not None
        questions.append(_Question(task, task.answer, databases[database]))
        questions[-1].search(unlearned)
    learned = _learn(questions)
    for question in questions:
        question.search(learned)
    _learn(questions)
    return Search(
        queries={one.task.id: sql for one in questions if (sql := one.best()) is not None},
        searched=len(questions),
        left_out=tuple(name for one in databases.values() for name in one.left_out),
    )


def _shuffled(tasks: Sequence[SqlTask]) -> list[SqlTask]:
    shuffled = Random(0).sample(list(tasks), len(tasks))
    places = {name: place for place, name in enumerate(dict.fromkeys(task.databases[0] for task in shuffled))}
    return sorted(shuffled, key=lambda task: places[task.databases[0]])


def _unlearned(tasks: Sequence[SqlTask]) -> Lexicon:
    """A lexicon that knows only how usual each word is."""
    stems = [[stem(word) for word in split_words(task.question, names=False)] for task in tasks]
    return Lexicon(stems, [{}] * len(tasks))


def _learn(questions: Sequence[_Question]) -> Lexicon:
    for _ in range(ROUNDS):
        lexicon = _count(questions)
        for question in questions:
            question.rank(lexicon)
    return _count(questions)


def _count(questions: Sequence[_Question]) -> Lexicon:
    return Lexicon([one.counted for one in questions], [one.shares for one in questions])
