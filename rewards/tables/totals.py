"""Finds the rows of a table that sum up other rows: totals and subtotals, above or below their details.

The figures decide. A label such as Total, an empty label, or the first or last place only makes a row a candidate, so a
firm called Total stays. The less a row is marked, the more its figures must show. The first SEARCHED_ROWS rows are
compared with their neighbours. Beyond them, only the last row is found, and labels whose rows sum up the whole table.
"""

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from itertools import accumulate
from pathlib import Path

import duckdb

from rewards.quoting import quote_name, quote_text
from rewards.tables.choices import Assumption, OpenChoice
from rewards.tables.convert import Source, list_left_out
from rewards.tables.forms import TOTAL
from rewards.tables.settings import advise

SEARCHED_ROWS = 5000
_MOST_TEXTS, _MOST_FIGURES, _SAMPLED_ROWS = 8, 12, 200
_ROUNDING = 0.002
"""The share by which a labelled total may miss the sum of rounded figures."""
_STALE = 0.1
"""A last row called Total that misses the sum by less than this share may be a total that is out of date."""
_MOST_BLOCKS, _LAST_ROWS = 60, 6
_WORD = f"(?i)(^|[^\\pL])({TOTAL.pattern.removeprefix('(?i)')})([^\\pL]|$)"
_AMOUNT = re.compile(r"[-(]?\W{0,2}(?:[A-Z]{1,3}\W?)? ?-?\d[\d.,' \u00a0]* ?(?:\W|[A-Za-z]{2,3}\.?)?\)?")
_SUMS = "[" + ", ".join(f"coalesce(sum(figures[{place + 1}]), 0)" for place in range(_MOST_FIGURES)) + "]"
_DAY = re.compile(r"\d+\.\d+\.\d\d(\d\d)?")


class _Mark(IntEnum):
    """What sets a row apart from the details."""

    NONE = 0
    GAP = 1
    """A text that most rows have is missing."""
    WORD = 2
    """A text has a word for a total, as North Total and Total Gas do."""
    LABEL = 3
    """A text is such a word."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Totals:
    """The rows that sum up others.

    >>> Totals(rows=[3], example="Total").doubtful
    0
    """

    rows: Sequence[int] = ()
    """Their places in the table, from 0."""
    example: str = ""
    """The label of one, or of the doubtful row."""
    doubtful: int = 0
    """If a row near the end may be a total or data: the number of rows from it to the end."""

    def describe(self, path: Path) -> list[str]:
        """The note for the user."""
        if not self.rows:
            return []
        example = f", such as {self.example!r}" if self.example else ""
        advice = advise(path, "footer: 0")
        return [
            f"has rows that sum up others{example}, which were left out ({len(self.rows):,}): to keep them, {advice}"
        ]


@dataclass(frozen=True, kw_only=True, slots=True)
class _Row:
    place: int
    texts: Sequence[str | None]
    figures: Sequence[float | None]
    mark: _Mark
    shape: tuple[bool, ...]
    """Which texts are missing."""


def find_totals(connection: duckdb.DuckDBPyConnection, table: str) -> Totals:
    """`table` is a quoted name. Its rows must be in the order of their file."""
    scan = _scan_cells(connection, table)
    if scan is None:
        return Totals()
    count = len(connection.sql(f"FROM {table}"))
    found = _find_by_label(connection, scan)
    rows = _read_rows(connection, f"{scan} WHERE rowid < {SEARCHED_ROWS}")
    if count > SEARCHED_ROWS:
        found |= _find_last(connection, scan, found, count - 1)
    found = _Search(rows, found, is_whole=count <= SEARCHED_ROWS).run()
    example = []
    if found:
        example = connection.execute(f"SELECT texts FROM ({scan} WHERE rowid = {max(found)})").fetchall()[0][0]
    if count > SEARCHED_ROWS:
        return Totals(rows=sorted(found), example=_name_row(example))
    found |= set(_find_remarks(rows, found)) if found else set()
    if doubtful := _find_doubtful(rows, found):
        return Totals(rows=sorted(found), example=_name_row(doubtful.texts), doubtful=count - doubtful.place)
    return Totals(rows=sorted(found), example=_name_row(example))


def describe_doubt(connection: duckdb.DuckDBPyConnection, path: Path, table: str, totals: Totals) -> OpenChoice:
    """For a table with a doubtful row. No other row has its label."""
    made = connection.sql(f"FROM {table}")
    texts = [quote_name(name) for name, kind in zip(made.columns, made.types, strict=True) if kind.id == "varchar"]
    others = f"SELECT * FROM main.{table} WHERE NOT list_contains([{', '.join(texts)}], {quote_text(totals.example)})"
    setting = advise(path, f"footer: {totals.doubtful}", "footer: 0")
    return OpenChoice(
        cause=f"whether the row {totals.example!r} of {path.name} is a total or data: {setting}",
        alternatives=(Assumption(stand_ins=((table[1:-1].replace('""', '"'), others),)),),
    )


def drop_rows(source: Source, places: Sequence[int]) -> str:
    """The scan of a source without the rows that have these places in its table."""
    data = f"FROM {source.scan} WHERE NOT ({' OR '.join(list_left_out(source).values())})"
    numbered = f"SELECT *, row_number() OVER () - 1 AS place FROM ({data})"
    return f"(SELECT * EXCLUDE (place) FROM ({numbered}) WHERE place NOT IN (SELECT unnest({list(places)})))"


def _name_row(texts: Sequence[str | None]) -> str:
    filled = [text for text in texts if text]
    return next((text for text in filled if TOTAL.search(text)), filled[0] if filled else "")[:40]


def _scan_cells(connection: duckdb.DuckDBPyConnection, table: str) -> str | None:
    """The SQL for the place, texts, figures and words for totals of each row; None for a table that can have none."""
    made = connection.sql(f"FROM {table}")
    sample = made.limit(_SAMPLED_ROWS).project("COLUMNS(*)::VARCHAR").fetchall()
    texts, figures = [], []
    for place, kind in enumerate(made.types):
        cell, cells = f"c{place}", [row[place] for row in sample if row[place] is not None]
        is_number = kind.id in ("bigint", "double", "hugeint", "decimal")
        amounts = [text for text in cells if _AMOUNT.fullmatch(text) and not _DAY.fullmatch(text)]
        has_amounts = is_number or (kind.id == "varchar" and 2 * len(amounts) >= len(cells))
        is_figure = has_amounts and bool(cells) and not _is_counter(cells if is_number else amounts, place)
        if is_figure:
            figures.append(f"{cell}::DOUBLE" if is_number else _read_amount(cell))
        if cells and (not is_figure or (kind.id == "varchar" and len(amounts) < len(cells))):
            texts.append(f"{cell}::VARCHAR")
    if not texts or not figures or len(sample) < 2:
        return None
    texts = texts[:_MOST_TEXTS]
    # The search for a word is slow, so it gets only short texts that are no dates or numbers.
    words = [
        f"CASE WHEN strlen({text}) <= 60 THEN regexp_matches({text}, {quote_text(_WORD)}) ELSE false END"
        if made.types[int(text[1:].partition(":")[0])].id == "varchar"
        else "false"
        for text in texts
    ]
    renamed = ", ".join(f"c{place}" for place in range(len(made.types)))  # a column may be called rowid
    return (
        f"SELECT rowid AS place, [{', '.join(texts)}] AS texts, [{', '.join(figures[:_MOST_FIGURES])}] AS figures, "
        f"[{', '.join(words)}] AS words, {' OR '.join(words)} AS has_word FROM {table} AS t({renamed})"
    )


def _is_counter(cells: Sequence[str], place: int) -> bool:
    """Whether a first column numbers the rows or the years. Row 3 is no sum of rows 1 and 2."""
    if place or len(cells) < 2 or not all(cell.isdecimal() for cell in cells):
        return False
    numbers = list(map(int, cells))
    return numbers == list(range(numbers[0], numbers[0] + len(numbers)))


def _read_amount(cell: str) -> str:
    """The SQL for the number in a text such as $1,200.50 or (1.200,50 €). Three digits behind a mark are thousands."""
    digits = f"trim(regexp_replace({cell}, '[^0-9.,]', '', 'g'), '.,')"
    fraction = f"regexp_extract({digits}, '[.,]([0-9]{{1,2}}|[0-9]{{4,}})$', 1)"
    number = f"try_cast(translate({digits}, '.,', '') AS DOUBLE) / pow(10, strlen({fraction}))"
    return f"{number} * if(regexp_matches({cell}, '^[^0-9]*[-(]'), -1, 1)"


def _read_rows(connection: duckdb.DuckDBPyConnection, scan: str) -> list[_Row]:
    fetched = connection.execute(f"SELECT place, texts, figures, words FROM ({scan}) ORDER BY place").fetchall()
    columns = zip(*(texts for _, texts, _, _ in fetched), strict=True)
    is_usual = [2 * column.count(None) < len(column) for column in columns]
    rows = []
    for place, texts, figures, words in fetched:
        shape = tuple(text is None and usual for text, usual in zip(texts, is_usual, strict=True))
        mark = _Mark.GAP if any(shape) else _Mark.NONE
        if any(words):
            mark = _Mark.LABEL if any(TOTAL.fullmatch(text or "") for text in texts) else _Mark.WORD
        figures = [None if figure is None or not math.isfinite(figure) else figure for figure in figures]
        rows.append(_Row(place=place, texts=texts, figures=figures, mark=mark, shape=shape))
    return rows


def _find_by_label(connection: duckdb.DuckDBPyConnection, scan: str) -> set[int]:
    """The rows of a label that together sum up all rows without one, wherever they stand. Statistical offices write
    a row Total beside Men and Women for each year and place.
    """
    labels = "list_transform(words, lambda word, n: if(word, lower(texts[n]), ''))"
    grouped = f"SELECT list(place), {_SUMS} FROM ({scan}) WHERE has_word GROUP BY {labels} HAVING count(*) > 1"
    groups = connection.execute(grouped).fetchall()
    if not groups:
        return set()
    [(count, details)] = connection.execute(f"SELECT count(*), {_SUMS} FROM ({scan}) WHERE NOT has_word").fetchall()
    found = set()
    for places, sums in groups:
        if count > 1.2 * len(places) and _count_matches(sums, details, _ROUNDING):
            found |= set(places)
    return found


def _find_last(connection: duckdb.DuckDBPyConnection, scan: str, found: set[int], last: int) -> set[int]:
    """The last row of a long table, if it sums up the rows that are not `found`."""
    [row] = _read_rows(connection, f"{scan} WHERE rowid = {last}")
    others = f"SELECT {_SUMS} FROM ({scan}) WHERE place < {last} AND place NOT IN (SELECT unnest(?::BIGINT[]))"
    [(sums,)] = connection.execute(others, [sorted(found)]).fetchall()
    if row.mark >= _Mark.WORD:
        return {last} if _count_matches(row.figures, sums, _ROUNDING) else set()
    return {last} if _is_striking(row.figures, sums, last) else set()


def _count_matches(figures: Sequence[float | None], sums: Sequence[float], tolerance: float = 1e-9) -> int:
    pairs = zip(figures, sums, strict=False)
    return sum(1 for figure, total in pairs if figure and math.isclose(figure, total, rel_tol=tolerance))


def _is_striking(figures: Sequence[float | None], sums: Sequence[float], rows: int) -> bool:
    """Whether figures equal the sums of so many rows in a way that chance does not explain, unlike 10 + 20 = 30."""
    equal = {figure for figure, total in zip(figures, sums, strict=False) if _count_matches([figure], [total])}
    digits = sum(len(f"{figure:.10g}".replace(".", "").strip("-0")) for figure in equal)
    filled = sum(1 for figure in figures if figure)
    return bool(equal) and 3 * len(equal) >= filled and rows > 1 and digits + min(rows, 5) >= 6


class _Search:
    """Compares each marked row with the blocks of rows above and below it."""

    def __init__(self, rows: Sequence[_Row], found: set[int], *, is_whole: bool) -> None:
        self._rows, self._found, self._is_whole = rows, set(found), is_whole

    def run(self) -> set[int]:
        for rows in (self._rows, self._rows[::-1])[: 1 + self._is_whole]:
            self._found |= self._keep_regular(list(self._search(rows)))
        return self._found

    def _search(self, rows: Sequence[_Row]) -> Iterator[tuple[_Row, int]]:
        """Yields each row that sums up some rows before it, with their number."""
        details: list[_Row] = []
        sums, starts = [[0.0] * len(rows[0].figures)], [0]
        for row in rows:
            is_last = row is rows[-1] and self._is_whole
            size = 0
            if row.place not in self._found and (row.mark or is_last):
                size = self._measure_block(row, details, sums, starts)
            if size:
                yield row, size
            if size or row.place in self._found or not any(row.figures):  # the last: a heading, or an empty row
                starts.append(len(details))
                continue
            if details and row.texts[0] not in (None, details[-1].texts[0]) and _repeats_first(details):
                starts.append(len(details))
            details.append(row)
            sums.append([total + (figure or 0) for total, figure in zip(sums[-1], row.figures, strict=True)])

    def _measure_block(
        self, row: _Row, details: Sequence[_Row], sums: Sequence[Sequence[float]], starts: Sequence[int]
    ) -> int:
        """The number of last details that the row sums up, or 0. `sums` run over the details."""
        tried = [*starts[-_MOST_BLOCKS if row.mark >= _Mark.WORD else -3 :], 0] if row.mark else [0]
        for start in sorted(set(tried) - {len(details)}):
            block = [total - before for total, before in zip(sums[-1], sums[start], strict=True)]
            if _count_matches(row.figures, block, _ROUNDING) and _sums_up(row, details[start:], block):
                return len(details) - start
        return 0

    def _keep_regular(self, found: Sequence[tuple[_Row, int]]) -> set[int]:
        """A row that only equals one other, or only lacks a text, counts if the rows of its form are sums too."""
        forms = Counter((row.mark, row.shape) for row in self._rows if any(row.figures))
        summing = Counter((row.mark, row.shape) for row, _ in found)
        proven = {(row.mark, row.shape) for row, size in found if size > 1}
        kept = set()
        for row, size in found:
            form = row.mark, row.shape
            is_common = row.mark != _Mark.GAP or summing[form] >= 0.8 * forms[form] or size > len(self._rows) / 2
            is_only_sum = row.mark == _Mark.LABEL and len(self._rows) == 2
            if is_common and (form in proven or is_only_sum):
                kept.add(row.place)
        return kept


def _repeats_first(details: Sequence[_Row]) -> bool:
    """Whether the first text groups the rows, as a region does."""
    return len(details) > 1 and details[-1].texts[0] in (None, details[-2].texts[0])


def _sums_up(row: _Row, block: Sequence[_Row], sums: Sequence[float]) -> bool:
    columns = list(zip(*(detail.figures for detail in block), strict=True))
    if len(block) == 1:
        return all(figure in (None, *column) for figure, column in zip(row.figures, columns, strict=True))
    # Beside zeros, a figure that repeats one other is no sum of it.
    counts = [sum(map(bool, column)) for column in columns]
    sums = [total if count > 1 or row.mark == _Mark.LABEL else 0 for total, count in zip(sums, counts, strict=True)]
    if row.mark == _Mark.NONE or _describes_itself(row, block):
        is_doubling = any(_doubles(column) for column in columns)
        return not is_doubling and _is_striking(row.figures, sums, max(counts))
    exact, filled = _count_matches(row.figures, sums), sum(map(bool, row.figures))
    if row.mark == _Mark.GAP:
        return 2 * exact >= filled
    return exact > 0 or 2 * _count_matches(row.figures, sums, _ROUNDING) >= filled


def _doubles(column: Sequence[float | None]) -> bool:
    """Whether the last figure is the sum of those before it too, as in 1, 1, 2, 4."""
    running = list(accumulate(figure or 0 for figure in column))
    return len(running) > 2 and bool(running[-2]) and running[-1] == 2 * running[-2]


def _describes_itself(row: _Row, block: Sequence[_Row]) -> bool:
    """Whether a row has a text beside its label, such as a firm's country, where the summed rows have several."""
    own = [
        place
        for place, text in enumerate(row.texts)
        if text and any(map(str.isalnum, text)) and not TOTAL.search(text)
        if len({detail.texts[place] for detail in block} - {None}) > 1
    ]
    return len(own) > (row.mark == _Mark.GAP)


def _find_remarks(rows: Sequence[_Row], found: set[int]) -> Iterator[int]:
    """Below a last total: the rows without a figure, and those with the mean or number of the details."""
    below = rows[max(found) + 1 :]
    details = [row for row in rows[: max(found)] if row.place not in found]
    if len(below) > _LAST_ROWS or not details:
        return
    columns = [
        [one for one in column if one is not None] for column in zip(*(row.figures for row in details), strict=True)
    ]
    means = [sum(column) / max(1, len(column)) for column in columns]
    remarks = [row for row in below if not any(row.figures) or _count_matches(row.figures, means, _ROUNDING)]
    if len(remarks) == len(below):
        yield from (row.place for row in below)


def _find_doubtful(rows: Sequence[_Row], found: set[int]) -> _Row | None:
    """A last row called Total whose figures are near the sums, or which lacks the texts of the other rows."""
    filled = [row for row in rows if any(row.figures)]
    if len(filled) < 3 or filled[-1].place in found or filled[-1].mark != _Mark.LABEL:
        return None
    *details, last = (row for row in filled if row.place not in found)
    if any(row.mark == _Mark.LABEL for row in details) or len(rows) - last.place > _LAST_ROWS:
        return None
    sums = [sum(filter(None, column)) for column in zip(*(row.figures for row in details), strict=True)]
    is_near = _count_matches(last.figures, sums, _STALE) > 0
    return last if is_near or any(last.shape) else None
