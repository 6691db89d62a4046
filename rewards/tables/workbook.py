"""Reads one sheet of an .xlsx workbook as rows of texts. A formula counts with the value that was saved with it."""

import re
import zipfile
import zlib
from collections.abc import Sequence
from datetime import datetime, time, timedelta
from pathlib import Path
from xml.etree.ElementTree import ParseError

import yaml

from rewards.tables.header import Row
from rewards.tables.limits import MAX_SHEET_CELLS, MAX_WORKBOOK_BYTES, FileUnreadable, check_size
from rewards.tables.settings import advise
from rewards.tables.shown import read_formats, show_value

_ROW = re.compile(rb"""<(?:\w+:)?row [^>]*?\br=["'](\d+)""")
_COLUMN = re.compile(rb"""<(?:\w+:)?c [^>]*?\br=["']([A-Z]+)\d+["'][^>]*(?<!/)>""")
_UNSAVED = re.compile(rb"(?:</f>|<f [^>]*/>)(?:<v ?/>|<v></v>)?</c>")
"""A formula without a value, as programs write it that cannot calculate."""
_NAMED_SHEETS = 10


class Number(str):
    """A cell that the workbook stores as a number, written with a decimal point. It needs no guess."""


def read_sheet(
    path: Path, sheet: str | None = None, *, shown: bool = False, has_settings: bool = False
) -> tuple[list[Row], list[str]]:
    """The rows of the named sheet, or of the first visible one that has any; and notes for the user.

    With `shown`, numbers and dates are `Shown`, and a sheet of questions comes before others. With `has_settings`,
    a note names the setting that chooses another sheet. Raises FileUnreadable.
    """
    from python_calamine import CalamineError, CalamineWorkbook, SheetVisibleEnum

    check_size(path)
    try:
        notes = _inspect(path)
        with path.open("rb") as file, CalamineWorkbook.from_filelike(file) as book:
            if sheet is not None and sheet not in book.sheet_names:
                raise FileUnreadable(f"{path} has no sheet {sheet!r} (found: {', '.join(book.sheet_names)})")
            visible = [one.name for one in book.sheets_metadata if one.visible == SheetVisibleEnum.Visible]
            names = visible if sheet is None else [sheet]
            if shown and len(names) > 1:
                names = sorted(
                    names, key=lambda one: not _has_questions(book.get_sheet_by_name(one).to_python(nrows=20))
                )
            for name in names:
                if values := book.get_sheet_by_name(name).to_python(skip_empty_area=False):
                    if sheet is None and len(visible) > 1:
                        notes.append(_describe_sheets(path, visible, name, has_settings))
                    if shown:
                        return _show_rows(path, name, values), notes
                    return [(line, [*map(_write_cell, row)]) for line, row in enumerate(values, 1)], notes
            return [], notes
    except (OSError, CalamineError, zipfile.BadZipFile, zlib.error, NotImplementedError, RuntimeError) as error:
        raise FileUnreadable(f"{path} is no .xlsx workbook that can be read, or has a password: {error}") from error


def _describe_sheets(path: Path, sheets: Sequence[str], read: str, has_settings: bool) -> str:
    others = [name for name in sheets if name != read]
    listed = ", ".join(map(repr, others[:_NAMED_SHEETS])) + (", ..." if len(others) > _NAMED_SHEETS else "")
    note = f"has {len(sheets)} sheets, of which {read!r} was read and not {listed}"
    if not has_settings:
        return note
    # YAML would take a name such as "No" or "Q1: North" for something else.
    setting = yaml.safe_dump({"sheet": others[0]}, allow_unicode=True).strip()
    return f"{note}: to read another, {advise(path, setting)}"


def _has_questions(rows: Sequence[Sequence[object]]) -> bool:
    return any(str(cell).strip().casefold() == "question" for row in rows for cell in row)


def _show_rows(path: Path, sheet: str, values: Sequence[Sequence[object]]) -> list[Row]:
    try:
        formats = read_formats(path, sheet)
    except (KeyError, ValueError, ParseError) as error:
        raise FileUnreadable(f"{path} has formats of cells that cannot be read ({error}): save it as CSV") from error
    return [
        (line, [show_value(one, _write_cell(one), formats.get((line, place), "")) for place, one in enumerate(row, 1)])
        for line, row in enumerate(values, 1)
    ]


def _inspect(path: Path) -> list[str]:
    """Checks the limits before the reader allocates a whole sheet. Returns notes on cells that it reads as empty."""
    notes = set()
    with zipfile.ZipFile(path) as archive:
        if sum(one.file_size for one in archive.infolist()) > MAX_WORKBOOK_BYTES:
            raise FileUnreadable(f"{path} unpacks to more than {MAX_WORKBOOK_BYTES // 2**20} MiB: save it as CSV")
        for name in archive.namelist():
            if "worksheets/" not in name or not name.endswith(".xml"):
                continue
            xml = archive.read(name)
            last = max({found[1] for found in _COLUMN.finditer(xml)}, key=lambda one: (len(one), one), default=b"A")
            columns = sum((letter - 64) * 26**place for place, letter in enumerate(reversed(last)))
            if columns * max(map(int, _ROW.findall(xml)), default=0) > MAX_SHEET_CELLS:
                raise FileUnreadable(f"{path} has a sheet of more than {MAX_SHEET_CELLS:,} cells: save it as CSV")
            if b' t="e"' in xml:
                notes.add("has cells with errors such as #DIV/0!, which were read as empty")
            if _UNSAVED.search(xml):
                notes.add("has formulas without a value, which were read as empty: save it in a spreadsheet program")
            if b"<mergeCell " in xml:
                notes.add("has merged cells, whose value counts for the first of them only")
    return sorted(notes)


def _write_cell(value: object) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int | float):
        return Number(int(value) if float(value).is_integer() and abs(value) < 2**63 else value)
    if isinstance(value, datetime) and value.time() == time():
        return str(value.date())
    if isinstance(value, timedelta):
        minutes, seconds = divmod(round(value.total_seconds()), 60)
        return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"
    return str(value)
