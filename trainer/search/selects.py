"""The rows that a question may be about: a beam search over FROM, WHERE and ORDER BY, from the inside out.

    SELECT ... FROM t WHERE <at most two conditions on named values> [AND <a subquery>] [<the highest or lowest>]

A subquery is such a SELECT itself: `c [NOT] IN (...)` along a link of two columns, or `c > (...)` on the same column.
"""

import operator
from collections.abc import Iterable, Iterator, Sequence
from heapq import nlargest
from itertools import combinations
from typing import NamedTuple, TypeVar

import numpy as np
from numpy.typing import NDArray

from rewards.sql.repair.text import quote_text
from trainer.search.lexicon import IMPLIED, OPERATIONS, UNNAMED, Fit, Part, Reading
from trainer.search.mentions import NamedNumber, StoredText
from trainer.search.tables import NULL, Field, Rows, Sheet, Tables

NESTING = 2
"""Most subqueries within each other."""
CONDITIONS, SELECTS, SUBQUERIES = 24, 80, 30
"""Widths of the beam: conditions on values, SELECTs of one level, and those that the next level builds on."""
_COMPARE = {"=": operator.eq, ">": operator.gt, "<": operator.lt, ">=": operator.ge, "<=": operator.le}
DIRECTIONS = {"max": " DESC", "min": ""}
_LABELS = frozenset(("name", "title"))

Mask = NDArray[np.bool_]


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

    def sql(self, shown: str) -> str:
        where = f" WHERE {' AND '.join(self.conditions)}" if self.conditions else ""
        return f"SELECT {shown} FROM {self.sheet.sql}{where}{self.tail}"

    def can_show(self, field: Field) -> bool:
        """Whether a column has the same value whichever row comes first."""
        if not self.tail:
            return True
        return self.group in (None, field) and (len(self.rows) == 1 or len(set(field.codes[self.rows].tolist())) == 1)


class _Condition(NamedTuple):
    fit: Fit
    sheet: Sheet
    sql: str
    mask: Mask
    used: frozenset[int]
    text_of: Field | None = None
    excludes: bool = False
    """It is `!=`, which holds for almost every row. So it must remove one that the other conditions keep."""


class _Subquery(NamedTuple):
    fit: Fit
    select: Select
    field: Field


T = TypeVar("T", Select, _Condition, _Subquery)


def _best(found: Iterable[T], width: int) -> list[T]:
    return nlargest(width, found, key=lambda one: one.fit.score)


class Selects:
    """The search for one question."""

    def __init__(
        self, tables: Tables, reading: Reading, texts: Sequence[StoredText], numbers: Sequence[NamedNumber]
    ) -> None:
        self._tables, self._reading = tables, reading
        self.numbers = numbers
        self._conditions = _best((*self._on_texts(texts), *self._on_numbers()), CONDITIONS)

    def column(self, role: str, field: Field) -> Fit:
        """The fit of a column in a role."""
        label = role == "show" and field.stems - field.sheet.stems <= _LABELS
        return self._reading.of(Part(f"{role} {field.sql}", field.stems, IMPLIED if label else UNNAMED))

    def _linked(self, role: str, field: Field) -> Fit:
        """The fit of a column that links a subquery. Nobody names the ids by which tables are joined."""
        if field.identifies:
            return self._reading.of(Part(f"link {field.sql}", frozenset(), IMPLIED))
        return self.column(role, field)

    def operation(self, name: str) -> Fit:
        return self._reading.of(OPERATIONS[name])

    def value(self, places: range) -> Fit:
        return self._reading.of_value(places)

    def __iter__(self) -> Iterator[Select]:
        level = self._with_extremes(self._plain())
        yield from level
        # Within one table a second level is almost never meant, and finds many answers by chance.
        for _ in range(min(NESTING, len(self._tables.sheets))):
            level = self._with_extremes(self._around(level))
            yield from level

    def _on_texts(self, texts: Sequence[StoredText]) -> Iterator[_Condition]:
        for places, field, code in texts:
            fit, used = self.column("where", field) | self.value(places), frozenset(places)
            text, equal = quote_text(str(self._tables.values[code])), field.codes == code
            yield _Condition(fit, field.sheet, f"{field.sql} = {text}", equal, used, field)
            others = ~equal & (field.codes != NULL)
            fit |= self.operation("not")
            yield _Condition(fit, field.sheet, f"{field.sql} != {text}", others, used, field, excludes=True)

    def _on_numbers(self) -> Iterator[_Condition]:
        fields = [field for sheet in self._tables.sheets for field in sheet.fields if field.numeric]
        for places, number in self.numbers:
            for field in fields:
                assert field.order is not None
                fit = self.column("where", field) | self.value(places)
                for sign, compare in _COMPARE.items():
                    if (mask := compare(field.order, float(number))).any():
                        own = fit if sign == "=" else fit | self.operation(sign)
                        yield _Condition(own, field.sheet, f"{field.sql} {sign} {number}", mask, frozenset(places))

    def _whole(self, sheet: Sheet) -> Select:
        return Select(self._reading.of(Part(f"from {sheet.sql}", sheet.stems, IMPLIED)), sheet, sheet.rows)

    def _plain(self) -> Iterator[Select]:
        for sheet in self._tables.sheets:
            whole, own = self._whole(sheet), [one for one in self._conditions if one.sheet is sheet]
            yield whole
            for one in own:
                yield from _narrowed(whole, one)
            for one, other in combinations(own, 2):
                # With one text in a column, that it is not another says nothing.
                if not (one.text_of and one.text_of is other.text_of):
                    earlier, later = (other, one) if one.excludes else (one, other)
                    for first in _narrowed(whole, earlier):
                        yield from _narrowed(first, later)

    def _around(self, level: Sequence[Select]) -> Iterator[Select]:
        """The SELECTs that have one of `level` as a subquery."""
        for condition in _best((*self._memberships(level), *self._comparisons(level)), SELECTS):
            for select in _narrowed(self._whole(condition.sheet), condition):
                yield select
                for one in self._conditions:
                    if one.sheet is select.sheet:
                        yield from _narrowed(select, one)

    def _memberships(self, level: Sequence[Select]) -> Iterator[_Condition]:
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
                yield _Condition(within, other.sheet, f"{other.sql} IN ({inner})", mask, select.used)
                # Without a key or a named value, NOT IN within a table only removes the rows that are in the way.
                linked = other.sheet is not select.sheet or (other is not field and other.identifies)
                if not has_null and (linked or (select.used and not select.extreme)):  # with a NULL it keeps no row
                    mask, own = ~mask & (other.codes != NULL), own | self.operation("not")
                    yield _Condition(own, other.sheet, f"{other.sql} NOT IN ({inner})", mask, select.used)

    def _comparisons(self, level: Sequence[Select]) -> Iterator[_Condition]:
        named = (one for one in level if len(one.rows) == 1 and one.used and not one.extreme)
        subqueries = (
            _Subquery(select.fit | self.column("order", field), select, field)
            for select in named
            for field in _ordered(select.sheet)
        )
        for fit, select, field in _best(subqueries, SUBQUERIES // 3):
            assert field.order is not None
            for sign in "<>":
                mask = _COMPARE[sign](field.order, field.order[select.rows[0]])
                sql = f"{field.sql} {sign} ({select.sql(field.sql)})"
                yield _Condition(fit | self.operation(sign), field.sheet, sql, mask, select.used)

    def _with_extremes(self, selects: Iterable[Select]) -> list[Select]:
        kept = _best(selects, SELECTS)
        several = [one for one in kept if len(one.rows) > 1][:SUBQUERIES]
        extremes = (found for one in several for found in (*self._extremes(one), *self._extreme_groups(one)))
        return [*kept, *_best(extremes, SELECTS)]

    def _extremes(self, select: Select) -> Iterator[Select]:
        for field in _ordered(select.sheet):
            assert field.order is not None
            values, fit = field.order[select.rows], select.fit | self.column("order", field)
            for name, found in (("max", np.fmax.reduce(values)), ("min", np.fmin.reduce(values))):
                rows = select.rows[values == found]
                if not 0 < len(rows) < len(select.rows):
                    continue
                own = select._replace(fit=fit | self.operation(name), rows=rows, extreme=True)
                yield own._replace(tail=f" ORDER BY {field.sql}{DIRECTIONS[name]} LIMIT 1")
                if len(rows) > 1:
                    equal = f"{field.sql} = ({select.sql(f'{name}({field.sql})')})"
                    yield own._replace(conditions=(*select.conditions, equal))

    def _extreme_groups(self, select: Select) -> Iterator[Select]:
        """The value of a column with the most or fewest rows, or with the highest or lowest sum."""
        fit = select.fit | self.operation("group")
        measures = [field for field in select.sheet.fields if field.numeric and not field.identifies]
        for field in select.sheet.fields:
            if field.numeric and not field.identifies:
                continue
            codes, groups, counts = np.unique(field.codes[select.rows], return_inverse=True, return_counts=True)
            if not 1 < len(codes) < len(select.rows):
                continue
            totals: list[tuple[Fit, str, NDArray[np.float64]]] = [(fit, "count(*)", counts.astype(np.float64))]
            for measure in measures:
                assert measure.order is not None
                sums = np.bincount(groups, np.nan_to_num(measure.order[select.rows])).astype(np.float64)
                totals.append(
                    (fit | self.operation("sum") | self.column("order", measure), f"sum({measure.sql})", sums)
                )
            for own, sql, values in totals:
                for name, found in (("max", values.max()), ("min", values.min())):
                    tail = f" GROUP BY {field.sql} ORDER BY {sql}{DIRECTIONS[name]} LIMIT 1"
                    rows = select.rows[(values == found)[groups]]
                    yield select._replace(
                        fit=own | self.operation(name), rows=rows, tail=tail, extreme=True, group=field
                    )


def _ordered(sheet: Sheet) -> list[Field]:
    return [field for field in sheet.fields if field.order is not None]


def _narrowed(select: Select, condition: _Condition) -> Iterator[Select]:
    """The SELECT with one more condition, unless that repeats a value, keeps no row, or holds for the whole table."""
    if select.used & condition.used:
        return
    rows = select.rows[condition.mask[select.rows]]
    if len(rows) and not condition.mask.all() and not (condition.excludes and len(rows) == len(select.rows)):
        conditions = (*select.conditions, condition.sql)
        yield Select(select.fit | condition.fit, select.sheet, rows, conditions, select.used | condition.used)
