"""Executes the queries that compete for one question: the model's, with their repairs, and the look-up's."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from conf.schema.reward import BudgetConfig
from rewards.carriers import Execution, SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.sql.keys import Key
from rewards.sql.query import Query
from rewards.sql.repair import Repaired, repair_query, write_request
from rewards.sql.schema import DatabaseUnreadable
from selection.candidate import Candidate, executed_candidates


@dataclass(frozen=True, kw_only=True, slots=True)
class Entry:
    """A query before its execution.

    >>> Entry(sql="SELECT 1", logprob=-0.5).known is None
    True
    """

    sql: str
    """'' for a completion without a query."""
    logprob: float | None = None
    """Of the model's completion; None if the source does not report it."""
    distinct: bool = False
    """The completion is one of the likeliest replies, and so no other entry repeats it."""
    known: str | None = None
    """For a query of the look-up: the known question that it comes from."""
    known_sql: str = ""
    """The query of that question."""
    probability: float = 0.0
    """For a query of the look-up: its estimate of being right."""
    likeness: float = 0.0
    """For a query of the look-up: of the question to the known one, from 0 to 1."""
    amends: int | None = None
    """The place of the entry that it was made from, to end a conflict with the question. It has that one's source."""
    fault: str = ""
    """Why that entry was amended, if for no conflict."""
    model: str = ""
    """The name of the model that wrote it."""
    is_cut_off: bool = False
    """The token limit has ended its completion."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Ballot:
    """An executed query: that of its entry, or its repair.

    >>> ballot.candidate.sql, ballot.execution.rows  # doctest: +SKIP
    ('SELECT 1', ((1,),))
    """

    place: int
    """Of its entry."""
    entry: Entry
    candidate: Candidate
    """Its index is the ballot's place among all ballots."""
    execution: Execution
    changes: tuple[str, ...]
    """What the repair changed."""
    is_guess: bool = False
    """The repair did more than write the query in the words of its engine."""
    untranslated: str | None = None
    """The query before its translation, if it has one (`Repair.untranslated`)."""

    @property
    def plain_sql(self) -> str:
        """The text by which the query is compared with the question."""
        return self.untranslated or self.candidate.sql


def cast_ballots(
    entries: Sequence[Entry],
    *,
    task: SqlTask,
    budget: BudgetConfig,
    executors: ExecutorPool,
    repair: bool,
    seen: Sequence[Key] = (),
    repaired: dict[str, Repaired] | None = None,
) -> list[Ballot]:
    """The ballots in the order of the entries. Only the model's queries are repaired, also along the keys `seen` in
    gold queries, and none that finds rows and is also the look-up's. `repaired` keeps the model's queries for a later
    call about the same question. Raises DatabaseUnreadable if the database or an executor is lost.
    """
    repaired = {} if repaired is None else repaired
    sqls = dict.fromkeys(one.sql for one in entries if one.sql and one.sql not in repaired)
    queries = [Query(database=task.databases[0], sql=sql, budget=budget, dialect=task.dialect) for sql in sqls]
    executions = dict(zip(sqls, executors.run(queries), strict=True))
    executions |= {sql: earlier.before for sql, earlier in repaired.items()}
    if lost := next((one for one in executions.values() if one.lost), None):
        raise DatabaseUnreadable(f"a query could not be run: {lost.error}")
    # The user's queries say what is right in their project, also where a translation would read them in another way.
    own = {_list_words(one.sql, task) for one in entries if one.known is not None and executions[one.sql].rows}
    written = [one.sql for one in entries if one.known is None and one.sql]
    written = [sql for sql in written if not (own and executions[sql].rows and _list_words(sql, task) in own)]
    known = [(one.known, one.known_sql) for one in entries if one.known is not None]
    repaired |= {
        query.sql: repair_query(
            query, executors, execution=executions[query.sql], seen=seen, question=write_request(task), known=known
        )
        for query in queries
        if repair and query.sql in written
    }

    def mended(entry: Entry) -> Repaired:
        untouched = Repaired(original=entry.sql, before=executions[entry.sql])
        return repaired.get(entry.sql, untouched) if entry.known is None else untouched

    cast = [(place, mended(entry)) for place, entry in enumerate(entries) if entry.sql]
    candidates = executed_candidates(
        [one.sql for _, one in cast],
        {one.sql: one.execution for _, one in cast},
        task=task,
        logprobs=[entries[place].logprob for place, _ in cast],
    )
    # "No order yesterday" must not lose against the orders of another day.
    empty_periods = {own.digest for (_, one), own in zip(cast, candidates, strict=True) if one.is_empty_period}
    candidates = tuple(replace(own, trivial=False) if own.digest in empty_periods else own for own in candidates)
    return [
        Ballot(
            place=place,
            entry=entries[place],
            candidate=candidate,
            execution=one.execution,
            changes=one.changes,
            is_guess=one.is_guess,
            untranslated=one.untranslated,
        )
        for (place, one), candidate in zip(cast, candidates, strict=True)
    ]


def _list_words(sql: str, task: SqlTask) -> tuple[str, ...]:
    """The tokens of a query, without the tables before its columns and without the letter case of its words."""
    words: list[str] = []
    for kind, text in dialect_of(task).lex(sql) or ():
        if text == ".":
            del words[-1:]
        elif text != ";":
            words.append(text.lower() if kind == "word" else text)
    return tuple(words) or (sql,)
