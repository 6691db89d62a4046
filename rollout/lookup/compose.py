"""Makes new queries from known ones: exchanges, adds or drops a part, where the predicted fragments ask for it.

A part comes from a known SELECT on the same tables. A condition on one column also serves the columns that share
other conditions with it, so that a period that was asked of one date can be asked of another.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import combinations
from typing import NamedTuple

from rollout.lookup.fragments import Facts, facts_of
from rollout.lookup.literals import bare
from rollout.lookup.slots import Slot, Variable
from rollout.lookup.tree import Column, Part, Select, key_of

OFFERED = 5
"""Parts that are tried in one clause of one SELECT."""
TRIED = 10
"""Changes of one query that are carried out."""

Place = tuple[str, str]
"""A clause, and what a part of it needs of its SELECT."""


class Change(NamedTuple):
    select: Select
    old: Part | None
    new: Part | None


def selects_in(part: Part) -> Iterator[Select]:
    for select in part.inner:
        yield select
        for inner in select.parts:
            yield from selects_in(inner)


def _columns(part: Part) -> dict[str, Column]:
    return {key_of(item): item for item in part.items if isinstance(item, Column)}


def _on_column(part: Part, column: Column) -> Part:
    return Part(part.clause, [column if isinstance(item, Column) else item for item in part.items])


def _places(select: Select, clause: str) -> list[Place]:
    """Parts that name a subquery's outputs fit only where these are the same."""
    source = next((part for part in select.parts if part.clause == "from"), None)
    if source is None or source.inner:
        outputs = [part.key for inner in (source.inner if source else ()) for part in inner.parts[:1]]
        return [(clause, " ".join([*sorted(select.tables), *outputs]))]
    tables = sorted(select.tables)
    return [(clause, table) for table in dict.fromkeys([" ".join(tables), *tables])]


class Library:
    """The parts of the known queries, by the places where they fit."""

    def __init__(self, queries: Iterable[Part], facts: dict[str, Facts]) -> None:
        self.parts: dict[Place, dict[str, Part]] = {}
        for select in {select.key: select for query in queries for select in selects_in(query)}.values():
            for part in select.parts:
                tables = {bare(column.table) for column in _columns(part).values()}
                if part.clause != "from" and tables <= select.tables:
                    places = _places(select, part.clause)
                    own = (part.clause, " ".join(tables))
                    self.parts.setdefault(own if own in places else places[0], {}).setdefault(part.key, part)
        self._lend(facts)
        for parts in self.parts.values():
            for part in parts.values():
                facts_of(part, facts)

    def _lend(self, facts: dict[str, Facts]) -> None:
        forms: dict[str, dict[str, Part]] = {}
        columns: dict[str, tuple[Place, Column]] = {}
        for place, parts in self.parts.items():
            for part in parts.values():
                own = _columns(part)
                tied = any(isinstance(item, Slot) and item.variable.role in own for item in part.items)
                if part.clause == "where" and len(own) == 1 and not part.inner and not tied:
                    [(name, column)] = own.items()
                    if place[1] == bare(column.table):
                        forms.setdefault(name, {})[facts_of(part, facts).form] = part
                        columns[name] = place, column
        for pair in combinations(forms, 2):
            if len(forms[pair[0]].keys() & forms[pair[1]].keys()) >= 2:
                for lender, taker in (pair, pair[::-1]):
                    place, column = columns[taker]
                    for form, part in forms[lender].items():
                        if form not in forms[taker]:
                            lent = _on_column(part, column)
                            self.parts[place].setdefault(lent.key, lent)


class Composer:
    """Changes queries for one question. `worth` of a set of fragments is positive where they are expected."""

    def __init__(
        self,
        library: Library,
        facts: dict[str, Facts],
        worth: Callable[[Iterable[str]], float],
        can_fill: Callable[[Variable], bool],
    ) -> None:
        self._library, self._facts, self._worth, self._can_fill = library, facts, worth, can_fill
        self._offers: dict[Place, list[Part]] = {}

    def variants(self, query: Part) -> Iterator[Part]:
        """The queries after each of the most promising changes."""
        present = self._fragments(query)
        selects = list(selects_in(query))
        changes = [change for select in selects for change in self._changes(select)]
        changes.sort(key=lambda change: -self._gain(change, present))
        for change in changes[:TRIED]:
            yield _apply(query, {id(change.select): change})
            if len(alike := self._alike(change, selects)) > 1:
                yield _apply(query, alike)

    def _fragments(self, part: Part | None) -> frozenset[str]:
        return frozenset() if part is None else facts_of(part, self._facts).fragments

    def _gain(self, change: Change, present: frozenset[str]) -> float:
        """An estimate: other parts may have the old one's fragments too."""
        new = self._fragments(change.new)
        return self._worth(new - present) - self._worth(self._fragments(change.old) - new)

    def _offered(self, place: Place) -> list[Part]:
        if place not in self._offers:
            parts = self._library.parts.get(place, {}).values()
            usable = [part for part in parts if all(map(self._can_fill, self._facts[part.key].variables))]
            usable.sort(key=lambda part: -self._worth(self._fragments(part)))
            # Conditions with subqueries have many fragments, and would crowd out the others.
            flat, nested = ([part for part in usable if bool(part.inner) is kind] for kind in (False, True))
            self._offers[place] = flat[:OFFERED] + nested[: OFFERED - 1]
        return self._offers[place]

    def _changes(self, select: Select) -> Iterator[Change]:
        keys = {part.key for part in select.parts}
        for clause in ("select", "where", "group", "order"):
            own = [part for part in select.parts if part.clause == clause]
            if clause != "select":
                yield from (Change(select, old, None) for old in own if not _joins(old))
            for new in (part for place in _places(select, clause) for part in self._offered(place)):
                if new.key in keys:
                    continue
                rivals = [old for old in own if clause != "where" or _columns(old).keys() & _columns(new).keys()]
                yield from (Change(select, old, new) for old in rivals if not _joins(old) or _joins(new))
                if not rivals or (clause == "where" and not new.inner):
                    yield Change(select, None, new)

    def _alike(self, change: Change, selects: Sequence[Select]) -> dict[int, Change]:
        """The same change in every SELECT where it fits, since one phrase often speaks for all."""
        found = {id(change.select): change}
        old, new = (None if part is None else facts_of(part, self._facts).form for part in change[1:])
        for select in (select for select in selects if select is not change.select):
            same = [part for part in select.parts if facts_of(part, self._facts).form == old]
            if change.old is not None and change.old.inner:
                same = [part for part in same if part.key == change.old.key]
            if old is not None and not same:
                continue
            if change.new is None:
                found[id(select)] = Change(select, same[0], None)
                continue
            clause = change.new.clause
            if old is None and clause != "where" and any(part.clause == clause for part in select.parts):
                continue
            for part in (part for place in _places(select, clause) for part in self._offered(place)):
                fits = part.key == change.new.key or (not part.inner and self._facts[part.key].form == new)
                if fits and all(part.key != other.key for other in select.parts):
                    found.setdefault(id(select), Change(select, same[0] if same else None, part))
        return found


def _joins(part: Part) -> bool:
    """Without such a condition, a query would read a cross product."""
    return part.clause == "where" and len({bare(column.table) for column in _columns(part).values()}) > 1


def _apply(part: Part, changes: Mapping[int, Change]) -> Part:
    if not part.inner:
        return part
    inner = {id(select): _changed(select, changes) for select in part.inner}
    if all(inner[id(select)] is select for select in part.inner):
        return part
    return Part(part.clause, [inner.get(id(item), item) for item in part.items])


def _changed(select: Select, changes: Mapping[int, Change]) -> Select:
    _, old, new = changes.get(id(select), (select, None, None))
    parts = [new if part is old else _apply(part, changes) for part in select.parts] + [new] * (old is None)
    kept = tuple(part for part in parts if part is not None)
    return select if kept == select.parts else Select(kept, select.tables)
