"""Executes queries, drafts repairs for those that fail or find nothing, and keeps the repairs that run."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from rewards.carriers import Execution, SqlTask
from rewards.sql.completion import LEADING_SPACE
from rewards.sql.equality import is_trivial
from rewards.sql.executor import ExecutorPool
from rewards.sql.keys import Key, read_keys
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from rewards.sql.repair.amendment import Amendment
from rewards.sql.repair.facts import Facts
from rewards.sql.repair.periods.asked import AskedPeriod
from rewards.sql.repair.periods.null_bounds import find_null_bound
from rewards.sql.repair.periods.rewrite import find_asked_period, rewrite_period
from rewards.sql.repair.scopes import Catalog, Unconnected, Unmendable
from rewards.sql.repair.selects import rewrite_query, selects_of
from rewards.sql.repair.spelling import respell
from rewards.sql.repair.text import FAULTS, Draft
from rewards.sql.repair.translation import quote_names, translate_query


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
    is_guess: bool = True
    """False if it is the same query in the words of its engine (translation/), or with the asked period (periods/)."""
    untranslated: str | None = None
    """For a translated query: its text before that, with all other changes. It may not run, but it shows the meaning
    without the casts and patterns of the translation."""
    amendment: Amendment | None = None
    """What it guesses about a query that runs without that guess."""
    source: "Repair | None" = None
    """That query. It may have no changes."""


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
    unfinished: Repair | None = None
    """A translation that exceeds a limit, or the failure of a query with a bound that is NULL. It stands for the query
    all the same, whose own result would be wrong."""
    is_empty_period: bool = False
    """The query has the asked period, and finds nothing only because of it. So its empty result is an answer."""
    doubt: str = ""
    """A fault that the query keeps, as a sentence."""
    is_unamended: bool = False
    """It is the `unamended` of another, which mends that fault."""

    @property
    def sql(self) -> str:
        return self._used.sql if self._used else self.original

    @property
    def execution(self) -> Execution:
        return self._used.execution if self._used else self.before

    @property
    def changes(self) -> tuple[str, ...]:
        return self._used.changes if self._used else ()

    @property
    def is_guess(self) -> bool:
        return self._used is not None and self._used.is_guess

    @property
    def untranslated(self) -> str | None:
        return self._used.untranslated if self._used else None

    @property
    def amendment(self) -> Amendment | None:
        return self._used.amendment if self._used else None

    @property
    def unamended(self) -> "Repaired | None":
        """The query without the amendment, which is its doubt then."""
        if self._used is None or self._used.amendment is None or (source := self._used.source) is None:
            return None
        repairs = (source,) if source.changes else ()
        doubt = self._used.amendment.sentence
        return Repaired(original=self.original, before=self.before, repairs=repairs, doubt=doubt, is_unamended=True)

    @property
    def _used(self) -> Repair | None:
        return self.repairs[0] if self.repairs else self.unfinished


def write_request(task: SqlTask) -> str:
    """Returns the `question` for the repair of a task's query: its own, then its evidence, then the earlier ones."""
    turns = (task.question, task.evidence, *(question for question, _ in reversed(task.earlier)))
    return "\n".join(" ".join(turn.split()) for turn in turns).rstrip("\n")


def repair_query(
    query: Query,
    executors: ExecutorPool,
    *,
    execution: Execution | None = None,
    seen: Sequence[Key] = (),
    question: str = "",
    known: Sequence[tuple[str, str]] = (),
) -> Repaired:
    """Executes a query, unless its `execution` is given, and repairs it if it fails, returns no row, or is misread by
    its engine. A query that is too slow or forbidden stays as it is. Tables are also joined along the keys `seen` in
    gold queries. Only `question` can show that `day > '2024'` is to begin with 2025. The query also gets the period
    that `question` names, unless the user's `known` questions and queries read it otherwise. Thread-safe.

    Raises DatabaseUnreadable if the database or an executor fails during the repair, and QuorumError for a semantic
    model beside the database that does not fit it.

    >>> repair_query(replace(query, sql="SELECT owner.name FROM dog"), executors).changes  # doctest: +SKIP
    ('added the table owner', 'joined on dog.owner_id = owner.id')
    """
    before = executors.run([query])[0] if execution is None else execution
    untouched = Repaired(original=query.sql, before=before)
    if before.status != "ok" and before.error_kind not in (*FAULTS, "too_large"):
        return untouched
    probe = Probe(query=query, executors=executors, question=question)
    catalog = Catalog(schema=probe.dialect.schema(query.database), dialect=probe.dialect)
    sql = query.sql.lstrip(LEADING_SPACE)  # as the parser does, whose positions the edits use

    repair = None
    quoted = quote_names(sql, catalog) if _fails(before) else Draft(sql=sql)
    if quoted.changes:
        repair = _repair(quoted, probe.run([quoted.sql])[0], catalog, probe, seen)
    # A keyword may have been taken for a name.
    repair = repair or _repair(Draft(sql=sql), before, catalog, probe, seen)
    if asked := find_asked_period(catalog, probe, known):
        repair, is_empty_period, doubt = _set_period(asked, quoted, repair, catalog, probe, seen)
        untouched = replace(untouched, is_empty_period=is_empty_period, doubt=doubt)
    if repair is not None and (bound := find_null_bound(repair.sql, probe)):
        failure = Execution(status="error", error_kind="runtime", error=f"the date {bound} is NULL")
        repair = replace(repair, execution=failure, changes=(*repair.changes, f"rejected {bound}, which is NULL"))
    if repair is None or not repair.changes:
        return untouched
    if repair.execution.status == "ok":
        return replace(untouched, repairs=(repair,))
    return replace(untouched, unfinished=repair)


def repair_queries(queries: Sequence[Query], executors: ExecutorPool, *, seen: Sequence[Key] = ()) -> list[Repaired]:
    """`repair_query` for each query, in order. The queries as written run in parallel."""
    executions = executors.run(queries)
    return [
        repair_query(query, executors, execution=ran, seen=seen) for query, ran in zip(queries, executions, strict=True)
    ]


def _repair(draft: Draft, execution: Execution, catalog: Catalog, probe: Probe, seen: Sequence[Key]) -> Repair | None:
    """None if the draft fails and nothing mends it. The changes of the draft are no guess."""
    translated = _translate(draft, execution, catalog, probe)
    if _fails(translated.execution):
        return _mend(draft, catalog, probe, seen)
    if _is_empty(translated.execution) and (respelled := _respell(draft, catalog, probe)):
        sentence = "the query spells a text otherwise than the database"
        return _offer(respelled, replace(translated, is_guess=False), "spelling", sentence)
    return replace(translated, is_guess=False)


def _offer(guess: Repair, source: Repair | None, rule: str, sentence: str) -> Repair:
    """Keeps the query that a guess starts from, if that runs, so that the two can compete."""
    if source is None or source.execution.status != "ok":
        return guess
    amendment = Amendment(sql=guess.sql, rules=(rule,), sentence=sentence, is_repair=True)
    return replace(guess, amendment=amendment, source=source)


def _set_period(
    asked: AskedPeriod, written: Draft, repair: Repair | None, catalog: Catalog, probe: Probe, seen: Sequence[Key]
) -> tuple[Repair | None, bool, str]:
    """Returns the repair with the asked period, whether only that period leaves its result empty, and a doubt. `repair`
    is None if nothing has mended the `written` query.
    """

    def run(draft: Draft) -> Repair | None:
        return _repair(draft, probe.run([draft.sql])[0], catalog, probe, seen)

    draft = written if repair is None else Draft(sql=repair.untranslated or repair.sql, changes=repair.changes)
    rewrite = rewrite_period(draft.sql, asked, catalog, probe, failed=repair is None)
    if rewrite is None:
        return repair, False, ""
    sentence = f"the query is not limited to {asked.words!r}"
    if repair is not None and rewrite.is_added:  # the words may name no period: "How many lamps are there today?"
        return repair, False, sentence
    if repair is None or rewrite.verdict != "right":
        dated = run(Draft(sql=rewrite.sql, changes=(*draft.changes, rewrite.change)))
        if dated is None:
            return repair, False, ""
        # Sales of this month are rarely meant for every year, but nobody is born next month.
        if rewrite.reading == "state" or (rewrite.reading == "yearly" and is_trivial(dated.execution)):
            return repair, False, sentence
        is_same = repair is not None and Counter(repair.execution.rows) == Counter(dated.execution.rows)
        if repair is None or rewrite.verdict == "wrong" or not is_same or is_trivial(dated.execution):
            is_guess = dated.is_guess or rewrite.is_guess or (repair is not None and repair.is_guess)
            dated = replace(dated, is_guess=is_guess, changes=tuple(dict.fromkeys(dated.changes)))
            repair = _offer(dated, repair, "period", sentence)
    if repair.execution.status != "ok" or not is_trivial(repair.execution):
        return repair, False, ""
    ever = run(Draft(sql=rewrite.without_period))
    has_rows = ever is not None and (ever.execution.error_kind == "too_large" or not is_trivial(ever.execution))
    return repair, has_rows, ""


def _translate(draft: Draft, execution: Execution, catalog: Catalog, probe: Probe) -> Repair:
    """The draft in the words of its engine, or as it is if it needs no translation or if that fails."""
    as_it_is = Repair(sql=draft.sql, execution=execution, changes=draft.changes)
    translation = translate_query(draft.sql, execution, catalog, probe)
    if translation is None:
        return as_it_is
    [translated] = probe.run([translation.sql])
    if translated.status != "ok" and translated.error_kind not in ("too_large", "timeout"):
        return as_it_is
    changes = (*draft.changes, *translation.changes)
    return Repair(sql=translation.sql, execution=translated, changes=changes, untranslated=draft.sql)


def _run(draft: Draft, catalog: Catalog, probe: Probe) -> Repair:
    [execution] = probe.run([draft.sql])
    return _translate(draft, execution, catalog, probe)


def _fails(execution: Execution) -> bool:
    return execution.error_kind in FAULTS


def _is_empty(execution: Execution) -> bool:
    return execution.status == "ok" and not execution.rows


def _mend(broken: Draft, catalog: Catalog, probe: Probe, seen: Sequence[Key]) -> Repair | None:
    """Keys are inferred, which is slow, only if those of the schema and the user do not reach a table of the query."""
    if not selects_of(broken.sql, catalog):
        return None
    for infer in (None, probe):
        keys = read_keys(probe.query.database, catalog.dialect, seen=seen, infer=infer)
        try:
            drafts = rewrite_query(broken.sql, Facts(catalog=catalog, keys=keys, seen=seen, probe=probe))
            return _try([replace(one, changes=(*broken.changes, *one.changes)) for one in drafts], catalog, probe)
        except Unconnected:
            continue
        except Unmendable:
            break
    return None


def _try(drafts: Sequence[Draft], catalog: Catalog, probe: Probe) -> Repair | None:
    """The first draft that runs. Raises Unmendable if another gives another result, or may do so beyond its limits."""
    first: tuple[Repair, object] | None = None
    for draft in drafts:
        repair = _run(draft, catalog, probe)
        if _fails(repair.execution):
            continue
        if repair.execution.status != "ok":
            raise Unmendable
        repair = (_is_empty(repair.execution) and _respell(draft, catalog, probe)) or repair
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
    repair = _run(respelled, catalog, probe)
    return repair if repair.execution.rows else None
