"""The rows that a question may be about: a beam search over FROM, WHERE and ORDER BY, from the inside out.

    SELECT ... FROM t WHERE <a few conditions on named values> [AND <a subquery>] [<the highest or lowest>]

A subquery is such a SELECT itself: `c [NOT] IN (...)` along a link of two columns, or `c > (...)` on the same column.
In a table with positions, `row_id = (...) + 1` is the next row.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from heapq import nlargest
from itertools import islice
from typing import NamedTuple, TypeVar

import numpy as np

from trainer.search.conditions import COMPARE, Condition, Conditions, fit_column
from trainer.search.lexicon import IMPLIED, OPERATIONS, RELATIONS, Fit, Part, Reading
from trainer.search.mentions import Mentions
from trainer.search.tables import NULL, Field, Rows, Sheet, Tables

NESTING = 2
"""Most subqueries within each other."""
CONDITIONS, SELECTS, SUBQUERIES = 24, 80, 30
"""Widths of the beam: conditions on values, SELECTs of one level, and those that the next level builds on."""
SIDE_BY_SIDE = 4
"""Most conditions on values in one WHERE."""
DIRECTIONS = {"max": " DESC", "min": ""}
_EXTREME = {"max": np.fmax.reduce, "min": np.fmin.reduce}


class Select(NamedTuple):
    """A query without its list of columns."""

    fit: Fit
    sheet: Sheet
    rows: Rows
    conditions: tuple[str, ...] = ()
    used: frozenset[int] = frozenset()
    """The words whose values it has, by their places."""
    tail: str = ""
    """What keeps only the first row or group. `rows` has all that could be the first."""
    extreme: bool = False
    """It keeps the rows with the highest or lowest value."""
    group: Field | None = None
    equal: tuple[Field, ...] = ()
    """The columns that its conditions set to one value."""
    choice: Field | None = None
    """The column that a condition allows two named values."""

    def sql(self, shown: str) -> str:
        where = f" WHERE {' AND '.join(self.conditions)}" if self.conditions else ""
        return f"SELECT {shown} FROM {self.sheet.sql}{where}{self.tail}"

    def can_show(self, field: Field) -> bool:
        """Whether a column has the same value whichever row comes first."""
        if not self.tail:
            return True
        return self.group in (None, field) and (len(self.rows) == 1 or not np.ptp(field.codes[self.rows]))


class _Subquery(NamedTuple):
    fit: Fit
    select: Select
    field: Field


T = TypeVar("T", Select, Condition, _Subquery)


def _best(found: Iterable[T], width: int) -> list[T]:
    return nlargest(width, found, key=lambda one: one.fit.score)


class Selects:
    """The search for one question."""

    def __init__(self, tables: Tables, reading: Reading, mentions: Mentions, late: Callable[[], bool]) -> None:
        self._tables, self._reading, self._late = tables, reading, late
        self._columns: dict[tuple[str, Field], Fit] = {}
        self.numbers = [one for one in mentions.quantities if one.kind == "number"]
        by_value: dict[frozenset[int], list[Condition]] = {}
        for one in Conditions(tables, reading, mentions):
            by_value.setdefault(one.used, []).append(one)
        # Each value has its share of the beam, since a query needs them all.
        share = max(CONDITIONS // 4, CONDITIONS // max(1, len(by_value)))
        kept = _best((one for own in by_value.values() for one in _best(own, share)), 2 * CONDITIONS)
        self._conditions = sorted(kept, key=lambda one: one.excludes)

    def column(self, role: str, field: Field) -> Fit:
        if (role, field) not in self._columns:
            self._columns[role, field] = fit_column(self._reading, role, field)
        return self._columns[role, field]

    def is_unasked_id(self, field: Field) -> bool:
        """Whether a column is the id of something that the question does not speak of."""
        own = field.stems - field.sheet.stems - {"id"}
        return field.identifies and "id" in field.stems and bool(own) and own.isdisjoint(self._reading.stems)

    def sorts_null_first(self, direction: str) -> bool:
        return self._tables.dialect.sorts_null_first(descending=direction == "max")

    def without_null(self, select: Select, field: Field, direction: str) -> Select:
        """The SELECT, kept from rows without a value in `field` if the engine would sort those first."""
        if not field.has_null or not self.sorts_null_first(direction):
            return select
        return select._replace(conditions=(*select.conditions, f"{field.sql} IS NOT NULL"))

    def _linked(self, role: str, field: Field) -> Fit:
        """The fit of a column that links a subquery. Nobody names the ids by which tables are joined."""
        if field.identifies:
            return self._reading.of(Part(f"link {field.sql}", frozenset(), IMPLIED))
        return self.column(role, field)

    def operation(self, name: str) -> Fit:
        return self._reading.of(OPERATIONS[name])

    def relation(self, name: str) -> Fit:
        return self._reading.of(RELATIONS[name])

    def value(self, places: range) -> Fit:
        return self._reading.of_value(places)

    def __iter__(self) -> Iterator[Select]:
        level = self._with_extremes(self._plain())
        yield from level
        # Within one table a second level is almost never meant, and finds many answers by chance.
        for _ in range(min(NESTING, len(self._tables.sheets))):
            if self._late():
                return
            level = self._with_extremes(self._around(level))
            yield from level

    def _whole(self, sheet: Sheet) -> Select:
        return Select(self._reading.of(Part(f"from {sheet.sql}", sheet.stems, IMPLIED)), sheet, sheet.rows)

    def _plain(self) -> Iterator[Select]:
        for sheet in self._tables.sheets:
            yield from self._with_conditions(self._whole(sheet), SIDE_BY_SIDE)

    def _around(self, level: Sequence[Select]) -> Iterator[Select]:
        """The SELECTs that have one of `level` as a subquery."""
        conditions = (*self._memberships(level), *self._comparisons(level), *self._neighbours(level))
        for condition in _best(conditions, SELECTS):
            for select in _narrowed(self._whole(condition.sheet), condition):
                yield from self._with_conditions(select, SIDE_BY_SIDE // 2)

    def _with_conditions(self, select: Select, most: int) -> Iterator[Select]:
        """The SELECT itself, and with up to `most` conditions on values."""
        own = [one for one in self._conditions if one.sheet is select.sheet]
        level = [(select, 0)]
        yield select
        for _ in range(most):
            longer = (
                (found, place + 1)
                for shorter, start in level
                for place in range(start, len(own))
                for found in _narrowed(shorter, own[place])
            )
            level = nlargest(SUBQUERIES, longer, key=lambda one: one[0].fit.score)
            yield from (found for found, _ in level)

    def _memberships(self, level: Sequence[Select]) -> Iterator[Condition]:
        subqueries = (
            _Subquery(select.fit | self._linked("show", field), select, field)
            for select in level
            for field in select.sheet.fields
            if field.links and select.can_show(field)
        )
        for fit, select, field in _best(subqueries, SUBQUERIES):
            member = np.zeros(len(self._tables.values), dtype=np.bool_)
            member[field.codes[select.rows]] = True
            has_null, member[NULL] = bool(member[NULL]), False
            inner = select.sql(field.sql)
            for other in field.links:
                mask, own = member[other.codes], fit | self._linked("where", other)
                within = own | self.operation("same") if other is field else own
                yield Condition(within, other.sheet, f"{other.sql} IN ({inner})", mask, select.used)
                # Without a key or a named value, NOT IN within a table only removes the rows that are in the way.
                linked = other.sheet is not select.sheet or (other is not field and other.identifies)
                if not has_null and (linked or (select.used and not select.extreme)):  # with a NULL it keeps no row
                    mask, own = ~mask & (other.codes != NULL), own | self.operation("not")
                    sql = f"{other.sql} NOT IN ({inner})"
                    if not mask.all():
                        yield Condition(own, other.sheet, sql, mask, select.used)

    def _comparisons(self, level: Sequence[Select]) -> Iterator[Condition]:
        named = (one for one in level if len(one.rows) == 1 and one.used and not one.extreme)
        subqueries = (
            _Subquery(select.fit | self.column("order", field), select, field)
            for select in named
            for field in _ordered(select.sheet)
        )
        for fit, select, field in _best(subqueries, SUBQUERIES // 3):
            assert field.order is not None
            for sign in "<>":
                mask = COMPARE[sign](field.order, field.order[select.rows[0]])
                sql = f"{field.sql} {sign} ({select.sql(field.sql)})"
                yield Condition(fit | self.operation(sign), field.sheet, sql, mask, select.used)

    def _neighbours(self, level: Sequence[Select]) -> Iterator[Condition]:
        for select in level:
            position = select.sheet.position
            if position is None or len(select.rows) != 1 or not select.equal or select.extreme:
                continue
            assert position.order is not None
            for name, sign, step in (("next row", "+", 1), ("previous row", "-", -1)):
                mask = position.order == position.order[select.rows[0]] + step
                sql = f"{position.sql} = ({select.sql(position.sql)}) {sign} 1"
                yield Condition(select.fit | self.relation(name), select.sheet, sql, mask, select.used)

    def _with_extremes(self, selects: Iterable[Select]) -> list[Select]:
        """The fit of an extreme is known before its rows, so only the rows of the best ones are computed."""
        kept = _best(selects, SELECTS)
        several = [one for one in kept if len(one.rows) > 1][:SUBQUERIES]
        ways = sorted((way for one in several for way in self._ways_to_rank(one)), key=lambda way: -way[0].score)
        extremes = (found for fit, rank in ways if not self._late() for found in rank(fit))
        return [*kept, *islice(extremes, SELECTS)]

    def _ways_to_rank(self, select: Select) -> Iterator[tuple[Fit, Callable[[Fit], Iterator[Select]]]]:
        for name in DIRECTIONS:
            fit = select.fit | (self.relation(name) if select.choice else self.operation(name))
            grouped = fit | self.operation("group")
            summed = grouped | self.operation("sum")
            for field in _ordered(select.sheet):
                yield fit | self.column("order", field), partial(self._extremes, select, field, name)
            yield grouped, partial(self._extreme_groups, select, None, name)
            for field in select.sheet.fields:
                if field.numeric and not field.identifies:
                    yield summed | self.column("order", field), partial(self._extreme_groups, select, field, name)

    def _extremes(self, select: Select, field: Field, name: str, fit: Fit) -> Iterator[Select]:
        assert field.order is not None
        values = field.order[select.rows]
        rows = select.rows[values == _EXTREME[name](values)]
        if 0 < len(rows) < len(select.rows):
            own = select._replace(fit=fit, rows=rows, extreme=True)
            yield self.without_null(own, field, name)._replace(tail=f" ORDER BY {field.sql}{DIRECTIONS[name]} LIMIT 1")
            if len(rows) > 1:
                equal = f"{field.sql} = ({select.sql(f'{name}({field.sql})')})"
                yield own._replace(conditions=(*select.conditions, equal))

    def _extreme_groups(self, select: Select, summed: Field | None, name: str, fit: Fit) -> Iterator[Select]:
        """The value of a column with the most or fewest rows, or with the highest or lowest sum."""
        for field in select.sheet.fields:
            if (field.numeric and not field.identifies) or field.unique or field in select.equal:
                continue
            groups = field.groups[select.rows]
            counts = np.bincount(groups)
            if not 1 < np.count_nonzero(counts) < len(select.rows):
                continue
            totals, own, sql = np.where(counts, counts, np.nan), select, "count(*)"
            if summed:
                assert summed.order is not None
                values = summed.order[select.rows]
                sums = np.bincount(groups, np.nan_to_num(values))
                totals = np.where(np.bincount(groups, ~np.isnan(values)), sums, np.nan)
                own, sql = self.without_null(select, summed, name), f"sum({summed.sql})"
            if len(rows := select.rows[(totals == _EXTREME[name](totals))[groups]]):
                tail = f" GROUP BY {field.sql} ORDER BY {sql}{DIRECTIONS[name]} LIMIT 1"
                yield own._replace(fit=fit, rows=rows, tail=tail, extreme=True, group=field)


def _ordered(sheet: Sheet) -> list[Field]:
    return [field for field in sheet.fields if field.order is not None]


def _narrowed(select: Select, condition: Condition) -> Iterator[Select]:
    """The SELECT with one more condition, unless that repeats a value or a column, or keeps no row. Only a condition on
    a named value may hold for the whole table.
    """
    if select.used & condition.used or condition.equal in select.equal:
        return
    rows = select.rows[condition.mask[select.rows]]
    is_idle = len(rows) == len(select.rows) and (condition.excludes or (not condition.used and condition.mask.all()))
    if len(rows) and not is_idle:
        yield Select(
            select.fit | condition.fit,
            select.sheet,
            rows,
            (*select.conditions, condition.sql),
            select.used | condition.used,
            equal=(*select.equal, condition.equal) if condition.equal else select.equal,
            choice=select.choice or condition.choice,
        )
