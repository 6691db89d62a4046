"""Searches, learns the lexicon from what was found, and searches again with it."""

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, reduce
from itertools import islice
from math import exp
from operator import or_
from random import Random

from conf.schema.reward import BudgetConfig
from querying.answers.cells import Number
from querying.answers.equality import plain_rows
from querying.answers.readings import list_results, unwrap_answer
from querying.carriers import SqlTask
from querying.sql.executor import ExecutorPool
from querying.sql.keys import Key
from selection.wording import text_key
from trainer.search.databases import Databases
from trainer.search.lexicon import Lexicon, Reading, unite
from trainer.search.mentions import Mentions, Quantity
from trainer.search.needs import need_of
from trainer.search.outputs import Found, Outputs
from trainer.search.selects import Goal, Selects
from trainer.search.words import stem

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

    def __init__(self, task: SqlTask, databases: Databases) -> None:
        assert task.answer is not None
        self.task, self._answer, self._tables = task, unwrap_answer(task.answer), databases.tables_of(task)
        self._mentions = Mentions(task.question, task.evidence, self._tables)
        self._needs, self._words = databases.needs_of(task, self._mentions), self._mentions.words
        self._hinted = databases.hints_of(task, self._mentions)
        named = {place for text in self._mentions.texts for place in text.places}
        self.counted = [None if place in named else stem(word) for place, word in enumerate(self._words)]
        self.shares: dict[str, float] = {}
        self._found: list[Found] = []

    def search(self, lexicon: Lexicon, late: Callable[[], bool]) -> None:
        """Keeps the earlier queries if it gets `late`, since the best one may be among those not tried."""
        # Most SELECTs lack a value, and this is quicker to see than that they do not give the answer.
        mentions, readings = self._mentions, [one for one in list_results(self.task) if one.rows]
        limits = {str(len(one.rows)) for one in readings}
        said = {need.said for need in self._needs.all if need.words == {need.said} and need.said in self._words}
        said |= {self._words[at] for one in mentions.quantities if self._is_needed(one, limits) for at in one.places}
        said -= self._tables.names | self._tables.keys
        runs = [one.places for one in mentions.texts] + [one.places for one in mentions.quantities]
        runs += [one.places for one in self._hinted]
        if not readings or not said <= {self._words[at] for run in runs for at in run}:
            return
        selects = Selects(self._tables, self._reading(lexicon), mentions, self._hinted, late)
        outputs = [
            Outputs(self._tables, selects, one, ordered=self.task.ordered, question=self.task.question)
            for one in readings
        ]
        found = self._complete(selects, outputs, said, late)
        if not late():
            found.sort(key=lambda one: -one.fit.score)
            checked = {one.sql for one in self._found}
            complete = (one for one in found if one.sql in checked or not self._needs.missing(one.sql))
            self._keep(list(islice(complete, KEPT)))

    def _complete(
        self, selects: Selects, outputs: Sequence[Outputs], said: set[str], late: Callable[[], bool]
    ) -> list[Found]:
        """The queries that give the answer, and have a value for each of the words `said`."""
        places = [{at for at, word in enumerate(self._words) if word == one} for one in said]
        has_values = cache(lambda used: not any(map(used.isdisjoint, places)))
        rows = {sheet: reduce(or_, (one.mark_rows(sheet) for one in outputs)) for sheet in self._tables.sheets}
        found: list[Found] = []
        if any(one.may_be_computed for one in outputs) or any(marks.any() for marks in rows.values()):
            for select in selects.find(Goal(has_values, rows)):
                if not late():
                    found += (query for one in outputs for query in one.complete(select))
        return found

    def _is_needed(self, quantity: Quantity, limits: set[str]) -> bool:
        """Whether a condition must have it. The number of the answer's rows may stand in a LIMIT."""
        return quantity.value not in limits and need_of(quantity, self._mentions) in self._needs.all

    def rank(self, lexicon: Lexicon) -> None:
        if not self._found:
            return
        reading = self._reading(lexicon)
        fits = (unite([reading.of_value(one.used), *map(reading.of, one.fit.parts)]) for one in self._found)
        self._keep([Found(fit, one.sql, one.used) for one, fit in zip(self._found, fits, strict=True)])

    def best(self) -> str | None:
        """The best query, unless it is probably right by chance."""
        if not self._found or not self._answer.rows:
            return None
        fit, (first, *others) = self._found[0].fit, (cell for row in plain_rows(self._answer.rows) for cell in row)
        guessable = not others and isinstance(first, Number) and abs(first.value) < GUESSABLE and first.value % 1 == 0
        guessable |= sum(len(sheet.rows) for sheet in self._tables.sheets) < GUESSABLE
        return self._found[0].sql if fit.score > WORST_FIT and fit.weakest >= CALLED_FOR[guessable] else None

    def _reading(self, lexicon: Lexicon) -> Reading:
        return Reading(lexicon, self._words, self.counted, self.shares)

    def _keep(self, found: Sequence[Found]) -> None:
        self._found = sorted(found, key=lambda one: -one.fit.score)
        weights = [exp(one.fit.score - self._found[0].fit.score) for one in self._found]
        total = sum(weights)
        self.shares = {}
        for one, weight in zip(self._found, weights, strict=True):
            for part in dict.fromkeys(one.fit.parts):
                self.shares[part.name] = self.shares.get(part.name, 0.0) + weight / total


class Searcher:
    """A search in steps, for tasks whose answers have rows. If the time until `deadline` does not suffice, it takes a
    random part of them, database by database. Otherwise the result is the same on every machine.
    """

    def __init__(
        self, tasks: Sequence[SqlTask], databases: Databases, deadline: float, clock: Callable[[], float]
    ) -> None:
        self._tasks, self._databases, self._deadline, self._clock = tasks, databases, deadline, clock
        self._questions: list[_Question] = []
        self.is_complete = False
        """Whether there was time for all its steps."""

    def steps(self, is_open: Callable[[SqlTask], bool] = lambda _: True) -> Iterator[int]:
        """Searches one open question a step, and yields 1 if that has got a query. Raises DatabaseUnreadable."""
        unlearned, spent, has_all = _unlearned(self._tasks), 0.0, True
        for task in filter(is_open, _shuffled(self._tasks)):
            if self._clock() + spent >= self._deadline:  # the second search takes as long
                has_all = False
                break
            question = _Question(task, self._databases)
            started = self._clock()
            question.search(unlearned, self._is_late)
            spent += self._clock() - started
            self._questions.append(question)
            yield int(question.best() is not None)
        learned = _learn(self._questions)
        for question in self._questions:
            if self._is_late():
                break
            had = question.best() is not None
            question.search(learned, self._is_late)
            yield int(not had and question.best() is not None)
        self.is_complete = has_all and not self._is_late()

    def finish(self) -> Search:
        """Ends the search, and returns the result of its steps so far."""
        questions, self._questions = self._questions, []  # or each later collection of garbage would look at them
        _learn(questions)
        return Search(
            queries={one.task.id: sql for one in questions if (sql := one.best()) is not None},
            searched=len(questions),
            left_out=self._databases.left_out,
        )

    def _is_late(self) -> bool:
        return self._clock() >= self._deadline


def find_queries(
    tasks: Sequence[SqlTask],
    pool: ExecutorPool,
    budget: BudgetConfig,
    *,
    seconds: float,
    seen: Sequence[Key] = (),
    clock: Callable[[], float] = time.monotonic,
) -> Search:
    """Runs a `Searcher` for at most `seconds`. Subqueries also follow the keys `seen` in gold queries. Raises
    DatabaseUnreadable.
    """
    deadline = clock() + seconds
    databases = Databases(tasks, pool, budget, seen=seen, late=lambda: clock() >= deadline)
    searcher = Searcher(tasks, databases, deadline, clock)
    for _ in searcher.steps():
        pass
    return searcher.finish()


def _shuffled(tasks: Sequence[SqlTask]) -> list[SqlTask]:
    shuffled = Random(0).sample(list(tasks), len(tasks))
    places = {name: place for place, name in enumerate(dict.fromkeys(task.databases[0] for task in shuffled))}
    return sorted(shuffled, key=lambda task: places[task.databases[0]])


def _unlearned(tasks: Sequence[SqlTask]) -> Lexicon:
    """A lexicon that knows only how usual each word is."""
    stems = [[stem(word) for word in text_key(task.question).split()] for task in tasks]
    return Lexicon(stems, [{}] * len(tasks))


def _learn(questions: Sequence[_Question]) -> Lexicon:
    for _ in range(ROUNDS):
        lexicon = _count(questions)
        for question in questions:
            question.rank(lexicon)
    return _count(questions)


def _count(questions: Sequence[_Question]) -> Lexicon:
    return Lexicon([one.counted for one in questions], [one.shares for one in questions])
