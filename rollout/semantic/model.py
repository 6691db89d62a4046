"""The semantic model of a database: what can be measured, and by what it can be divided. It is derived from the schema
alone. Names are written as in decomposition.py.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from rewards.sql.schema import DatabaseSchema, Table, fold

_NUMERIC = re.compile(r"INT(?!ERVAL)|REAL|FLOA|DOUB|NUM|DEC")


@dataclass(frozen=True, kw_only=True, slots=True)
class Entity:
    """A table with its dimensions and measures.

    >>> dog = Entity(name="dog", dimensions=("dog.age",), measures=("count(*)", "avg(dog.age)"))
    """

    name: str
    dimensions: tuple[str, ...]
    """Every column."""
    measures: tuple[str, ...]
    """Counts and extremes of every column, and sums and means of the numbers that are no keys."""


def semantic_model(schema: DatabaseSchema) -> tuple[Entity, ...]:
    """One entity for each table and view."""
    return tuple(
        Entity(
            name=fold(table.name),
            dimensions=tuple(fold(f"{table.name}.{column.name}") for column in table.columns),
            measures=("count(*)", *_measures(table)),
        )
        for table in schema.tables
    )


def _measures(table: Table) -> Iterator[str]:
    foreign = {fold(key.column) for key in table.foreign_keys}
    for column in table.columns:
        name = fold(f"{table.name}.{column.name}")
        yield from (f"count({name})", f"count(DISTINCT {name})", f"min({name})", f"max({name})")
        if _NUMERIC.search(column.type) and not column.primary_key and fold(column.name) not in foreign:
            yield from (f"sum({name})", f"avg({name})")
