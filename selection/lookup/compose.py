"""Makes new queries from known ones: exchanges, adds or drops a part, where the predicted fragments ask for it."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from selection.lookup.fragments import Facts, facts_of
from selection.lookup.library import Library, Place, places_in, selects_in
from selection.lookup.literals import bare
from selection.lookup.slots import Variable
from selection.lookup.tree import QueryPart, Select

OFFERED = 5
"""Parts that are tried in one clause of one SELECT."""
TRIED = 10
"""Changes of one query that are carried out."""
LEAST_GAIN = -1.5
"""Of a change that is carried out, in the worth of fragments."""


class Change(NamedTuple):
    """In one SELECT, a part takes the place of another. Without `old` it is added, and without `new` one is dropped."""

    select: Select
    old: QueryPart | None
    new: QueryPart | None


class _Effect(NamedTuple):
    change: Change
    added: frozenset[str]
    """The fragments that it brings."""
    lost_worth: float
    """The worth of those that it takes."""


class Composer:
    """Changes queries for one question. `worth` of a set of fragments is positive where they are expected."""

    def __init__(
        self,
        library: Library,
        facts: dict[str, Facts],
        worth: Callable[[Iterable[str]], float],
        can_fill: Callable[[Variable], bool],
    ) -> None:
        self._library = library
        self._facts = facts
        self._worth = worth
        self._can_fill = can_fill
        self._offers: dict[Place, list[QueryPart]] = {}
        self._effects: dict[Select, list[_Effect]] = {}

    def variants(self, query: QueryPart) -> Iterator[QueryPart]:
        """The queries after each of the most promising changes."""
        present = self._fragments_of(query)
        selects = list(selects_in(query))
        gains = []
        for select in selects:
            for change, added, lost_worth in self._list_effects(select):
                # An estimate: other parts may have the old one's fragments too.
                gain = self._worth(added - present) - lost_worth
                if gain > LEAST_GAIN:
                    gains.append((gain, change))
        gains.sort(key=lambda gain_and_change: -gain_and_change[0])

        for _, change in gains[:TRIED]:
            yield _change_part(query, {change.select: change})
            everywhere = self._repeat_everywhere(change, selects)
            if len(everywhere) > 1:
                yield _change_part(query, everywhere)

    def _fragments_of(self, part: QueryPart | None) -> frozenset[str]:
        return frozenset() if part is None else facts_of(part, self._facts).fragments

    def _form_of(self, part: QueryPart) -> str:
        return facts_of(part, self._facts).form

    def _list_effects(self, select: Select) -> list[_Effect]:
        if select not in self._effects:
            effects = []
            for change in self._list_changes(select):
                old, new = self._fragments_of(change.old), self._fragments_of(change.new)
                effects.append(_Effect(change, added=new - old, lost_worth=self._worth(old - new)))
            self._effects[select] = effects
        return self._effects[select]

    def _list_changes(self, select: Select) -> Iterator[Change]:
        present = {part.key for part in select.parts}
        for clause in ("select", "where", "group", "order"):
            own = [part for part in select.parts if part.clause == clause]
            for old in own:
                if clause != "select" and not _is_join(old):
                    yield Change(select, old, None)
            for new in self._offer_parts(select, clause):
                if new.key in present:
                    continue
                # A condition replaces one on the same column. Any other clause has only one part.
                rivals = [old for old in own if clause != "where" or old.columns.keys() & new.columns.keys()]
                for old in rivals:
                    if _is_join(new) or not _is_join(old):
                        yield Change(select, old, new)
                if not rivals or (clause == "where" and not new.inner):
                    yield Change(select, None, new)

    def _offer_parts(self, select: Select, clause: str) -> Iterator[QueryPart]:
        """The library's best parts for a clause of a SELECT, of those that the question can fill."""
        for place in places_in(select, clause):
            if place not in self._offers:
                self._offers[place] = self._choose_offers(place)
            yield from self._offers[place]

    def _choose_offers(self, place: Place) -> list[QueryPart]:
        parts = self._library.parts.get(place, {}).values()
        usable = [part for part in parts if all(map(self._can_fill, self._facts[part.key].variables))]
        usable.sort(key=lambda part: -self._worth(self._fragments_of(part)))
        # Conditions with subqueries have many fragments, and would crowd out the others.
        flat = [part for part in usable if not part.inner]
        nested = [part for part in usable if part.inner]
        return flat[:OFFERED] + nested[: OFFERED - 1]

    def _repeat_everywhere(self, change: Change, selects: Sequence[Select]) -> dict[Select, Change]:
        """The same change in every SELECT where it fits, since one phrase often speaks for all."""
        changes = {change.select: change}
        for select in selects:
            if select is not change.select and (repeated := self._repeat_in(select, change)):
                changes[select] = repeated
        return changes

    def _repeat_in(self, select: Select, change: Change) -> Change | None:
        old = None
        if change.old is not None:
            old = self._find_counterpart(change.old, select)
            if old is None:
                return None
        if change.new is None:
            return Change(select, old, None)

        clause = change.new.clause
        if old is None and clause != "where" and any(part.clause == clause for part in select.parts):
            return None
        present = {part.key for part in select.parts}
        for new in self._offer_parts(select, clause):
            has_same_form = not new.inner and self._form_of(new) == self._form_of(change.new)
            if (new.key == change.new.key or has_same_form) and new.key not in present:
                return Change(select, old, new)
        return None

    def _find_counterpart(self, part: QueryPart, select: Select) -> QueryPart | None:
        """The part of another SELECT with the same form. One with a subquery must be the very same."""
        for other in select.parts:
            if self._form_of(other) == self._form_of(part) and (not part.inner or other.key == part.key):
                return other
        return None


def _is_join(part: QueryPart) -> bool:
    """Without such a condition, a query would read a cross product."""
    if part.clause != "where" or len(part.columns) < 2:
        return False
    return len({bare(column.table) for column in part.columns.values()}) > 1


def _change_part(part: QueryPart, changes: Mapping[Select, Change]) -> QueryPart:
    """The part with the changes in its SELECTs; the same object if none applies."""
    if not part.inner:
        return part
    changed = {select: _change_select(select, changes) for select in part.inner}
    if all(new is old for old, new in changed.items()):
        return part
    return QueryPart(part.clause, [changed[item] if isinstance(item, Select) else item for item in part.items])


def _change_select(select: Select, changes: Mapping[Select, Change]) -> Select:
    _, old, new = changes.get(select, Change(select, None, None))
    parts = []
    for part in select.parts:
        if part is not old:
            parts.append(_change_part(part, changes))
        elif new is not None:
            parts.append(new)
    if old is None and new is not None:
        parts.append(new)
    return select if tuple(parts) == select.parts else Select(parts, select.tables)
