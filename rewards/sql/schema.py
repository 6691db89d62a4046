"""A database's schema for prompts, the atomic component and the memory component. It is the same for every engine.

The engine's dialect reads it (rewards/sql/dialect.py).
"""

from dataclasses import dataclass
from typing import Literal

from conf.errors import QuorumError


def fold(name: str) -> str:
    """A name as SQL compares it: ASCII letters in lower case, all others as they are."""
    return name.lower() if name.isascii() else "".join(c.lower() if c.isascii() else c for c in name)


class DatabaseUnreadable(QuorumError):
    """The database is missing, damaged or of another engine. This is a failure of the infrastructure, never a score."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Column:
    name: str
    type: str
    """Declared type in upper case; '' when none is declared."""
    primary_key: bool = False
    generated: bool = False
    """Computed from other columns: it can be read, never written."""
    comment: str = ""
    """The text of COMMENT ON, which SQLite does not have."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ForeignKey:
    """One column of a foreign key. If the key names no columns of the other table, it refers to its primary key."""

    column: str
    other_table: str
    other_column: str


Kind = Literal["table", "view", "virtual"]


@dataclass(frozen=True, kw_only=True, slots=True)
class Table:
    """A relation that queries can read: a table, a view or a virtual table."""

    name: str
    columns: tuple[Column, ...]
    foreign_keys: tuple[ForeignKey, ...] = ()
    kind: Kind = "table"
    without_rowid: bool = False
    comment: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class DatabaseSchema:
    tables: tuple[Table, ...]
    """In the order in which they were made, views after all others."""
