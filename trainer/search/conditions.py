"""The conditions of a WHERE that compare a column with a text, a number or a period that the question names."""

import operator
from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from querying.quoting import quote_text
from trainer.search.hinted import Hinted
from trainer.search.lexicon import IMPLIED, NAMED, OPERATIONS, UNNAMED, Fit, Part, Reading
from trainer.search.mentions import Mentions, Quantity, is_year
from trainer.search.periods import PERIODS, write_period
from trainer.search.tables import NULL, Field, Sheet, Tables

COMPARE = {
    "=": operator.eq,
    ">": operator.gt,
    "<": operator.lt,
    ">=": operator.ge,
    "<=": operator.le,
    "!=": operator.ne,
}
_UNSTATED = ("=", ">", "<", ">=", "<=")
_LABELS = frozenset(("name", "title"))
_FLAGS = frozenset(("is", "has", "flag"))
NEAR = 4
"""A column's name stands beside a value if it is within this many words before it, or half as many after it."""
_FAR = Part("far from its value", frozenset(), 0.5)

Mask = NDArray[np.bool_]


class Condition(NamedTuple):
    fit: Fit
    sheet: Sheet
    sql: str
    mask: Mask
    used: frozenset[int]
    """The words whose values it has, by their places."""
    equal: Field | None = None
    """The column that has one value in all rows that it keeps."""
    excludes: bool = False
    """It is `!=`, which holds for almost every row. So it must remove one that the other conditions keep."""
    choice: Field | None = None
    """The column that it allows two named values."""


def fit_column(reading: Reading, role: str, field: Field) -> Fit:
    """The fit of a column in a role. Of many columns of numbers, one often fits by chance. So such a column
    needs a word, and an id needs one to sort by.
    """
    return reading.of(_column_part(role, field))


def _column_part(role: str, field: Field) -> Part:
    if role == "order" and field is field.sheet.position:  # people see the order of the rows, and do not name it
        return Part(f"{role} {field.sql}", frozenset(), IMPLIED)
    is_measure = role in ("order", "compare") or (role == "show" and field.numeric and not field.identifies)
    if (is_measure and field.sheet.is_wide) or (role == "order" and field.identifies):
        stems = field.stems if role == "compare" else field.stems - field.sheet.stems or field.stems
        return Part(f"{role} {field.sql}", stems, needs_word=True)
    label = role == "show" and field.stems - field.sheet.stems <= _LABELS
    return Part(f"{role} {field.sql}", field.stems, IMPLIED if label else UNNAMED)


class Conditions:
    """All conditions for one question. Each keeps a row."""

    def __init__(self, tables: Tables, reading: Reading, mentions: Mentions, hinted: Sequence[Hinted]) -> None:
        self._tables, self._reading, self._mentions, self._hinted = tables, reading, mentions, hinted
        self._fields = [field for sheet in tables.sheets for field in sheet.fields]

    def __iter__(self) -> Iterator[Condition]:
        found = [*self._on_texts(), *self._on_hints(), *self._on_flags()]
        for quantity in self._mentions.quantities:
            found += [*self._on_number(quantity), *self._on_period(quantity), *self._on_month_and_year(quantity)]
        found = [condition for condition in found if condition.mask.any()]
        return iter((*found, *self._on_two_values(found)))

    def _on_two_values(self, conditions: Sequence[Condition]) -> Iterator[Condition]:
        """Two values of one column cannot both hold, so a question that names them means either."""
        equalities = [condition for condition in conditions if condition.equal and condition.used]
        for first, second in combinations(sorted(equalities, key=lambda condition: min(condition.used)), 2):
            field = first.equal
            if not field or field is not second.equal or first.used & second.used or (first.mask & second.mask).any():
                continue
            values = ", ".join(condition.sql.removeprefix(f"{field.sql} = ") for condition in (first, second))
            fit = first.fit | self._reading.of_value(second.used)
            sql = f"{field.sql} IN ({values})"
            yield Condition(fit, field.sheet, sql, first.mask | second.mask, first.used | second.used, choice=field)

    def _where_named(self, field: Field, places: range) -> Fit:
        """Many columns can hold a number. It most likely belongs to one whose name stands beside it."""
        near = self._reading.stems[max(0, places.start - NEAR) : places.stop + NEAR // 2]
        is_small = field.numeric and len("".join(self._mentions.words[places.start : places.stop])) <= 2
        fit = fit_column(self._reading, "compare" if is_small else "where", field) | self._reading.of_value(places)
        is_near = 2 * len(field.stems.intersection(near)) >= len(field.stems)
        return fit if is_near else fit | self._reading.of(_FAR)

    def _on_texts(self) -> Iterator[Condition]:
        for places, field, code in self._mentions.texts:
            fit, used = fit_column(self._reading, "where", field) | self._reading.of_value(places), frozenset(places)
            text, equal = self._tables.dialect.quote_text(str(self._tables.values[code])), field.codes == code
            yield Condition(fit, field.sheet, f"{field.sql} = {text}", equal, used, field)
            if self._tables.names.issuperset(self._mentions.words[at] for at in places):
                if not self._mentions.is_marked(places[0]):  # it may be no value at all
                    continue
            others = ~equal & (field.codes != NULL)
            fit |= self._reading.of(OPERATIONS["not"])
            yield Condition(fit, field.sheet, f"{field.sql} != {text}", others, used, excludes=True)

    def _on_hints(self) -> Iterator[Condition]:
        for places, field, test, mask, is_equality in self._hinted:
            fit, used = fit_column(self._reading, "where", field) | self._reading.of_value(places), frozenset(places)
            yield Condition(fit, field.sheet, f"{field.sql} {test}", mask, used, field if is_equality else None)
            others = ~mask & (field.codes != NULL)
            fit |= self._reading.of(OPERATIONS["not"])
            sql = f"{field.sql} {'!' if is_equality else 'NOT '}{test}"
            yield Condition(fit, field.sheet, sql, others, used, excludes=True)

    def _on_flags(self) -> Iterator[Condition]:
        """A yes/no column is asked for by its name alone: "the active customers"."""
        for field in (one for one in self._fields if one.truths):
            name = field.stems - _FLAGS - field.sheet.stems
            if name and name <= set(self._reading.stems):
                fit, (no, yes) = fit_column(self._reading, "where", field), field.truths
                for value, text, own in ((1, yes, fit), (0, no, fit | self._reading.of(OPERATIONS["not"]))):
                    mask = self._tables.numbers[field.codes] == value
                    yield Condition(own, field.sheet, f"{field.sql} = {text}", mask, frozenset(), field)

    def _fields_for(self, quantity: Quantity) -> list[Field]:
        """All columns, unless one is written before the value, as in `weight > 5`."""
        return [field for field in self._fields if field.key == quantity.column] or self._fields

    def _signs(self, quantity: Quantity, fit: Fit) -> Iterator[tuple[str, Fit]]:
        """The sign that the question states, or else each one with the fit of the words that call for it."""
        for sign in (quantity.sign,) if quantity.sign else _UNSTATED:
            if sign == "=":
                yield sign, fit
            else:
                part = OPERATIONS["not" if sign == "!=" else sign]
                stated = part._replace(name=f"stated {sign}", prior=NAMED)
                yield sign, fit | self._reading.of(stated if quantity.sign else part)

    def _on_number(self, quantity: Quantity) -> Iterator[Condition]:
        if quantity.kind not in ("number", "year", "month of year"):
            return
        number = quantity.value.lstrip("0") if quantity.kind == "month of year" else quantity.value
        for field in self._fields_for(quantity):
            if field.order is None or not field.numeric or not _can_hold(field, quantity.kind):
                continue
            is_named = quantity.kind == "year" or not field.stems.isdisjoint(self._reading.stems)
            is_named |= field.key == quantity.column
            for sign, fit in self._signs(quantity, self._where_named(field, quantity.places)):
                if field.identifies and sign not in ("=", "!=") and "id" not in self._reading.stems:
                    continue
                mask = COMPARE[sign](field.order, float(number)) & (field.codes != NULL)
                # Almost any column can take up a number in a comparison that holds for all its rows.
                if (is_named and (quantity.sign or sign == "=")) or not mask[field.codes != NULL].all():
                    sql, equal = f"{field.sql} {sign} {number}", field if sign == "=" else None
                    yield Condition(fit, field.sheet, sql, mask, frozenset(quantity.places), equal)

    def _on_period(self, quantity: Quantity) -> Iterator[Condition]:
        kind = "year" if quantity.kind == "number" and is_year(quantity.value) else quantity.kind
        if kind not in PERIODS:
            return
        for field in self._fields_for(quantity):
            if field.dates is not None:
                left = write_period(field.sql, field.dates, kind, self._tables.dialect)
                values = field.dates.periods(kind)
                for sign, fit in self._signs(quantity, self._where_named(field, quantity.places)):
                    mask = COMPARE[sign](values, quantity.value)[field.dates.places] & (field.codes != NULL)
                    sql = f"{left} {sign} {quote_text(quantity.value)}"
                    yield Condition(fit, field.sheet, sql, mask, frozenset(quantity.places))

    def _on_month_and_year(self, quantity: Quantity) -> Iterator[Condition]:
        """A month in a table that has a column of years and one of months."""
        if quantity.kind != "month" or quantity.sign not in ("", "="):
            return
        year, month = quantity.value.split("-")
        years = list(self._on_number(quantity._replace(kind="year", value=year, sign="=")))
        for one in self._on_number(quantity._replace(kind="month of year", value=month, sign="=")):
            for other in (other for other in years if other.sheet is one.sheet):
                sql, mask = f"{other.sql} AND {one.sql}", one.mask & other.mask
                yield Condition(one.fit | other.fit, one.sheet, sql, mask, one.used)


def _can_hold(field: Field, kind: str) -> bool:
    """Whether a column of numbers may be one of years, or one of months."""
    assert field.order is not None
    if kind == "year":
        return "year" in field.stems or bool(1000 <= np.nanmin(field.order) <= np.nanmax(field.order) < 2200)
    return kind == "number" or "month" in field.stems
