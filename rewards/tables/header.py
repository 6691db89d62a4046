"""Finds the row that names the columns, below titles and blank rows."""

import re
from collections import Counter
from collections.abc import Sequence

Row = tuple[int, list[str]]
"""The line at which a row begins, from 1, and its cells."""

HEAD_ROWS = 200
"""Rows that decide on separator and header."""
_MOST_TITLES = 20
_VALUE = re.compile(r"[-+]?[$€£]?\d[\d.,:/ -]*%?")
_PERIOD = re.compile(r"(1[89]|2[01])\d\d([-/]\d\d(\d\d)?)?")


def count_filled(cells: Sequence[str]) -> int:
    return sum(1 for cell in cells if cell.strip())


def is_value(cell: str) -> bool:
    """Whether a cell is a number or a date, and so hardly a name. Years and months do name columns.

    >>> [is_value(cell) for cell in ("12.5", "2023", "2023-04", "price")]
    [True, False, False, False]
    """
    return bool(_VALUE.fullmatch(cell.strip())) and not _PERIOD.fullmatch(cell.strip())


def find_header(head: Sequence[Row]) -> int | None:
    """The header's index among the first rows of a file, blank ones included; None if all are blank.

    It is the first row that is not blank, unless the rows at the top are clearly titles: they fill few cells, and a row
    of names follows them.

    >>> find_header([(1, ["Sales", ""]), (2, ["", ""]), (3, ["city", "sold"]), (4, ["Lima", "3"])])
    2
    """
    filled = [count_filled(cells) for _, cells in head]
    used = [index for index, count in enumerate(filled) if count]
    if not used:
        return None
    widths = Counter(filled[index] for index in used)
    usual = max(widths, key=lambda count: (count > 1, widths[count], count))
    for index in used[:_MOST_TITLES]:
        if filled[index] >= usual or (filled[index] > 2 and 2 * filled[index] > usual):
            return index if index != used[0] and _ends_titles(head, filled, index) else used[0]
    return used[0]


def _ends_titles(head: Sequence[Row], filled: Sequence[int], index: int) -> bool:
    names = head[index][1]
    below = [cells for (_, cells), count in zip(head[index + 1 :], filled[index + 1 :], strict=True) if count]
    if not below or any(map(is_value, names)):
        return False
    titles = [cells for (_, cells), count in zip(head[:index], filled, strict=False) if count]
    if not filled[index - 1] and (len(titles[0]) != len(names) or count_filled(titles[0]) < filled[index]):
        return True
    # Without a blank row between, the top row may be a header that leaves columns unnamed, or one of a single column.
    if not titles[0][0].strip() or any(2 * count_filled(cells) > filled[index] for cells in titles):
        return False
    padded = len(titles[0]) == len(names) and filled[index] > 2
    return padded or any(_VALUE.fullmatch(cell.strip()) for cells in below for cell in cells)
