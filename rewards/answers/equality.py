"""Decides whether a result is a known answer, as a person would compare them. Rewards and benchmarks use this one rule.

* Numbers compare by value, to the digits that the answer gives: 3.14 accepts 3.14159, and 34 accepts 34.4. A text that
  is a number in English notation ("1,234", "$5", "57%") is that number, on both sides. True is 1 and false is 0.
* Texts compare without regard to case and to the kind and amount of white space. Dates are ISO 8601 texts.
* NULL equals only null.
* The order of rows counts only where it is asked for. Columns are in the answer's order, and there is no further one.
* An answer that names each row once accepts a result that repeats rows. An answer with repeats needs the same counts.
* A list of values is one column, or one row.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple
from unicodedata import normalize

from rewards.carriers import KnownAnswer, Value
from rewards.sql.matching import PAIRS

SUM_NOISE = Decimal("1e-12")
"""Relative difference that never counts for a number with decimals: a sum's last bits depend on the order of rows."""
_HALF = Decimal("0.5")
_NUMBER = re.compile(
    r"([-+]?)([$€£¥]?)((?:[1-9][0-9]{0,2}(?:,[0-9]{3}){1,12}|[0-9]{1,40})(?:\.[0-9]{1,40})?|\.[0-9]{1,40})( ?%)?"
)
_MOMENT = re.compile(r"([0-9]{4}-[0-9]{2}-[0-9]{2})[t ]([0-9]{2}:.*)")
_TRUTH = {"true": Decimal(1), "false": Decimal(0)}


class Number(NamedTuple):
    """A number with its last digit. Two are equal whatever their digits are."""

    value: Decimal
    unit: str = ""
    """The currency or percent sign of a text."""


Plain = Number | str | None
Row = tuple[Plain, ...]


def is_answer(answer: KnownAnswer, rows: Sequence[Sequence[Value]], *, ordered: bool) -> bool:
    """Whether the rows of a result are the answer.

    >>> answer = KnownAnswer(rows=(("Texas", "1,234.5"),))
    >>> is_answer(answer, [("texas", 1234.54)], ordered=False), is_answer(answer, [("texas", 1234.6)], ordered=False)
    (True, False)
    """
    if not answer.rows or not rows:
        return not answer.rows and not rows
    width = len(rows[0])
    side_by_side = answer.flat and width == len(answer.rows) > 1
    if width != len(answer.rows[0]) and not side_by_side:
        return False
    wanted, found = plain_rows(answer.rows), plain_rows(rows)
    if side_by_side:
        if len(set(found)) > 1:
            return False
        found = [(cell,) for cell in found[0]]
    elif len(set(wanted)) == len(wanted):
        found = list(dict.fromkeys(found))
    if len(found) != len(wanted):
        return False
    return all(map(_row_accepts, wanted, found)) if ordered else _can_pair(wanted, found)


def plain_rows(rows: Sequence[Sequence[Value]]) -> list[Row]:
    """The rows as they are compared."""
    return [tuple(map(plain_cell, row)) for row in rows]


def plain_cell(cell: Value) -> Plain:
    """A cell as it is compared.

    >>> plain_cell(" New  York"), plain_cell("1,200") == plain_cell(1200.0)
    ('new york', True)
    """
    if cell is None:
        return None
    if isinstance(cell, int | float | Decimal):
        value = Decimal(repr(cell)) if isinstance(cell, float) else Decimal(cell)
        return Number(value) if value.is_finite() else str(float(value))
    written = cell.hex() if isinstance(cell, bytes) else str(cell)
    text = " ".join(normalize("NFC", written).casefold().replace("\u2212", "-").split())
    if number := _NUMBER.fullmatch(text):
        sign, currency, digits, percent = number.groups("")
        return Number(Decimal(sign + digits.replace(",", "")), currency + percent.strip())
    if moment := _MOMENT.fullmatch(text):
        return moment[1] if moment[2] == "00:00:00" else f"{moment[1]} {moment[2]}"
    return Number(_TRUTH[text]) if text in _TRUTH else text


def _row_accepts(wanted: Row, found: Row) -> bool:
    return all(map(_cell_accepts, wanted, found))


def _cell_accepts(wanted: Plain, found: Plain) -> bool:
    if not isinstance(wanted, Number) or not isinstance(found, Number):
        return wanted == found
    if wanted.unit and found.unit and wanted.unit != found.unit:
        return False
    last_digit = int(wanted.value.as_tuple().exponent)
    slack = max(_HALF.scaleb(last_digit), SUM_NOISE * abs(wanted.value)) if last_digit < 0 else _HALF
    return abs(wanted.value - found.value) <= slack


def _can_pair(wanted: Sequence[Row], found: Sequence[Row]) -> bool:
    """Whether each of equally many rows has a partner of its own."""
    if Counter(wanted) == Counter(found):
        return True
    left, right = _by_texts(wanted), _by_texts(found)
    return all(
        len(rows) == len(right.get(key, ())) and _can_pair_numbers(rows, right[key]) for key, rows in left.items()
    )


def _by_texts(rows: Sequence[Row]) -> dict[tuple[object, ...], list[Row]]:
    """The rows that differ only in their numbers, sorted."""
    classes: dict[tuple[object, ...], list[Row]] = defaultdict(list)
    for row in rows:
        classes[tuple(Number if isinstance(cell, Number) else cell for cell in row)].append(row)
    return {key: sorted(own) for key, own in classes.items()}


def _can_pair_numbers(wanted: Sequence[Row], found: Sequence[Row]) -> bool:
    """Rounding can change the order of rows, so where the sorted ones differ, a maximum matching decides. Above PAIRS
    pairs the rows count as different.
    """
    if all(map(_row_accepts, wanted, found)):
        return True
    if len(wanted) * len(found) > PAIRS:
        return False
    partners = []
    for row in wanted:
        partners.append([_row_accepts(row, other) for other in found])
        if not any(partners[-1]):
            return False
    # Most results never come here, and scipy takes longer to import than they take to compare.
    from scipy.sparse import csr_array
    from scipy.sparse.csgraph import maximum_bipartite_matching

    return bool((maximum_bipartite_matching(csr_array(partners), perm_type="column") >= 0).all())
