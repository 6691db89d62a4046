"""Executes queries, drafts repairs for those that fail or find nothing, and keeps the repairs that run."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from rewards.carriers import Execution
from rewards.sql.completion import LEADING_SPACE
from rewards.sql.executor import ExecutorPool
from rewards.sql.keys import Key, read_keys
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from rewards.sql.repair.facts import Facts
from rewards.sql.repair.scopes import Catalog, Unconnected, Unmendable
from rewards.sql.repair.selects import rewrite_query, selects_of
from rewards.sql.repair.spelling import respell
from rewards.sql.repair.text import Draft

_FAULTS = ("syntax", "runtime")
"""The kinds of error that a repair may mend."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Repair:
    """A changed query that runs.

    >>> ran = Execution(status="ok", rows=(("Rex",),))
    >>> Repair(sql="SELECT dog.name FROM dog", execution=ran, changes=("read cat.name as dog.name",)).sql
    'SELECT dog.name FROM dog'
    """

    sql: str
    execution: Execution
    changes: tuple[str, ...]
    """What was changed, in words for the user; at least one. They contain names and texts of the query and database."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Repaired:
    """A query with its repair. `sql`, `execution` and `changes` are those of the answer to use: the repair, or else the
    query itself.

    >>> untouched = Repaired(original="SELECT 1", before=Execution(status="ok", rows=((1,),)))
    >>> untouched.sql, untouched.changes
    ('SELECT 1', ())
    """

    original: str
    before: Execution
    """The execution of the query as it was written."""
    repairs: tuple[Repair, ...] = ()
    """At most one. Empty if the query needs no repair, if none runs, or if one could answer another question."""

    @property
    def sql(self) -> str:
        return self.repairs[0].sql if self.repairs else self.original

    @property
    def execution(self) -> Execution:
        return self.repairs[0].execution if self.repairs else self.before

    @property
    def changes(self) -> tuple[str, ...]:
        return self.repairs[0].changes if self.repairs else ()


def repair_query(
    query: Query, executors: ExecutorPool, *, execution: Execution | None = None, seen: Sequence[Key] = ()
) -> Repaired:
    """Executes a query, unless its `execution` is given, and repairs it if it fails or returns no row. A query that
    exceeds a limit or is forbidden stays as it is. Tables are also joined along the keys `seen` in gold queries.
    Thread-safe.

    Raises DatabaseUnreadable if the database or an executor fails during the repair, and QuorumError for a semantic
    model beside the database that does not fit it.

    >>> repair_query(replace(query, sql="SELECT owner.name FROM dog"), executors).changes  # doctest: +SKIP
    ('added the table owner', 'joined on dog.owner_id = owner.id')
    """
    before = executors.run([query])[0] if execution is None else execution
    probe = Probe(query=query, executors=executors)
    repair = _translate(query.sql, before, probe, seen) or _repair(query.sql, before, probe, seen)
    return Repaired(original=query.sql, before=before, repairs=() if repair is None else (repair,))


def repair_queries(queries: Sequence[Query], executors: ExecutorPool, *, seen: Sequence[Key] = ()) -> list[Repaired]:
    """`repair_query` for each query, in order. The queries as written run in parallel."""
    executions = executors.run(queries)
    return [
        repair_query(query, executors, execution=ran, seen=seen) for query, ran in zip(queries, executions, strict=True)
    ]


def _translate(sql: str, execution: Execution, probe: Probe, seen: Sequence[Key]) -> Repair | None:
    """The query in the words of its engine, with the repair that it then needs."""
    failed = execution.error_kind in _FAULTS
    if not failed and execution.status != "ok":
        return None
    translation = probe.dialect.translate(sql, probe.query.database, failed=failed)
    if translation is None:
        return None
    [translated] = probe.run([translation.sql])
    if repair := _repair(translation.sql, translated, probe, seen):
        return replace(repair, changes=(*translation.changes, *repair.changes))
    if translated.status != "ok":
        return None
    return Repair(sql=translation.sql, execution=translated, changes=translation.changes)


def _repair(sql: str, execution: Execution, probe: Probe, seen: Sequence[Key]) -> Repair | None:
    failed = execution.error_kind in _FAULTS
    if not failed and not _is_empty(execution):
        return None
    catalog = Catalog(schema=probe.dialect.schema(probe.query.database), dialect=probe.dialect)
    sql = sql.lstrip(LEADING_SPACE)  # as the parser does, whose positions the edits use
    return _mend(sql, catalog, probe, seen) if failed else _respell(Draft(sql=sql), catalog, probe)


def _is_empty(execution: Execution) -> bool:
    return execution.status == "ok" and not execution.rows


def _mend(sql: str, catalog: Catalog, probe: Probe, seen: Sequence[Key]) -> Repair | None:
    """Keys are inferred, which is slow, only if those of the schema and the user do not reach a table of the query."""
    if not selects_of(sql, catalog):
        return None
    for infer in (None, probe):
        keys = read_keys(probe.query.database, catalog.dialect, seen=seen, infer=infer)
        try:
            return _try(rewrite_query(sql, Facts(catalog=catalog, keys=keys, seen=seen, probe=probe)), catalog, probe)
        except Unconnected:
            continue
        except Unmendable:
            break
    return None


def _try(drafts: Sequence[Draft], catalog: Catalog, probe: Probe) -> Repair | None:
    """The first draft that runs. Raises Unmendable if another gives another result, or may do so beyond its limits."""
    first: tuple[Repair, object] | None = None
    for draft in drafts:
        [execution] = probe.run([draft.sql])
        if execution.error_kind in _FAULTS:
            continue
        if execution.status != "ok":
            raise Unmendable
        repair = Repair(sql=draft.sql, execution=execution, changes=draft.changes)
        repair = (_is_empty(execution) and _respell(draft, catalog, probe)) or repair
        rows = repair.execution.rows
        result = rows if len(drafts) == 1 or catalog.dialect.is_sorted(draft.sql) else Counter(rows)
        first = first or (repair, result)
        if result != first[1]:
            raise Unmendable
    return None if first is None else replace(first[0], changes=tuple(dict.fromkeys(first[0].changes)))


def _respell(draft: Draft, catalog: Catalog, probe: Probe) -> Repair | None:
    """The query with the stored spelling of its texts, if it then finds rows."""
    respelled = respell(draft, catalog, probe)
    if respelled is None:
        return None
    [execution] = probe.run([respelled.sql])
    return Repair(sql=respelled.sql, execution=execution, changes=respelled.changes) if execution.rows else None
