"""What a column holds: by its type, or by its first rows where the type does not tell. SQLite's types never do."""

import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from rewards.sql.files import TABLE_SUFFIXES, located, on_server
from rewards.sql.probe import Probe
from rewards.sql.repair.translation.notation import Notation, read_notation
from rewards.sql.schema import Column, Table
from rewards.tables.settings import read_settings

Kind = Literal["date", "text date", "number", "text number", "money", "boolean", "other", "unknown"]

SAMPLED_ROWS = 2000
SAMPLED_CHARS = 40
KEPT_S = 600
"""A column is looked at again after so many seconds, because nothing shows that the rows on a server have changed."""
MOST_KEPT = 4096
_TYPES: dict[Kind, re.Pattern[str]] = {
    "date": re.compile(r"(?:DATE|TIMESTAMP)(?!.*\]|RANGE|MULTI)"),
    "number": re.compile(r"U?(?:TINY|SMALL|MEDIUM|BIG|HUGE)?INT(?:EGER)?\b|NUMERIC|DECIMAL|REAL|FLOAT|DOUBLE|YEAR"),
    "money": re.compile("MONEY$"),
    "boolean": re.compile("BOOLEAN$"),
}
_TEXT_TYPE = re.compile(r"(?:VAR)?CHAR(?!.*\])|\w*TEXT$")
_ISO_DATE = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[ T][0-9]{2}:.*)?")
_DIGIT = re.compile("[0-9]")


@dataclass(frozen=True, kw_only=True, slots=True)
class Content:
    """A text date is written as in ISO 8601. Money is PostgreSQL's type of that name."""

    kind: Kind
    notation: Notation | None = None
    """For a text number."""
    declared: str = ""
    """For a text date: the type of its column."""

    @property
    def is_date(self) -> bool:
        return self.kind in ("date", "text date")


UNKNOWN = Content(kind="unknown")
_OTHER = Content(kind="other")
_SAMPLED: dict[tuple[object, ...], Content] = {}


def read_content(table: Table, column: Column, probe: Probe) -> Content:
    """Thread-safe. Raises DatabaseUnreadable."""
    if probe.dialect.name != "sqlite" and not _TEXT_TYPE.match(column.type):
        return next((Content(kind=kind) for kind, types in _TYPES.items() if types.match(column.type)), _OTHER)
    database = probe.query.database
    state = database if on_server(database) else located(database)
    key = state, table.name, column, _read_decimal_setting(database), time.monotonic() // KEPT_S
    content = _SAMPLED.get(key)
    if content is None:
        if len(_SAMPLED) >= MOST_KEPT:
            _SAMPLED.clear()
        content = _judge_cells(_sample_cells(table, column, probe), column, _read_decimal_setting(database))
        _SAMPLED[key] = content
    return content


def _read_decimal_setting(database: str) -> str | None:
    return read_settings(Path(database)).decimal if database.lower().endswith(TABLE_SUFFIXES) else None


def _sample_cells(table: Table, column: Column, probe: Probe) -> list[object]:
    """The first cells that are not NULL. A look that fails, as by its time limit, finds none."""
    name, source = probe.dialect.quoted(column.name), probe.dialect.quoted(table.name)
    cell = f"substr({name}, 1, {SAMPLED_CHARS})"
    if probe.dialect.name == "sqlite":
        cell = f"CASE WHEN typeof({name}) IN ('integer', 'real') THEN {name} ELSE {cell} END"
    first = f"SELECT {cell} AS cell FROM {source} WHERE {name} IS NOT NULL LIMIT {SAMPLED_ROWS}"
    [sample] = probe.run([f"SELECT DISTINCT cell FROM ({first}) AS sampled"])
    return [value for (value,) in sample.rows]


def _judge_cells(cells: Sequence[object], column: Column, decimal: str | None) -> Content:
    """Among dates or numbers, a text without a digit, such as 'n/a', stands for a missing value."""
    if not cells:
        return UNKNOWN
    if all(isinstance(cell, int | float) for cell in cells):
        return Content(kind="number")
    values = [text for cell in cells if _DIGIT.search(text := str(cell).strip())]
    if 2 * len(values) < len(cells):
        return _OTHER
    if all(map(_ISO_DATE.fullmatch, values)):
        return Content(kind="text date", declared=column.type)
    notation = read_notation(values, decimal)
    return _OTHER if notation is None else Content(kind="text number", notation=notation)
