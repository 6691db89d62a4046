"""The parts from which new queries are made, by the places where they fit.

Most come from a known SELECT on the same tables. The others are analogies: a condition on one column serves the columns
that share other conditions with it, a keyword gives way to its opposite, and any column of a table can be shown.
"""

from collections.abc import Callable, Iterable, Iterator
from itertools import combinations

from selection.lookup.fragments import Facts, facts_of
from selection.lookup.literals import Columns, bare
from selection.lookup.slots import Slot
from selection.lookup.tree import Column, QueryPart, Select

Place = tuple[str, str]
"""A clause, and what a part of it needs of its SELECT."""
_AGGREGATES = ("MIN", "MAX", "AVG", "SUM")
_RIVALS = (("ASC", "DESC"), _AGGREGATES, ("<", ">"), ("<=", ">="))
_OPPOSITES = {word: [other for other in words if other != word] for words in _RIVALS for word in words}
LEAST_SHARED_FORMS = 2
"""Two columns are alike if so many conditions on them have the same form."""


def selects_in(part: QueryPart) -> Iterator[Select]:
    """Also the nested ones."""
    for select in part.inner:
        yield select
        for inner in select.parts:
            yield from selects_in(inner)


def places_in(select: Select, clause: str) -> list[Place]:
    """The places whose parts fit a clause of this SELECT: that of all its tables together, then that of each."""
    tables = sorted(select.tables)
    source = next((part for part in select.parts if part.clause == "from"), None)
    if source is None:
        return [(clause, " ".join(tables))]
    if source.inner:
        # Parts that name a subquery's outputs fit only where these are the same.
        outputs = [part.key for subquery in source.inner for part in subquery.parts[:1]]
        return [(clause, " ".join(tables + outputs))]
    return [(clause, needed) for needed in dict.fromkeys([" ".join(tables), *tables])]


class Library:
    """`facts` gets those of all parts. `quoted` writes a name as the dialect needs it."""

    def __init__(
        self, queries: Iterable[QueryPart], facts: dict[str, Facts], columns: Columns, quoted: Callable[[str], str]
    ) -> None:
        self.parts: dict[Place, dict[str, QueryPart]] = {}
        """By their place and their key."""
        selects = {select.key: select for query in queries for select in selects_in(query)}
        for select in selects.values():
            self._add_known_parts(select)
        self._lend_conditions(facts)
        self._add_opposites()
        self._add_outputs(columns, quoted)
        for parts in self.parts.values():
            for part in parts.values():
                facts_of(part, facts)

    def _add(self, place: Place, part: QueryPart) -> None:
        self.parts.setdefault(place, {}).setdefault(part.key, part)

    def _add_known_parts(self, select: Select) -> None:
        for part in select.parts:
            tables = {bare(column.table) for column in part.columns.values()}
            if part.clause == "from" or not tables <= select.tables:  # the latter refers to an outer SELECT
                continue
            places = places_in(select, part.clause)
            narrowest = (part.clause, " ".join(tables))
            self._add(narrowest if narrowest in places else places[0], part)

    def _lend_conditions(self, facts: dict[str, Facts]) -> None:
        """Columns that are alike get each other's conditions."""
        conditions: dict[str, dict[str, QueryPart]] = {}  # by column and form
        homes: dict[str, tuple[Place, Column]] = {}
        for place, parts in self.parts.items():
            for part in filter(_can_lend, parts.values()):
                [(name, column)] = part.columns.items()
                if place[1] == bare(column.table):
                    conditions.setdefault(name, {})[facts_of(part, facts).form] = part
                    homes[name] = place, column

        for first, second in combinations(conditions, 2):
            if len(conditions[first].keys() & conditions[second].keys()) < LEAST_SHARED_FORMS:
                continue
            for lender, taker in ((first, second), (second, first)):
                place, column = homes[taker]
                for form, part in conditions[lender].items():
                    if form not in conditions[taker] and not form.endswith("null"):
                        self._add(place, _move_to_column(part, column))

    def _add_opposites(self) -> None:
        for place, parts in self.parts.items():
            for part in list(parts.values()):
                for opposite in _list_opposites(part):
                    self._add(place, opposite)

    def _add_outputs(self, columns: Columns, quoted: Callable[[str], str]) -> None:
        """A table of which some column is shown can show each."""
        for (clause, table), parts in self.parts.items():
            shown = [column for part in parts.values() for column in part.columns.values()]
            if clause != "select" or not shown:
                continue
            for name in sorted(columns.of_table.get(table, ())):
                _, declared = columns.declared[f"{table}.{name}"]
                column = Column(shown[0].table, quoted(declared))
                self._add((clause, table), QueryPart(clause, ["SELECT", column]))


def _can_lend(part: QueryPart) -> bool:
    """Whether it is a condition on one column, with no subquery and no slot for that column's own values."""
    if part.clause != "where" or len(part.columns) != 1 or part.inner:
        return False
    return not any(isinstance(item, Slot) and item.variable.role in part.columns for item in part.items)


def _move_to_column(part: QueryPart, column: Column) -> QueryPart:
    return QueryPart(part.clause, [column if isinstance(item, Column) else item for item in part.items])


def _list_opposites(part: QueryPart) -> Iterator[QueryPart]:
    """The part with each rival of one of its keywords."""
    if part.clause == "where" and len(part.columns) > 1:  # columns are compared to join, or to put events in order
        return
    for place, item in enumerate(part.items):
        if not isinstance(item, str):
            continue
        before, after = part.items[:place], part.items[place + 1 :]
        if item.upper() in _AGGREGATES and after[:1] != ("(",):  # a column may be called min
            continue
        for opposite in _OPPOSITES.get(item.upper(), ()):
            yield QueryPart(part.clause, [*before, opposite, *after])
