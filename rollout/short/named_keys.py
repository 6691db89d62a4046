"""The keys that only names show, for a database that declares too few and whose joins no gold query has taught.

Nothing is executed, so the rule is narrow: `owner_id` refers to the table `owner`, if that has such an id.
"""

from collections.abc import Sequence
from functools import lru_cache

from rewards.sql.keys import Key
from rewards.sql.repair.keys import component_of
from rewards.sql.schema import Column, DatabaseSchema, Table, fold, name_parts
from rewards.words import name_stem


def find_named_keys(schema: DatabaseSchema, known: Sequence[Key]) -> list[Key]:
    """Only between tables that the known keys do not connect, so no join that these give changes."""
    links = [frozenset((key.child, key.parent)) for key in known]
    return [key for key in _list_named_keys(schema) if key.parent not in component_of(key.child, links)]


@lru_cache(maxsize=16)  # each reply in the short form asks
def _list_named_keys(schema: DatabaseSchema) -> tuple[Key, ...]:
    parents: dict[str, list[tuple[Table, Column]]] = {}
    for table in schema.tables:
        if (own_id := _find_own_id(table)) is not None:
            parents.setdefault(_name_id(table), []).append((table, own_id))
    keys = []
    for child in schema.tables:
        declared = {fold(key.column) for key in child.foreign_keys}
        for column in child.columns:
            named = parents.get(name_stem(column.name), [])
            if len(named) != 1 or fold(column.name) in declared:
                continue
            [(parent, own_id)] = named
            if parent is not child:
                columns = ((column.name, own_id.name),)
                keys.append(Key(child=fold(child.name), parent=fold(parent.name), columns=columns, inferred=True))
    return tuple(keys)


def _name_id(table: Table) -> str:
    return f"{name_stem(name_parts(table.name)[-1])}id"


def _find_own_id(table: Table) -> Column | None:
    """The column `id` or `owner_id` of the table `owner`, unless its primary key is another."""
    candidates = [column for column in table.columns if column.primary_key] or table.columns
    ids = [column for column in candidates if name_stem(column.name) in ("id", _name_id(table))]
    is_part_of_key = len(candidates) > 1 and candidates[0].primary_key
    return ids[0] if len(ids) == 1 and not is_part_of_key else None
