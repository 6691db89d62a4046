"""A database in memory, as arrays on which a condition takes microseconds."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from functools import cached_property
from itertools import combinations

import numpy as np
from numpy.typing import NDArray

from rewards.answers.equality import Number, Plain, plain_cell
from rewards.carriers import Value
from rewards.sql.keys import Key, read_keys
from rewards.sql.probe import Probe
from rewards.sql.schema import Table, fold
from rewards.words import split_words
from trainer.search.words import stems_of_name

MAX_ROWS = 50_000
"""A table with more rows is not searched."""
MAX_VALUE_WORDS = 8
"""A stored text with more words is not looked for in questions."""
SHARED_TEXTS, SHARED_SHARE = 3, 0.5
"""Two columns of texts name the same things if they share this many texts, and this share of the smaller one's."""
NULL = 0

Rows = NDArray[np.intp]
"""Positions of rows in one table."""


@dataclass(kw_only=True, eq=False)
class Field:
    """A column with at least one value."""

    sheet: "Sheet"
    sql: str
    """Its name after that of its table, as a query needs them."""
    stems: frozenset[str]
    codes: Rows
    """For each row, the place of its value in `Tables.values`."""
    numeric: bool
    order: NDArray[np.float64] | None
    """For each row, its number, or the rank of a date or of a number that is stored as text; NaN for NULL. None: nobody
    asks for the order of such values."""
    identifies: bool = False
    """It is an id or a number in a key, which nobody sums."""
    links: list["Field"] = field(default_factory=list)
    """The columns that name the same things, itself included."""

    @cached_property
    def unique(self) -> bool:
        """Whether each row has a value of its own."""
        return NULL not in self.codes and len(np.unique(self.codes)) == len(self.codes)


@dataclass(kw_only=True, slots=True, eq=False)
class Sheet:
    """A table with at least one row."""

    sql: str
    stems: frozenset[str]
    rows: Rows
    fields: list[Field] = field(default_factory=list)


class Tables:
    """The tables of one database, as far as they fit into `room` cells. Raises DatabaseUnreadable."""

    def __init__(self, probe: Probe, room: int, seen: Sequence[Key] = ()) -> None:
        self.cells = 0
        self.sheets: list[Sheet] = []
        self.left_out: list[str] = []
        """Names of the tables that are too large, or cannot be read within the budget."""
        self._codes: dict[Value, int] = {None: NULL}
        self._named: dict[tuple[str, str], Field] = {}
        schema = probe.dialect.schema(probe.query.database)
        for table in schema.tables:
            if table.kind != "virtual":
                self.cells += self._read(table, probe, (room - self.cells) // max(1, len(table.columns)))
        self.values: list[Value] = list(self._codes)
        self.plain: list[Plain] = [plain_cell(value) for value in self.values]
        """The values as answers are compared."""
        self.numbers = np.array([float(one.value) if isinstance(one, Number) else np.nan for one in self.plain])
        self.by_text: dict[str | None, list[int]] = defaultdict(list)
        for code, one in enumerate(self.plain):
            if not isinstance(one, Number):
                self.by_text[one].append(code)
        self.by_words: dict[tuple[str, ...], list[tuple[Field, int]]] = defaultdict(list)
        """The columns and codes of the texts that a question can name."""
        self._link_texts()
        if len(self.sheets) > 1:
            self._link_keys(read_keys(probe.query.database, probe.dialect, seen=seen, infer=probe))

    def _read(self, table: Table, probe: Probe, room: int) -> int:
        """Adds a table of at most `room` rows, and returns the number of its cells."""
        quoted, most = probe.dialect.quoted, min(room, MAX_ROWS)
        columns = [column for column in table.columns if column.type not in ("BLOB", "BYTEA")]
        if not columns:
            return 0
        source = quoted(table.name)
        [read] = probe.run([f"SELECT {', '.join(quoted(one.name) for one in columns)} FROM {source} LIMIT {most + 1}"])
        if read.status != "ok" or len(read.rows) > most:
            self.left_out.append(table.name)
            return 0
        sheet = Sheet(sql=source, stems=stems_of_name(table.name), rows=np.arange(len(read.rows)))
        for column, cells in zip(columns, zip(*read.rows, strict=True), strict=False):
            if present := [cell for cell in cells if cell is not None]:
                numeric = all(isinstance(cell, int | float | Decimal) for cell in present)
                one = Field(
                    sheet=sheet,
                    sql=f"{source}.{quoted(column.name)}",
                    stems=stems_of_name(column.name),
                    codes=np.array([self._codes.setdefault(cell, len(self._codes)) for cell in cells], dtype=np.intp),
                    numeric=numeric,
                    identifies=numeric and "id" in stems_of_name(column.name),
                    order=np.array(cells, dtype=np.float64) if numeric else _ranks(cells, present),
                )
                sheet.fields.append(one)
                self._named[fold(table.name), fold(column.name)] = one
        if sheet.fields:
            self.sheets.append(sheet)
        return len(read.rows) * len(columns)

    def _link_texts(self) -> None:
        names: dict[Field, set[int]] = {}
        for one in self._named.values():
            texts = [code for code in np.unique(one.codes).tolist() if isinstance(self.values[code], str)]
            for code in texts:
                if 0 < len(words := split_words(str(self.values[code]), names=False)) <= MAX_VALUE_WORDS:
                    self.by_words[words].append((one, code))
            if one.order is None and len(texts) >= SHARED_TEXTS:
                names[one] = set(texts)
                if len(texts) < len(one.codes):  # "the others in the same town"
                    one.links.append(one)
        for (one, own), (other, others) in combinations(names.items(), 2):
            if len(own & others) >= max(SHARED_TEXTS, SHARED_SHARE * min(len(own), len(others))):
                _link(one, other)

    def _link_keys(self, keys: Sequence[Key]) -> None:
        for key in keys:
            (own, other), *more = key.columns
            child, parent = self._named.get((key.child, fold(own))), self._named.get((key.parent, fold(other)))
            if child and parent and not more:
                child.identifies, parent.identifies = child.numeric, parent.numeric
                _link(child, parent)


def _link(one: Field, other: Field) -> None:
    if other not in one.links:
        one.links.append(other)
        other.links.append(one)


def _ranks(cells: Sequence[Value], present: Sequence[Value]) -> NDArray[np.float64] | None:
    texts = sorted({str(cell) for cell in present})
    if len({type(cell) for cell in present}) > 1 or not all(text.lstrip("-")[:1].isdigit() for text in texts):
        return None
    rank = {text: place for place, text in enumerate(texts)}
    return np.array([np.nan if cell is None else rank[str(cell)] for cell in cells])
