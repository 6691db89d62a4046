"""What a user knows about a database and its schema does not say: the meaning of words, and further joins.

Both stand in the edited semantic model, which is shop.semantic.yaml beside shop.sqlite. Its entities are read by
rollout/semantic/edited.py.
"""

import os
from collections.abc import Iterable, Iterator, Mapping
from difflib import get_close_matches
from functools import lru_cache
from pathlib import Path
from typing import Any, Literal

import yaml
from pydantic import Field

from conf.errors import QuorumError, first_line
from conf.schema.base import Section
from rewards.sql.dialect import Dialect, dialect_named
from rewards.sql.files import on_server
from rewards.sql.query import ParseFailure
from rewards.sql.schema import DatabaseSchema, fold

SUFFIX = ".semantic.yaml"


class Join(Section):
    """Rows of `table` refer to rows of `to`. `columns` maps the columns of the first to those of the second."""

    table: str
    to: str
    columns: dict[str, str] = Field(min_length=1)
    cardinality: Literal["one_to_one", "many_to_one", "one_to_many", "many_to_many"] | None = None
    orphans: float | None = None
    """Share of the references that find no row."""

    @property
    def text(self) -> str:
        return f"{self.table}({', '.join(self.columns)}) -> {self.to}({', '.join(self.columns.values())})"


class Stated(Section):
    """The file. Each part may be missing.

    >>> Stated(glossary={"revenue": "item.price * item.quantity"}).joins
    ()
    """

    glossary: dict[str, str] = Field(default_factory=dict)
    """For each term, the SQL expression or condition that it means."""
    joins: tuple[Join, ...] = ()
    entities: tuple[dict[str, Any], ...] = ()


def file_beside(database: str) -> Path | None:
    """The edited semantic model of a database, if it has one."""
    file = os.path.splitext(database)[0] + SUFFIX
    return Path(file) if not on_server(database) and os.path.isfile(file) else None


def stated(database: str, dialect: Dialect) -> Stated | None:
    """The file beside a database as it is now; None without one. Raises QuorumError if it does not fit the schema."""
    if (file := file_beside(database)) is None:
        return None
    try:
        return _checked(file, file.read_bytes(), dialect.schema(database), dialect.name)
    except OSError as error:
        raise QuorumError(f"{file} cannot be read: {error.strerror}") from error


@lru_cache(maxsize=256)
def _checked(file: Path, content: bytes, schema: DatabaseSchema, engine: str) -> Stated:
    dialect = dialect_named(engine)
    try:
        found = Stated.model_validate(yaml.safe_load(content) or {})
    except yaml.YAMLError as error:
        raise QuorumError(f"{file} is no YAML: {' '.join(str(error).split())}") from error
    except ValueError as error:
        raise QuorumError(f"{file}: {first_line(error, otherwise='it cannot be read')}") from error
    for fault in glossary_faults(found.glossary, schema, dialect):
        raise QuorumError(f"{file}: {fault}")
    for join in found.joins:
        for table, columns in ((join.table, join.columns.keys()), (join.to, join.columns.values())):
            for fault in unknown_names(table, columns, schema):
                raise QuorumError(f"{file}: the join of {join.table} to {join.to}: {fault}")
    return found


def glossary_faults(glossary: Mapping[str, str], schema: DatabaseSchema, dialect: Dialect) -> Iterator[str]:
    """One sentence for each meaning that is no SQL expression, and for each unknown name in one."""
    from sqlglot import exp  # most prompts are made without it

    everywhere = {fold(column.name) for table in schema.tables for column in table.columns}
    for term, meaning in glossary.items():
        try:
            tree = dialect.parse(f"SELECT ({meaning})") if meaning.strip() else None
        except ParseFailure:
            tree = None
        if tree is None:
            yield f"the glossary's {term!r} must be SQL, such as item.price * item.quantity or shop.country = 'FR'"
            continue
        tables = {fold(table.alias_or_name): table.name for table in tree.find_all(exp.Table)}
        found = [fault for table in tables.values() for fault in unknown_names(table, (), schema)]
        for column in tree.find_all(exp.Column):
            names = () if column.is_star else (column.name,)
            if column.table:
                table = ".".join(part.name for part in column.parts[:-1])
                found += unknown_names(tables.get(fold(table), table), names, schema)
            elif names and fold(column.name) not in everywhere:
                found.append(f"no table has a column {column.name}{_nearest(column.name, sorted(everywhere))}")
        yield from (f"the glossary's {term!r}: {fault}" for fault in found)


def unknown_names(table: str, columns: Iterable[str], schema: DatabaseSchema) -> Iterator[str]:
    """One sentence if the schema lacks the table, or else one for each column that the table lacks."""
    known = {fold(one.name): [fold(column.name) for column in one.columns] for one in schema.tables}
    if (own := known.get(fold(table))) is None:
        yield f"there is no table {table}{_nearest(table, known)}"
    else:
        yield from (f"{table} has no column {name}{_nearest(name, own)}" for name in columns if fold(name) not in own)


def _nearest(name: str, known: Iterable[str]) -> str:
    return "".join(f", but {other}" for other in get_close_matches(fold(name), known, n=1))


def undeclared(joins: Iterable[Join], schema: DatabaseSchema) -> list[Join]:
    """The joins that are no foreign keys, with their names as the schema writes them. All names must be known."""
    tables, found = {fold(table.name): table for table in schema.tables}, list[Join]()
    for join in joins:
        child, parent = tables[fold(join.table)], tables[fold(join.to)]
        declared = {(fold(key.column), fold(key.other_table), fold(key.other_column)) for key in child.foreign_keys}
        if any((fold(here), fold(join.to), fold(there)) not in declared for here, there in join.columns.items()):
            own, other = ({fold(column.name): column.name for column in table.columns} for table in (child, parent))
            columns = {own[fold(here)]: other[fold(there)] for here, there in join.columns.items()}
            # Validation would make a plain text of a name that has a schema.
            found.append(join.model_copy(update={"table": child.name, "to": parent.name, "columns": columns}))
    return found
