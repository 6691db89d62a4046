"""Joins the sources of one SELECT along the shortest paths of keys, and writes its FROM clause."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from rewards.sql.keys import Key
from rewards.sql.repair.columns import Scope
from rewards.sql.repair.keys import shortest_paths
from rewards.sql.repair.scopes import Source
from rewards.sql.repair.text import Edits
from rewards.sql.schema import fold


@dataclass(frozen=True, kw_only=True, slots=True)
class Condition:
    """One part of an ON clause."""

    sql: str
    sources: frozenset[Source]
    """The sources that it reads. That of an outer join includes the joined source, with which it must stay."""
    key: Key | None = None
    """The key from which the repair made it; None for a condition of the query."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Joined:
    sources: tuple[Source, ...]
    conditions: tuple[Condition, ...]


def connect(
    scope: Scope, joined: Joined, linked: Sequence[frozenset[Source]], hints: Collection[str]
) -> Iterator[Joined]:
    """The ways to join all sources, one for each choice among equally short paths; none if a source cannot be reached.

    `linked` are sets of sources that belong together without a condition of `joined`. `hints` are folded column names
    from conditions that were given up: paths over them come first.
    """
    inside = _component(joined.sources[0], [*linked, *(condition.sources for condition in joined.conditions)])
    outside = [one for one in joined.sources if one not in inside]
    if not outside:
        yield joined
        return
    routes = [
        (start, path, goal)
        for start in joined.sources
        if start in inside and start.table is not None
        for goal in outside
        if goal.table is not None
        for path in shortest_paths(scope.keys, fold(start.table.name), {fold(goal.table.name)})
    ]
    used = {condition.key for condition in joined.conditions}
    shortest = min((len(path) for _, path, _ in routes), default=0)
    routes = [route for route in routes if len(route[1]) == shortest]
    routes.sort(key=lambda route: _rank(route[1], used, hints))
    # Routes to the other sources follow in later steps. As alternatives they would only repeat the same joins.
    for start, path, goal in (route for route in routes if route[2] is routes[0][2]):
        yield from connect(scope, _follow(scope, joined, start, path, goal), linked, hints)


def write_from(scope: Scope, joined: Joined, edits: Edits, *, kept: Sequence[Source] = ()) -> str:
    """The FROM clause without the word FROM; with `kept`, only the joins that follow these sources."""
    placed, waiting = list(kept), list(joined.conditions)
    optional = _optional(joined)
    pieces = []
    while remaining := [one for one in joined.sources if one not in placed]:
        ready = [one for one in remaining if any(_joins(condition, one, placed) for condition in waiting)]
        source = (ready or remaining)[0]
        entry = _entry(scope, source, edits)
        placed.append(source)
        if len(placed) == 1:
            pieces.append(entry)
            continue
        due = [condition for condition in waiting if condition.sources <= set(placed)]
        waiting = [condition for condition in waiting if condition not in due]
        word, on = "LEFT JOIN" if source in optional else "JOIN", " AND ".join(condition.sql for condition in due)
        pieces.append(f"{word} {entry} ON {on}" if on else f"CROSS JOIN {entry}")
    return " ".join(pieces)


def _joins(condition: Condition, source: Source, placed: Sequence[Source]) -> bool:
    return len(condition.sources) > 1 and condition.sources - set(placed) == {source}


def _component(first: Source, links: Sequence[frozenset[Source]]) -> set[Source]:
    found = {first}
    while more := [link for link in links if link & found and not link <= found]:
        found = found.union(*more)
    return found


def _rank(path: Sequence[Key], used: Collection[Key | None], hints: Collection[str]) -> tuple[int, int, int]:
    """Lower is likelier: keys that are not in use yet, with columns that the query wrote, and over a table that links
    two others, not over one to which both refer.
    """
    named = {fold(name) for key in path for pair in key.columns for name in pair}
    shared_parents = len(path) - len({key.parent for key in path})
    return sum(key in used for key in path), -len(named & set(hints)), shared_parents


def _follow(scope: Scope, joined: Joined, start: Source, path: Sequence[Key], goal: Source) -> Joined:
    """`joined` with the tables and conditions of one path."""
    sources, conditions, here = list(joined.sources), list(joined.conditions), start
    quoted = scope.catalog.dialect.quoted
    for step, key in enumerate(path, start=1):
        assert here.table is not None
        table, there = fold(here.table.name), goal
        if step < len(path):
            between = scope.catalog.table(key.other(table))
            assert between is not None
            there = scope.catalog.source(between, (*sources, *scope.outer))
            sources.append(there)
        pairs = key.columns if table == key.child else [(theirs, own) for own, theirs in key.columns]
        sql = " AND ".join(f"{here.written}.{quoted(near)} = {there.written}.{quoted(far)}" for near, far in pairs)
        conditions.append(Condition(sql=sql, sources=frozenset((here, there)), key=key))
        here = there
    return Joined(sources=tuple(sources), conditions=tuple(conditions))


def _optional(joined: Joined) -> set[Source]:
    """The sources of left joins, and the added ones that hang on them. An inner join there would drop the rows that
    the left join keeps.
    """
    left = {one for one in joined.sources if one.join is not None and one.join.side == "LEFT"}
    free = left | {one for one in joined.sources if one.node is None}
    links = [condition.sources & free for condition in joined.conditions if condition.key is not None]
    return set().union(*(_component(one, links) for one in left))


def _entry(scope: Scope, source: Source, edits: Edits) -> str:
    if source.node is not None and not source.misnamed:
        return scope.text.render(source.node, edits)
    assert source.table is not None
    name = scope.catalog.dialect.quoted(source.table.name)
    return name if source.name == fold(source.table.name) else f"{name} AS {source.written}"
