"""Decides whether a result is a known answer, as a person would compare them. Rewards and benchmarks use this one rule.

* Numbers compare by value, to the digits that the answer gives: 3.14 accepts 3.14159, and "1.2M" accepts 1,234,567. A
  text that is a number is that number, on both sides (cells.py). But a stored code or version is not rounded, and its
  zeros count. Yes is exactly 1, and no exactly 0.
* "57%" is 57 or 0.57. Results of at most 1 are fractions, unless their query multiplies by 100.
* Texts compare without regard to case, white space and typography. Dates and times compare by what they mean.
* NULL equals only null.
* The order of rows counts only where it is asked for. Columns are in the answer's order, and there is no further one.
* An answer that names each row once accepts a result that repeats rows. An answer with repeats needs the same counts.
* A list of values is one column, or one row. It may be written as one text (lists.py).

WikiTableQuestions has a rule of its own (wtq.py).
"""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from decimal import Decimal

from rewards.answers.amounts import PERCENT
from rewards.answers.cells import TRUTH
from rewards.answers.cells import Number as Number
from rewards.answers.cells import Plain as Plain
from rewards.answers.cells import plain_cell as plain_cell
from rewards.answers.lists import find_readings
from rewards.answers.moments import read_moment
from rewards.answers.wtq import WtqAnswer
from rewards.carriers import KnownAnswer, Value
from rewards.sql.matching import PAIRS

SUM_NOISE = Decimal("1e-12")
"""Relative difference that never counts for a number with decimals: a sum's last bits depend on the order of rows."""
_HALF = Decimal("0.5")
_TIMES_100 = re.compile(r"\*[\s(]*100(?:\.0*)?(?![\w.])|(?<![\w.])100(?:\.0*)?[\s)]*\*")
_LETTERS: dict[Plain, Plain] = {letter: plain_cell(letter in "yt") for letter in "ytnf"}
"""How databases store yes and no. In an answer, F is more likely a sex or a grade."""

Row = tuple[Plain, ...]


def is_answer(answer: KnownAnswer, rows: Sequence[Sequence[Value]], *, ordered: bool, sql: str = "") -> bool:
    """Whether the rows of a result are the answer. Its query `sql` shows whether 0.4 is 0.4 % or 40 %.

    >>> answer = KnownAnswer(rows=(("Texas", "1,234.5"),))
    >>> is_answer(answer, [("texas", 1234.54)], ordered=False), is_answer(answer, [("texas", 1234.6)], ordered=False)
    (True, False)
    """
    if isinstance(answer, WtqAnswer):
        return answer.accepts(rows)
    percents = _TIMES_100.search(sql) is not None
    return any(_matches(one, rows, ordered=ordered, percents=percents) for one in find_readings(answer))


def agrees_with_gold(answer: KnownAnswer, rows: Sequence[Sequence[Value]], *, ordered: bool) -> bool:
    """Whether the result of a gold query can be the answer beside it. The query says what the answer leaves open: the
    scale of a percentage, and whether a text of digits is a number.
    """
    return is_answer(answer, rows, ordered=ordered) or any(
        _matches(one, rows, ordered=ordered, percents=True, codes=False) for one in find_readings(answer)
    )


def plain_rows(rows: Sequence[Sequence[Value]]) -> list[Row]:
    """The rows as they are compared."""
    return [tuple(map(plain_cell, row)) for row in rows]


def _matches(
    answer: KnownAnswer, rows: Sequence[Sequence[Value]], *, ordered: bool, percents: bool, codes: bool = True
) -> bool:
    if not answer.rows or not rows:
        return not answer.rows and not rows
    width = len(rows[0])
    side_by_side = answer.flat and width == len(answer.rows) > 1
    if width != len(answer.rows[0]) and not side_by_side:
        return False
    wanted, found = plain_rows(answer.rows), plain_rows(rows)
    if not codes:
        wanted, found = ([tuple(map(_without_code, row)) for row in own] for own in (wanted, found))
    if side_by_side:
        if len(set(found)) > 1:
            return False
        found = [(cell,) for cell in found[0]]
    elif len(set(wanted)) == len(wanted):
        found = list(dict.fromkeys(found))
    if len(found) != len(wanted):
        return False
    columns = zip(zip(*wanted, strict=True), zip(*found, strict=True), strict=True)
    found = list(zip(*(_align(own, other, percents=percents) for own, other in columns), strict=True))
    return all(map(_row_accepts, wanted, found)) if ordered else _can_pair(wanted, found)


def _without_code(cell: Plain) -> Plain:
    return Number(cell.value, cell.unit) if isinstance(cell, Number) else cell


def _align(wanted: Row, found: Row, *, percents: bool) -> Sequence[Plain]:
    """A column of a result in the terms of the answer's column, where its cells alone leave their meaning open."""
    own = set(wanted)
    numbers = [cell for cell in own if isinstance(cell, Number)]
    meant = dict(_LETTERS) if any(one.unit == TRUTH for one in numbers) else {}
    if "null" in own:
        meant[None] = "null"
    for cell in set(found) - own:
        if isinstance(cell, str) and cell[:1].isdigit():  # a stored 3/5/2024
            meant[cell] = next((day for day in read_moment(cell).values() if day in own), cell)
    cells = [cell if cell in own else meant.get(cell, cell) for cell in found]
    if not any(one.unit == PERCENT for one in numbers):
        return cells
    most = max(abs(one.value) for one in numbers if one.unit == PERCENT)
    largest = max((abs(one.value) for one in cells if isinstance(one, Number) and not one.unit), default=0)
    # A column has one scale. In a list of different things, each number that fits as it is keeps its own.
    if all(one.unit == PERCENT for one in numbers):
        as_fractions = 10 * largest <= most or (largest <= 1 and not percents)
        return [_as_percent(cell) if as_fractions else cell for cell in cells]
    return [cell if any(_cell_accepts(one, cell) for one in numbers) else _as_percent(cell) for cell in cells]


def _as_percent(cell: Plain) -> Plain:
    return Number(cell.value.scaleb(2), PERCENT) if isinstance(cell, Number) and not cell.unit else cell


def _row_accepts(wanted: Row, found: Row) -> bool:
    return all(map(_cell_accepts, wanted, found))


def _cell_accepts(wanted: Plain, found: Plain) -> bool:
    if not isinstance(wanted, Number) or not isinstance(found, Number):
        return wanted == found
    if wanted.unit and found.unit and wanted.unit != found.unit:
        return False
    if TRUTH in (wanted.unit, found.unit):
        return wanted.value == found.value
    last_digit = int(wanted.value.as_tuple().exponent)
    if wanted.code.isdigit() or (found.code and not wanted.unit and last_digit <= 0):
        return _is_same_code(wanted, found)
    slack = max(_HALF.scaleb(last_digit), SUM_NOISE * abs(wanted.value) if last_digit < 0 else 0)
    if found.unit == PERCENT and not wanted.unit and last_digit < 0 and abs(wanted.value - found.value / 100) <= slack:
        return True
    return abs(wanted.value - found.value) <= slack


def _is_same_code(wanted: Number, found: Number) -> bool:
    if wanted.code and found.code:
        return wanted.code == found.code
    code = wanted.code or found.code
    # Months, days and hours have two digits: 03 is 3, and 007 is not 7.
    return wanted.value == found.value and (len(code) == 2 or not code.isdigit())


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
