"""The columns of a database as prompts and schema linking see them. rollout/prompt/schema.py reads and writes them."""

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace

from querying.sql.schema import WholeKey, fold, write_parts

Quoted = Callable[[str], str]
"""Writes a name as a query needs it: `Dialect.quoted`."""
NAMES = re.compile(r"""'(?:[^']|'')*'|"(?:[^"]|"")*"|`[^`]*`|\[[^\]]*\]|\b[^\W\d]\w*\b(?!\s*\()""")
"""Matches the texts and quoted names of a query, and its words that are no function."""
KEPT_DATABASES = 256
"""For so many databases, the parts of a prompt keep their rows, cells or features. All of Spider's or BIRD's fit, and
a run over thousands of tables does not grow with each step."""


@dataclass(frozen=True, kw_only=True, slots=True)
class DescribedColumn:
    table: str
    name: str
    type: str
    primary_key: bool = False
    references: tuple[str, str] | None = None
    """(other table, other column) of a foreign key."""
    referenced: bool = False
    """Another table's foreign key points here."""
    view: bool = False
    """The table is a view."""
    examples: tuple[str, ...] = ()
    """SQL literals."""
    keys: tuple[WholeKey, ...] = ()
    """All foreign keys of its table, where `references` cannot tell them: one has several columns, or two share one."""
    comment: str = ""
    table_comment: str = ""
    """The texts of COMMENT ON, in one line."""

    @property
    def is_key(self) -> bool:
        return self.primary_key or self.references is not None or self.referenced

    @property
    def stored(self) -> tuple[str, str]:
        """The names of its table and itself in the database, folded."""
        return fold(self.table), fold(self.name)


@dataclass(frozen=True, kw_only=True, slots=True)
class RenamedColumn(DescribedColumn):
    """A column that a prompt shows under other names than its own."""

    original: DescribedColumn

    @property
    def stored(self) -> tuple[str, str]:
        return self.original.stored


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyTarget(DescribedColumn):
    """A column of a table that is not described. It appears only in the foreign keys that point to it."""


Described = tuple[DescribedColumn, ...]
"""Columns of all tables, in the order of the database; a table is a run of columns with its name."""


def by_table(columns: Iterable[DescribedColumn]) -> dict[str, list[DescribedColumn]]:
    """The columns to describe, grouped by table, both in their given order."""
    tables: dict[str, list[DescribedColumn]] = {}
    for column in columns:
        if not isinstance(column, KeyTarget):
            tables.setdefault(column.table, []).append(column)
    return tables


def one_table(columns: Sequence[DescribedColumn], table: str) -> Described:
    """The columns of one table, and what is needed of the others to show its foreign keys."""
    targets = (KeyTarget(table=c.table, name=c.name, type=c.type) for c in columns if c.referenced and c.table != table)
    return (*(c for c in columns if c.table == table), *targets)


def foreign_keys(columns: Iterable[DescribedColumn]) -> list[tuple[DescribedColumn, DescribedColumn]]:
    """The pairs (referring column, referenced column) of which both are shown."""
    columns = tuple(columns)
    by_name = {(fold(c.table), fold(c.name)): c for c in columns}
    pairs = []
    for column in columns:
        if column.references is not None:
            other = by_name.get((fold(column.references[0]), fold(column.references[1])))
            if other is not None:
                pairs.append((column, other))
    return pairs


def whole_keys(columns: Sequence[DescribedColumn]) -> dict[str, list[WholeKey]]:
    """The foreign keys of each table of which all columns are shown, on both sides."""
    shown = {(fold(c.table), fold(c.name)) for c in columns}
    found: dict[str, list[WholeKey]] = {column.table: [] for column in columns}
    for a, b in foreign_keys(columns):
        found[a.table].append(WholeKey(columns=(a.name,), other_table=b.table, other_columns=(b.name,)))
    for table, own in by_table(columns).items():
        if own[0].keys:
            found[table] = [
                key
                for key in own[0].keys
                if all((fold(table), fold(name)) in shown for name in key.columns)
                and all((fold(key.other_table), fold(name)) in shown for name in key.other_columns)
            ]
    return found


def without_comments(columns: Iterable[DescribedColumn]) -> Described:
    """The same columns without the texts of COMMENT ON."""
    return tuple(replace(c, comment="", table_comment="") if c.comment or c.table_comment else c for c in columns)


def lower_case(quoted: Quoted) -> Quoted:
    """Like `quoted`, but a name that needs no quotes is written in lower case, which every engine reads alike.

    >>> lower_case(str)("Pet_Type")
    'pet_type'
    """
    return lambda name: write_parts(name, lambda part: fold(part) if quoted(part) == part else quoted(part))
