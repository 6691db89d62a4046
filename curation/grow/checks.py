"""Decides which made questions are kept: their query returns something, and they are new and not held out."""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from curation.single_table.splits import find_near_copies, normalised
from rewards.carriers import Execution, SqlTask
from rewards.sql.query import Query
from rewards.sql.reader import Reader
from rewards.sql.schema import DatabaseUnreadable

HELD_OUT = "near-duplicate of a held-out question"
LITERAL = re.compile(r"""'(?:[^']|'')*'|"(?:[^"]|"")*"|`[^`]*`|(?<![\w.])\d+(?:\.\d+)?(?![\w.])""")
"""A text or a number in a query, or a name in quotes."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Grown:
    """A made question."""

    question: str
    sql: str
    source: str
    """Where it came from, for the field `source` of its line."""
    evidence: str = ""
    ordered: bool = False
    with_ties: str | None = None
    """A query that must return the same rows."""
    second_row: str | None = None
    """A query that must find a row."""
    result: int | None = None
    """The hash of its cells, once it has been executed."""

    @property
    def values(self) -> list[str]:
        """The values of the query that the question names."""
        texts = (unquote(found) for found in LITERAL.findall(self.sql) if found[0] != "`")
        return [text for text in texts if text and find_mention(text).search(self.question)]


@dataclass(frozen=True, kw_only=True, slots=True)
class _Result:
    fault: str | None
    cells: int
    repeats: bool


def unquote(literal: str) -> str:
    """The value of a match of LITERAL."""
    return literal[1:-1].replace(literal[0] * 2, literal[0]) if literal[0] in "'\"" else literal


def find_mention(value: str) -> re.Pattern[str]:
    """A pattern for a value as whole words, in any case. 5 is not in 2.5 or 5,000."""
    return re.compile(rf"(?<!\w)(?<!\d[.,]){re.escape(value)}(?!\w|[.,]\d)", re.IGNORECASE)


def hash_cells(rows: Iterable[Iterable[object]]) -> int:
    """The same for results with the same set of cells, whatever their case and type."""

    def unify(cell: object) -> object:
        text = str(cell).casefold()
        return round(float(text), 2) if re.fullmatch(r"-?\d+(\.\d+)?", text) else text

    return hash(frozenset(unify(cell) for row in rows for cell in row))


class Sieve:
    """Keeps what it has let through, and counts the rest by reason in `dropped`."""

    def __init__(self, reader: Reader, own: Sequence[SqlTask], heldout: Sequence[SqlTask]) -> None:
        """Executes the held-out gold queries. Raises DatabaseUnreadable."""
        self.dropped: Counter[str] = Counter()
        self._reader = reader
        self._seen = {normalised(task.question) for task in own}
        self._heldout = [normalised(task.question) for task in heldout]
        self._results: dict[str, _Result] = {}
        self._asked: dict[int | None, list[str]] = {}
        """The held-out questions by their result."""
        self._execute([sql for task in heldout for sql in task.gold_sqls])
        for task in heldout:
            known = [hash_cells(task.answer.rows)] if task.answer else []
            for result in (*known, *(self._results[sql].cells for sql in task.gold_sqls)):
                self._asked.setdefault(result, []).append(task.question)

    def keep(self, made: Sequence[Grown]) -> list[Grown]:
        """The questions that pass every check, with their results. Raises DatabaseUnreadable."""
        new = [one for one in made if self.is_new(one.question)]
        self._execute([sql for one in new for sql in (one.sql, one.with_ties, one.second_row) if sql])
        faults = [self._find_fault(one) for one in new]
        self.dropped.update(filter(None, faults))
        answered = (one for one, fault in zip(new, faults, strict=True) if fault is None)
        return self.drop_heldout([replace(one, result=self._results[one.sql].cells) for one in answered])

    def is_new(self, question: str) -> bool:
        """Whether a question is seen for the first time."""
        before = len(self._seen)
        self._seen.add(normalised(question))
        return len(self._seen) > before

    def drop_heldout(self, made: Sequence[Grown]) -> list[Grown]:
        """Without those that have nearly the words of a held-out question, or its result and only values that it
        names. The second rule finds the same question in other words.
        """
        near = find_near_copies([normalised(one.question) for one in made], self._heldout)
        kept = [one for one, copy in zip(made, near, strict=True) if not copy and not self._means_heldout(one)]
        self.dropped.update([HELD_OUT] * (len(made) - len(kept)))
        return kept

    def _means_heldout(self, one: Grown) -> bool:
        asked = self._asked.get(one.result, ())
        return any(all(find_mention(value).search(question) for value in one.values) for question in asked)

    def _find_fault(self, one: Grown) -> str | None:
        result = self._results[one.sql]
        if (
            result.fault is None
            and one.with_ties
            and (result.repeats or self._results[one.with_ties].cells != result.cells)
        ):
            return "a tie or a missing value decides the result"
        if result.fault is None and one.second_row and self._results[one.second_row].fault:
            return "there is only one row to compare"
        return result.fault

    def _execute(self, statements: Sequence[str]) -> None:
        reader, new = self._reader, [sql for sql in dict.fromkeys(statements) if sql not in self._results]
        queries = [
            Query(database=reader.database, sql=sql, budget=reader.budget, dialect=reader.dialect.name) for sql in new
        ]
        self._results.update(zip(new, reader.pool.each(queries, self._summarise), strict=True))

    def _summarise(self, _: int, run: Execution) -> _Result:
        if run.lost:  # dropping the question would make the output depend on the machine
            raise DatabaseUnreadable(f"a query on {self._reader.database} cannot be run: {run.error}")
        fault = None
        if run.status != "ok":
            fault = "the query fails or exceeds the budget"
        elif all(cell in (None, "", 0) for row in run.rows for cell in row):
            fault = "the result is empty or zero"
        return _Result(fault=fault, cells=hash_cells(run.rows), repeats=len(set(run.rows)) < len(run.rows))
