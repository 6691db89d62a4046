"""Makes new queries from known ones: exchanges, adds or drops a part, where the predicted fragments ask for it."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from selection.lookup.fragments import Facts, facts_of
from selection.lookup.library import Library, Place, places_in, selects_in
from selection.lookup.literals import bare
from selection.lookup.slots import Variable
from selection.lookup.tree import Part, Select

OFFERED = 5
"""Parts that are tried in one clause of one SELECT."""
TRIED = 10
"""Changes of one query that are carried out."""
LEAST_GAIN = -1.5
"""Of a change that is carried out, in the worth of fragments."""


class Change(NamedTuple):
    select: Select
    old: Part | None
    new: Part | None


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
        self._possible: dict[Select, list[tuple[Change, frozenset[str], float]]] = {}

    def variants(self, query: Part) -> Iterator[Part]:
        """The queries after each of the most promising changes."""
        present = self._fragments(query)
        selects = list(selects_in(query))
        # An estimate: other parts may have the old one's fragments too.
        gains = [
            (self._worth(added - present) - lost, change)
            for select in selects
            for change, added, lost in self._weighed(select)
        ]
        for _, change in sorted((one for one in gains if one[0] > LEAST_GAIN), key=lambda one: -one[0])[:TRIED]:
            yield _apply(query, {id(change.select): change})
            if len(alike := self._alike(change, selects)) > 1:
                yield _apply(query, alike)

    def _fragments(self, part: Part | None) -> frozenset[str]:
        return frozenset() if part is None else facts_of(part, self._facts).fragments

    def _weighed(self, select: Select) -> list[tuple[Change, frozenset[str], float]]:
        """Each change with the fragments that it brings, and the worth of those that it takes."""
        if select not in self._possible:
            pairs = ((one, self._fragments(one.old), self._fragments(one.new)) for one in self._changes(select))
            self._possible[select] = [(one, new - old, self._worth(old - new)) for one, old, new in pairs]
        return self._possible[select]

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
            for new in (part for place in places_in(select, clause) for part in self._offered(place)):
                if new.key in keys:
                    continue
                rivals = [old for old in own if clause != "where" or old.columns.keys() & new.columns.keys()]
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
            for part in (part for place in places_in(select, clause) for part in self._offered(place)):
                fits = part.key == change.new.key or (not part.inner and self._facts[part.key].form == new)
                if fits and all(part.key != other.key for other in select.parts):
                    found.setdefault(id(select), Change(select, same[0] if same else None, part))
        return found


def _joins(part: Part) -> bool:
    """Without such a condition, a query would read a cross product."""
    return (
        part.clause == "where"
        and len(part.columns) > 1
        and len({bare(column.table) for column in part.columns.values()}) > 1
    )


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
