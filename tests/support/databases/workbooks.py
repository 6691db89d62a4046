"""Writes small .xlsx workbooks as spreadsheet programs do: dates are numbers with a format."""

import zipfile
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import NamedTuple
from xml.sax.saxutils import escape, quoteattr

MAIN = 'xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"'
OFFICE = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
LINKS = '<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">{}</Relationships>'


class Formatted(NamedTuple):
    """A number with the format in which its cell shows it."""

    value: float
    code: str


def write_workbook(
    file: Path, sheets: Mapping[str, Sequence[Sequence[object]]], *, corner: str = "", merged: Sequence[str] = ()
) -> Path:
    """At most 26 columns. `corner`: the XML of further rows. `merged`: ranges such as A2:A4, in each sheet."""
    ranges = "".join(f'<mergeCell ref="{cells}"/>' for cells in merged)
    end = f"<mergeCells>{ranges}</mergeCells></worksheet>" if merged else "</worksheet>"
    numbered = list(enumerate(sheets, 1))
    listed = "".join(f'<sheet name="{name}" sheetId="{at}" r:id="r{at}"/>' for at, name in numbered)
    links = (f'<Relationship Id="r{at}" Type="{OFFICE}/worksheet" Target="worksheets/{at}.xml"/>' for at, _ in numbered)
    with zipfile.ZipFile(file, "w") as book:
        root = f'<Relationship Id="r" Type="{OFFICE}/officeDocument" Target="xl/workbook.xml"/>'
        book.writestr("_rels/.rels", LINKS.format(root))
        book.writestr("xl/workbook.xml", f'<workbook {MAIN} xmlns:r="{OFFICE}"><sheets>{listed}</sheets></workbook>')
        book.writestr("xl/_rels/workbook.xml.rels", LINKS.format("".join(links)))
        codes = [one.code for rows in sheets.values() for row in rows for one in row if isinstance(one, Formatted)]
        own = "".join(f'<numFmt numFmtId="{at}" formatCode={quoteattr(code)}/>' for at, code in enumerate(codes, 164))
        styles = "".join(f'<xf numFmtId="{at}"/>' for at in (0, 14, *range(164, 164 + len(codes))))
        formats = f"<numFmts>{own}</numFmts><cellXfs>{styles}</cellXfs>"
        book.writestr("xl/styles.xml", f"<styleSheet {MAIN}>{formats}</styleSheet>")
        for at, name in numbered:
            rows = "".join(_row(line, row, codes) for line, row in enumerate(sheets[name], 1)) + corner
            book.writestr(f"xl/worksheets/{at}.xml", f"<worksheet {MAIN}><sheetData>{rows}</sheetData>{end}")
    return file


def _row(line: int, row: Sequence[object], codes: list[str]) -> str:
    cells = (f'<c r="{chr(65 + at)}{line}"{_cell(one, codes)}</c>' for at, one in enumerate(row) if one is not None)
    return f'<row r="{line}">{"".join(cells)}</row>'


def _cell(value: object, codes: list[str]) -> str:
    if isinstance(value, Formatted):
        return f' s="{2 + codes.index(value.code)}"><v>{value.value}</v>'
    if isinstance(value, bool):
        return f' t="b"><v>{int(value)}</v>'
    if isinstance(value, date):
        return f' s="1"><v>{(value - date(1899, 12, 30)).days}</v>'
    if isinstance(value, str):
        return f' t="inlineStr"><is><t xml:space="preserve">{escape(value)}</t></is>'
    return f"><v>{value}</v>"
