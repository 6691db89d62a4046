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
from rewards.sql.repair.keys import shortest_paths
from rewards.sql.repair.scopes import Catalog
from rewards.sql.repair.selects import rewrite_query, selects_of
from rewards.sql.repair.spelling import respell
from rewards.sql.repair.text import Draft
from rewards.sql.schema import fold

MAX_REPAIRS = 4
"""Most repairs of one query."""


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
    """A query with its repairs. `sql`, `execution` and `changes` are those of the answer to use: the first repair, or
    else the query itself.

    >>> untouched = Repaired(original="SELECT 1", before=Execution(status="ok", rows=((1,),)))
    >>> untouched.sql, untouched.changes
    ('SELECT 1', ())
    """

    original: str
    before: Execution
    """The execution of the query as it was written."""
    repairs: tuple[Repair, ...] = ()
    """The likeliest first, each with another result. There are several where join paths are equally short, or several
    tables have a column. Empty if the query needs no repair, or none runs."""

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
    failed = before.error_kind in ("syntax", "runtime")
    if not failed and not _is_empty(before):
        return Repaired(original=query.sql, before=before)
    probe = Probe(query=query, executors=executors)
    catalog = Catalog(schema=probe.dialect.schema(query.database), dialect=probe.dialect)
    sql = query.sql.lstrip(LEADING_SPACE)  # as the parser does, whose positions the edits use
    if failed:
        repairs = _mend(sql, catalog, probe, seen)
    else:
        respelled = _respell(Draft(sql=sql), catalog, probe)
        repairs = [] if respelled is None else [respelled]
    return Repaired(original=query.sql, before=before, repairs=tuple(repairs))


def repair_queries(queries: Sequence[Query], executors: ExecutorPool, *, seen: Sequence[Key] = ()) -> list[Repaired]:
    """`repair_query` for each query, in order. The queries as written run in parallel."""
    executions = executors.run(queries)
    return [
        repair_query(query, executors, execution=ran, seen=seen) for query, ran in zip(queries, executions, strict=True)
    ]


def _is_empty(execution: Execution) -> bool:
    return execution.status == "ok" and not execution.rows


def _mend(sql: str, catalog: Catalog, probe: Probe, seen: Sequence[Key]) -> list[Repair]:
    """Inferred keys are tried only if those of the schema and the user give no repair and leave tables unconnected."""
    if not selects_of(sql, catalog):
        return []
    keys = read_keys(probe.query.database, catalog.dialect, seen=seen)
    repairs = _try(rewrite_query(sql, catalog, keys), catalog, probe)
    first, *others = [fold(table.name) for table in catalog.schema.tables] or [""]
    if not repairs and not all(shortest_paths(keys, first, {other}) for other in others):
        keys = read_keys(probe.query.database, catalog.dialect, seen=seen, infer=probe)
        repairs = _try(rewrite_query(sql, catalog, keys), catalog, probe)
    return repairs


def _try(drafts: Sequence[Draft], catalog: Catalog, probe: Probe) -> list[Repair]:
    """The drafts that run, those with rows first. Of drafts with the same result only the first is kept, so that a
    query does not get more votes by being broken.
    """
    by_result: dict[object, Repair] = {}
    for draft, execution in zip(drafts, probe.run([draft.sql for draft in drafts]), strict=True):
        if execution.status == "ok":
            repair = Repair(sql=draft.sql, execution=execution, changes=draft.changes)
            repair = (_is_empty(execution) and _respell(draft, catalog, probe)) or repair
            rows = repair.execution.rows
            by_result.setdefault(
                rows if catalog.dialect.is_sorted(draft.sql) else frozenset(Counter(rows).items()), repair
            )
    repairs = sorted(by_result.values(), key=lambda repair: _is_empty(repair.execution))
    return [replace(repair, changes=tuple(dict.fromkeys(repair.changes))) for repair in repairs[:MAX_REPAIRS]]


def _respell(draft: Draft, catalog: Catalog, probe: Probe) -> Repair | None:
    """The query with the stored spelling of its texts, if it then finds rows."""
    respelled = respell(draft, catalog, probe)
    if respelled is None:
        return None
    [execution] = probe.run([respelled.sql])
    return Repair(sql=respelled.sql, execution=execution, changes=respelled.changes) if execution.rows else None
