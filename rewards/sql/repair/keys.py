"""The keys along which tables are joined, and the shortest paths over them."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from rewards.sql.dialect import Dialect
from rewards.sql.glossary import stated, undeclared
from rewards.sql.schema import DatabaseSchema, fold

MAX_PATHS = 16
"""Most paths of one length that are followed to one table."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Key:
    """A foreign key. Tables have folded names."""

    child: str
    parent: str
    columns: tuple[tuple[str, str], ...]
    """Pairs of the child's and the parent's column."""
    inferred: bool = False

    def other(self, table: str) -> str:
        return self.parent if table == self.child else self.child


def declared_keys(schema: DatabaseSchema) -> tuple[Key, ...]:
    """The foreign keys whose tables and columns exist. Columns that together refer to a primary key are one key."""
    tables = {fold(table.name): table for table in schema.tables}
    keys: list[Key] = []
    for child, table in tables.items():
        pairs: dict[str, list[tuple[str, str]]] = {}
        for key in dict.fromkeys(table.foreign_keys):
            parent = tables.get(fold(key.other_table))
            stored = {fold(column.name): column.name for column in parent.columns} if parent else {}
            if fold(key.other_column) in stored:
                pairs.setdefault(fold(key.other_table), []).append((key.column, stored[fold(key.other_column)]))
        for name, found in pairs.items():
            primary = sorted(column.name for column in tables[name].columns if column.primary_key)
            groups = [found] if sorted(there for _, there in found) == primary else [[pair] for pair in found]
            keys += [Key(child=child, parent=name, columns=tuple(group)) for group in groups]
    return tuple(keys)


def stated_keys(database: str, dialect: Dialect) -> tuple[Key, ...]:
    """The joins that only the edited semantic model beside the database has. Raises QuorumError."""
    found = stated(database, dialect)
    joins = undeclared(found.joins, dialect.schema(database)) if found else []
    return tuple(Key(child=fold(one.table), parent=fold(one.to), columns=tuple(one.columns.items())) for one in joins)


def is_key(keys: Sequence[Key], left: tuple[str, str], right: tuple[str, str]) -> bool:
    """Whether one of two folded (table, column) pairs refers to the other, or both refer to the same column."""
    links = [((key.child, fold(own)), (key.parent, fold(other))) for key in keys for own, other in key.columns]
    targets = [{column, *(parent for child, parent in links if child == column)} for column in (left, right)]
    return bool(targets[0] & targets[1])


def shortest_paths(keys: Sequence[Key], start: str, goals: Collection[str]) -> list[tuple[Key, ...]]:
    """All paths of the fewest keys, at least one, from a table to any of the goals; none if no goal can be reached."""
    paths: dict[str, list[tuple[Key, ...]]] = {start: [()]}
    seen = {start}
    while paths:
        longer: dict[str, list[tuple[Key, ...]]] = {}
        for table, known in paths.items():
            for key in keys:
                end = key.other(table)
                if table in (key.child, key.parent) and (end not in seen or end == table == start):
                    longer.setdefault(end, []).extend((*path, key) for path in known[:MAX_PATHS])
        if reached := [path for table, found in longer.items() if table in goals for path in found]:
            return reached
        paths = {table: found for table, found in longer.items() if table not in seen}
        seen |= set(paths)
    return []
