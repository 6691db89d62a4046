"""The rows that a question may be about: a beam search over FROM, WHERE and ORDER BY, from the inside out.

    SELECT ... FROM t WHERE <a few conditions on named values> [AND <a subquery>] [<the highest or lowest>]

A subquery is such a SELECT itself: `c [NOT] IN (...)` along a link of two columns, or `c > (...)` on the same column.
In a table with positions, `row_id = (...) + 1` is the next row.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import reduce
from heapq import nlargest
from itertools import islice
from operator import attrgetter, or_
from typing import NamedTuple

import numpy as np

from trainer.search.conditions import COMPARE, Condition, Conditions, Mask, fit_column
from trainer.search.hinted import Hinted
from trainer.search.lexicon import IMPLIED, OPERATIONS, RELATIONS, Fit, Part, Reading
from trainer.search.mentions import Mentions
from trainer.search.ranking import Ranking
from trainer.search.tables import NULL, Field, Rows, Sheet, Tables
from trainer.search.unions import Additions, sort_unions

NESTING = 2
"""Most subqueries within each other."""
CONDITIONS, SELECTS, SUBQUERIES = 24, 80, 30
"""Widths of the beam: conditions on values, SELECTs of one level, and those that the next level builds on."""
SIDE_BY_SIDE = 4
"""Most conditions on values in one WHERE."""
DIRECTIONS = {"max": " DESC", "min": ""}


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
        if self.group not in (None, field):
            return False
        codes = field.codes[self.rows]
        return len(codes) == 1 or not np.count_nonzero(codes != codes[0])


class Goal(NamedTuple):
    """What a SELECT needs to give the answer. Most lack it, and that is quicker to see than their result."""

    has_values: Callable[[frozenset[int]], bool]
    """Whether its `used` words are enough."""
    rows: Mapping[Sheet, Mask]
    """The rows that may show the answer. An extreme computes nothing, so it must keep only such rows."""


class _Subquery(NamedTuple):
    fit: Fit
    select: Select
    field: Field


class _Way(NamedTuple):
    """A way to keep only the highest or lowest: the rows by `field`, or groups by its sum or else by their size."""

    fits: tuple[Fit, ...]
    direction: str
    field: Field | None
    of_groups: bool


class _Extreme(NamedTuple):
    """The `rows` that a way leaves of a SELECT."""

    select: Select
    way: _Way
    rows: Rows
    group: Field | None = None
    keeps_ties: bool = False


def _best[T: (Select, Condition, _Subquery)](found: Iterable[T], width: int) -> list[T]:
    return nlargest(width, found, key=attrgetter("fit.score"))


class Selects:
    """The search for one question."""

    def __init__(
        self, tables: Tables, reading: Reading, mentions: Mentions, hinted: Sequence[Hinted], late: Callable[[], bool]
    ) -> None:
        self._tables, self._reading, self._late = tables, reading, late
        self._columns: dict[tuple[str, Field], Fit] = {}
        self._ways: dict[tuple[Sheet, bool], tuple[list[_Way], Additions]] = {}
        self._rankings: dict[tuple[Sheet, bytes], Ranking] = {}
        self.numbers = [one for one in mentions.quantities if one.kind == "number"]
        by_value: dict[frozenset[int], list[Condition]] = {}
        for one in Conditions(tables, reading, mentions, hinted):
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

    def find(self, goal: Goal) -> Iterator[Select]:
        """The SELECTs of the beam that may reach the goal."""

        def may_show(select: Select, row: int) -> bool:
            return bool(goal.rows[select.sheet][row]) and goal.has_values(select.used)

        # Within one table a second level is almost never meant, and finds many answers by chance.
        deepest = min(NESTING, len(self._tables.sheets))
        level: list[Select] = []
        for depth in range(deepest + 1):
            if depth and self._late():
                return
            kept = _best(self._around(level) if depth else self._plain(), SELECTS)
            yield from (one for one in kept if goal.has_values(one.used))
            several = [one for one in kept if len(one.rows) > 1][:SUBQUERIES]
            extremes = islice(self._find_extremes(several), SELECTS)
            if depth < deepest:
                built = [self._build(one) for one in extremes]
                yield from (one for one in built if may_show(one, one.rows[0]))
                level = [*kept, *built]
            elif any(goal.has_values(one.used) and goal.rows[one.sheet][one.rows].any() for one in several):
                yield from (self._build(one) for one in extremes if may_show(one.select, one.rows[0]))

    def _whole(self, sheet: Sheet) -> Select:
        return Select(self._reading.of(Part(f"from {sheet.sql}", sheet.stems, IMPLIED)), sheet, sheet.rows)

    def _plain(self) -> Iterator[Select]:
        for sheet in self._tables.sheets:
            yield from self._with_conditions(self._whole(sheet), SIDE_BY_SIDE)

    def _around(self, level: Sequence[Select]) -> Iterator[Select]:
        """The SELECTs that have one of `level` as a subquery."""
        conditions = (*self._memberships(level), *self._comparisons(level), *self._neighbours(level))
        wholes = {sheet: self._whole(sheet) for sheet in self._tables.sheets}
        for condition in _best(conditions, SELECTS):
            if select := _narrowed(wholes[condition.sheet], condition):
                yield from self._with_conditions(select, SIDE_BY_SIDE // 2)

    def _with_conditions(self, select: Select, most: int) -> Iterator[Select]:
        """The SELECT itself, and with up to `most` conditions on values."""
        yield select
        own = [one for one in self._conditions if one.sheet is select.sheet and select.used.isdisjoint(one.used)]
        level = [(select, 0)]
        for _ in range(most):
            if not own or not level:
                return
            longer = (
                (found, place + 1)
                for shorter, start in level
                for place in range(start, len(own))
                if (found := _narrowed(shorter, own[place]))
            )
            level = nlargest(SUBQUERIES, longer, key=lambda one: one[0].fit.score)
            yield from (found for found, _ in level)

    def _find_members(self, level: Sequence[Select]) -> Iterator[_Subquery]:
        """The SELECTs with each column that IN can compare, the best first."""
        sheets = dict.fromkeys(select.sheet for select in level)
        linking = {sheet: [field for field in sheet.fields if field.links] for sheet in sheets}
        shown = {field: self._linked("show", field) for fields in linking.values() for field in fields}
        words = len(self._reading.stems)
        additions = {sheet: Additions([[shown[one]] for one in fields], words) for sheet, fields in linking.items()}
        for place, number in sort_unions([one.fit for one in level], [additions[one.sheet] for one in level]):
            select = level[place]
            field = linking[select.sheet][number]
            if select.can_show(field):
                yield _Subquery(select.fit | shown[field], select, field)

    def _memberships(self, level: Sequence[Select]) -> Iterator[Condition]:
        for fit, select, field in islice(self._find_members(level), SUBQUERIES):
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

    def _find_extremes(self, selects: Sequence[Select]) -> Iterator[_Extreme]:
        """The best first. The fit of an extreme is known before its rows, so only those of the best are computed."""
        rankings = [self._rank_rows(select) for select in selects]
        ways = [self._find_ways(select) for select in selects]
        for place, number in sort_unions([one.fit for one in selects], [additions for _, additions in ways]):
            if self._late():
                return
            way = ways[place][0][number]
            find = _find_extreme_groups if way.of_groups else _find_extreme_rows
            yield from find(selects[place], rankings[place], way)

    def _rank_rows(self, select: Select) -> Ranking:
        key = select.sheet, select.rows.tobytes()  # many SELECTs keep the same rows
        if key not in self._rankings:
            self._rankings[key] = Ranking(select.sheet, select.rows)
        return self._rankings[key]

    def _find_ways(self, select: Select) -> tuple[list[_Way], Additions]:
        key = select.sheet, select.choice is not None
        if key not in self._ways:
            ways = list(self._list_ways(*key))
            self._ways[key] = ways, Additions([way.fits for way in ways], len(self._reading.stems))
        return self._ways[key]

    def _list_ways(self, sheet: Sheet, has_choice: bool) -> Iterator[_Way]:
        for name in DIRECTIONS:
            fit = self.relation(name) if has_choice else self.operation(name)
            for field in _ordered(sheet):
                yield _Way((fit, self.column("order", field)), name, field, of_groups=False)
            grouped = (fit, self.operation("group"))
            yield _Way(grouped, name, None, of_groups=True)
            for field in sheet.fields:
                if field.numeric and not field.identifies:
                    summed = (*grouped, self.operation("sum"), self.column("order", field))
                    yield _Way(summed, name, field, of_groups=True)

    def _build(self, extreme: _Extreme) -> Select:
        select, (fits, name, field, _), rows, group, keeps_ties = extreme
        conditions, tail = select.conditions, ""
        if keeps_ties:
            assert field is not None
            conditions += (f"{field.sql} = ({select.sql(f'{name}({field.sql})')})",)
        else:
            ranked = "count(*)" if field is None else f"sum({field.sql})" if group else field.sql
            grouped = f" GROUP BY {group.sql}" if group else ""
            tail = f"{grouped} ORDER BY {ranked}{DIRECTIONS[name]} LIMIT 1"
            if field:
                conditions = self.without_null(select, field, name).conditions
        fit = reduce(or_, fits, select.fit)
        return Select(fit, select.sheet, rows, conditions, select.used, tail, True, group, select.equal, select.choice)


def _find_extreme_rows(select: Select, ranking: Ranking, way: _Way) -> Iterator[_Extreme]:
    assert way.field is not None
    rows = ranking.find_rows(way.field, way.direction)
    if 0 < len(rows) < len(select.rows):
        yield _Extreme(select, way, rows)
        if len(rows) > 1:
            yield _Extreme(select, way, rows, keeps_ties=True)


def _find_extreme_groups(select: Select, ranking: Ranking, way: _Way) -> Iterator[_Extreme]:
    """The value of a column with the most or fewest rows, or with the highest or lowest sum."""
    for field in ranking.grouping:
        if field not in select.equal and len(rows := ranking.find_group_rows(field, way.field, way.direction)):
            yield _Extreme(select, way, rows, field)


def _ordered(sheet: Sheet) -> list[Field]:
    return [field for field in sheet.fields if field.order is not None]


def _narrowed(select: Select, condition: Condition) -> Select | None:
    """The SELECT with one more condition, unless that repeats a value or a column, or keeps no row. Only a condition on
    a named value may hold for the whole table.
    """
    if select.used & condition.used or condition.equal in select.equal:
        return None
    rows = select.rows[condition.mask[select.rows]]
    is_idle = len(rows) == len(select.rows) and (condition.excludes or (not condition.used and condition.mask.all()))
    if not len(rows) or is_idle:
        return None
    return Select(
        select.fit | condition.fit,
        select.sheet,
        rows,
        (*select.conditions, condition.sql),
        select.used | condition.used,
        equal=(*select.equal, condition.equal) if condition.equal else select.equal,
        choice=select.choice or condition.choice,
    )
