"""A database in memory, as arrays on which a condition takes microseconds."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from functools import cached_property
from itertools import combinations

import numpy as np
from numpy.typing import NDArray

from querying.answers.cells import Number, Plain, plain_cell
from querying.carriers import Value
from querying.sql.keys import Key, read_keys
from querying.sql.probe import Probe
from querying.sql.schema import Table, fold
from querying.words import name_stem, spoken
from selection.text_index import TextIndex
from selection.wording import text_key
from trainer.search.periods import Dates, read_dates
from trainer.search.words import stems_of_name

MAX_ROWS = 50_000
"""A table with more rows is not searched."""
MAX_VALUE_WORDS = 8
"""A stored text with more words is not looked for in questions."""
SHARED_TEXTS, SHARED_SHARE = 3, 0.5
"""Two columns of texts name the same things if they share this many texts, and this share of the smaller one's."""
NARROW = 3
"""A table with more columns of numbers and dates, apart from ids, is wide."""
POSITION = "row_id"
"""The name of a column that numbers the rows in the order in which people see them."""
NULL = 0

Rows = NDArray[np.intp]
"""Positions of rows in one table."""


@dataclass(kw_only=True, eq=False)
class Field:
    """A column with at least one value."""

    sheet: "Sheet"
    name: str
    sql: str
    """Its name after that of its table, as a query needs them."""
    key: str
    """Its own name, as `name_stem` gives it."""
    stems: frozenset[str]
    codes: Rows
    """For each row, the place of its value in `Tables.values`."""
    numeric: bool
    order: NDArray[np.float64] | None
    """For each row, its number, or the rank of a date or of a number that is stored as text; NaN for NULL. None: nobody
    asks for the order of such values."""
    dates: Dates | None = None
    truths: tuple[str, ...] = ()
    """For a yes/no column, how a query writes no and yes."""
    identifies: bool = False
    """It is an id or a number in a key, which nobody sums."""
    links: list["Field"] = field(default_factory=list)
    """The columns that name the same things, itself included."""

    @cached_property
    def distinct(self) -> int:
        """The number of its different values, NULL among them."""
        return int(self.groups.max()) + 1

    @cached_property
    def groups(self) -> Rows:
        """For each row, the place of its value among those of this column."""
        return np.unique(self.codes, return_inverse=True)[1]

    @cached_property
    def has_null(self) -> bool:
        return NULL in self.codes

    @cached_property
    def terms(self) -> NDArray[np.float64]:
        """For each row of a column of numbers, what it adds to a sum."""
        assert self.order is not None
        return np.nan_to_num(self.order)

    @cached_property
    def is_present(self) -> NDArray[np.bool_]:
        """For each row of a column of numbers, whether it has one."""
        assert self.order is not None
        return ~np.isnan(self.order)

    @cached_property
    def unique(self) -> bool:
        """Whether each row has a value of its own."""
        return not self.has_null and self.distinct == len(self.codes)

    def omit_null(self, rows: Rows) -> Rows:
        return rows[self.codes[rows] != NULL] if self.has_null else rows


@dataclass(kw_only=True, eq=False)
class Sheet:
    """A table with at least one row."""

    sql: str
    stems: frozenset[str]
    rows: Rows
    fields: list[Field] = field(default_factory=list)

    @cached_property
    def position(self) -> Field | None:
        """The column POSITION, if it counts the rows from 1."""
        for column in self.fields:
            if fold(column.name) == POSITION and column.numeric and column.order is not None:
                return column if np.array_equal(np.sort(column.order), self.rows + 1) else None
        return None

    @cached_property
    def is_wide(self) -> bool:
        return sum(one.order is not None and not one.identifies for one in self.fields) > NARROW


class Tables:
    """The tables of one database, as far as they fit into `room` cells and are read before it is `late`. Raises
    DatabaseUnreadable.
    """

    def __init__(self, probe: Probe, room: int, seen: Sequence[Key], late: Callable[[], bool]) -> None:
        self.dialect = probe.dialect
        self.cells = 0
        self.sheets: list[Sheet] = []
        self.left_out: list[str] = []
        """Names of the tables that are too large, or cannot be read within the budget or in time."""
        self._codes: dict[Value, int] = {None: NULL}
        self._named: dict[tuple[str, str], Field] = {}
        schema = probe.dialect.schema(probe.query.database)
        names = (name for table in schema.tables for name in (table.name, *(one.name for one in table.columns)))
        self.names = frozenset(word for name in names for word in text_key(f"{name} {spoken(name)}").split())
        """The words in the names of all tables and columns."""
        for table in schema.tables:
            if late():
                self.left_out.append(table.name)
            elif table.kind != "virtual":
                self.cells += self._read(table, probe, (room - self.cells) // max(1, len(table.columns)))
        self.keys = frozenset(one.key for one in self._named.values())
        self.values: list[Value] = list(self._codes)
        self.texts = TextIndex[tuple[Field, int]]()
        """The columns and codes of the texts that a question can name."""
        self._link_texts()
        if len(self.sheets) > 1 and not late():
            self._link_keys(read_keys(probe.query.database, probe.dialect, seen=seen, infer=probe))

    @cached_property
    def plain(self) -> list[Plain]:
        """The values as answers are compared. The look-up does not need them."""
        return [plain_cell(value) for value in self.values]

    @cached_property
    def numbers(self) -> NDArray[np.float64]:
        return np.array([float(one.value) if isinstance(one, Number) else np.nan for one in self.plain])

    @cached_property
    def by_text(self) -> dict[str | None, list[int]]:
        codes: dict[str | None, list[int]] = defaultdict(list)
        for code, one in enumerate(self.plain):
            if not isinstance(one, Number):
                codes[one].append(code)
        return codes

    def find_field(self, stored: tuple[str, str]) -> Field | None:
        """Returns the column with these folded names of its table and itself, if it is in memory."""
        return self._named.get(stored)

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
                is_bool = isinstance(present[0], bool)
                numeric = not is_bool and all(isinstance(cell, int | float | Decimal) for cell in present)
                one = Field(
                    sheet=sheet,
                    name=column.name,
                    sql=f"{source}.{quoted(column.name)}",
                    key=name_stem(column.name),
                    stems=stems_of_name(column.name),
                    codes=np.array([self._codes.setdefault(cell, len(self._codes)) for cell in cells], dtype=np.intp),
                    numeric=numeric,
                    identifies=numeric and "id" in stems_of_name(column.name),
                    order=np.array(cells, dtype=np.float64) if numeric else _ranks(cells, present),
                    dates=None if numeric else read_dates(cells),
                    truths=("FALSE", "TRUE") if is_bool else ("0", "1") * (numeric and {*present} == {0, 1}),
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
                key = text_key(str(self.values[code]))
                if 0 < len(key.split()) <= MAX_VALUE_WORDS:
                    self.texts.add(key, (one, code))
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
