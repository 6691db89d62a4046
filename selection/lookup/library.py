"""The parts from which new queries are made, by the places where they fit.

Most come from a known SELECT on the same tables. The others are analogies: a condition on one column serves the columns
that share other conditions with it, a keyword gives way to its opposite, and any column of a table can be shown.
"""

from collections.abc import Callable, Iterable, Iterator
from itertools import combinations

from selection.lookup.fragments import Facts, facts_of
from selection.lookup.literals import Columns, bare
from selection.lookup.slots import Slot
from selection.lookup.tree import Column, Part, Select

Place = tuple[str, str]
"""A clause, and what a part of it needs of its SELECT."""
_RIVALS = (("ASC", "DESC"), ("MIN", "MAX", "AVG", "SUM"), ("<", ">"), ("<=", ">="))
_OTHERS = {word: [other for other in words if other != word] for words in _RIVALS for word in words}


def selects_in(part: Part) -> Iterator[Select]:
    for select in part.inner:
        yield select
        for inner in select.parts:
            yield from selects_in(inner)


def _on_column(part: Part, column: Column) -> Part:
    return Part(part.clause, [column if isinstance(item, Column) else item for item in part.items])


def places_in(select: Select, clause: str) -> list[Place]:
    """Parts that name a subquery's outputs fit only where these are the same."""
    source = next((part for part in select.parts if part.clause == "from"), None)
    if source is None or source.inner:
        outputs = [part.key for inner in (source.inner if source else ()) for part in inner.parts[:1]]
        return [(clause, " ".join([*sorted(select.tables), *outputs]))]
    tables = sorted(select.tables)
    return [(clause, table) for table in dict.fromkeys([" ".join(tables), *tables])]


class Library:
    """`facts` gets those of all parts. `quoted` writes a name as the dialect needs it."""

    def __init__(
        self, queries: Iterable[Part], facts: dict[str, Facts], columns: Columns, quoted: Callable[[str], str]
    ) -> None:
        self.parts: dict[Place, dict[str, Part]] = {}
        for select in {select.key: select for query in queries for select in selects_in(query)}.values():
            for part in select.parts:
                tables = {bare(column.table) for column in part.columns.values()}
                if part.clause != "from" and tables <= select.tables:
                    places = places_in(select, part.clause)
                    own = (part.clause, " ".join(tables))
                    self.parts.setdefault(own if own in places else places[0], {}).setdefault(part.key, part)
        self._lend(facts)
        for parts in self.parts.values():
            for other in [other for part in parts.values() for other in _opposites(part)]:
                parts.setdefault(other.key, other)
        self._show_all(columns, quoted)
        for parts in self.parts.values():
            for part in parts.values():
                facts_of(part, facts)

    def _show_all(self, columns: Columns, quoted: Callable[[str], str]) -> None:
        for (clause, table), parts in self.parts.items():
            shown = [column for part in parts.values() for column in part.columns.values()]
            if clause == "select" and shown:
                for name in sorted(columns.of_table.get(table, ())):
                    column = Column(shown[0].table, quoted(columns.declared[f"{table}.{name}"][1]))
                    part = Part(clause, ["SELECT", column])
                    parts.setdefault(part.key, part)

    def _lend(self, facts: dict[str, Facts]) -> None:
        forms: dict[str, dict[str, Part]] = {}
        columns: dict[str, tuple[Place, Column]] = {}
        for place, parts in self.parts.items():
            for part in parts.values():
                own = part.columns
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
                        if form not in forms[taker] and not form.endswith("null"):
                            lent = _on_column(part, column)
                            self.parts[place].setdefault(lent.key, lent)


def _opposites(part: Part) -> Iterator[Part]:
    for at, item in enumerate(part.items):
        # A column may be called min, and a pair of columns is compared to join or to put events in order.
        if isinstance(item, str) and (part.clause != "where" or len(part.columns) < 2):
            if item.upper() not in _RIVALS[1] or part.items[at + 1 : at + 2] == ("(",):
                for other in _OTHERS.get(item.upper(), ()):
                    yield Part(part.clause, [*part.items[:at], other, *part.items[at + 1 :]])
