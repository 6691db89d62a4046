"""Joins SQLite databases into one file, and rewrites their queries for it.

A table whose name is taken gets its database's name before it. Rows, types, primary and foreign keys are kept.
"""

import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path

from sqlglot import exp

from conf.errors import QuorumError
from rewards.sql.dialect import dialect_named
from rewards.sql.schema import Table, fold, identifier
from rewards.sql.sqlite.schema import read_schema

Names = Mapping[str, str]
"""The name of each table in the joined file, by its own folded name."""


def join_databases(files: Sequence[Path], target: Path) -> dict[Path, Names]:
    """Earlier files keep their names. Raises QuorumError."""
    found, taken = dict[Path, Names](), set[str]()
    with closing(sqlite3.connect(target.absolute().as_uri(), uri=True, isolation_level=None)) as joined:
        joined.execute("PRAGMA synchronous = OFF")
        for file in files:
            tables = [table for table in read_schema(file).tables if table.kind == "table"]
            names = found[file] = dict[str, str]()
            for table in tables:
                name = table.name
                while fold(name) in taken:
                    name = f"{file.stem}_{name}"
                names[fold(table.name)] = name
                taken.add(fold(name))
            try:
                joined.execute("ATTACH ? AS own", (f"{file.absolute().as_uri()}?mode=ro",))
                for table in tables:
                    name = f"main.{identifier(names[fold(table.name)])}"
                    joined.execute(f"CREATE TABLE {name} ({_declare(table, names)})")
                    joined.execute(f"INSERT INTO {name} SELECT * FROM own.{identifier(table.name)}")
                joined.execute("DETACH own")
            except sqlite3.Error as error:
                raise QuorumError(f"{file} cannot be copied into {target}: {error}") from error
    return found


def rename_tables(sql: str, names: Names) -> str:
    """A renamed table keeps its old name as an alias, so no column changes. Raises ParseFailure.

    >>> rename_tables("SELECT dog.age FROM dog", {"dog": "kennel_dog"})
    'SELECT dog.age FROM "kennel_dog" AS dog'
    """
    tables = dialect_named("sqlite").parse(sql).find_all(exp.Table)
    for table in sorted(tables, key=lambda one: -one.this.meta["start"]):
        if fold(new := names.get(fold(table.name), table.name)) != fold(table.name):
            start, end = table.this.meta["start"], table.this.meta["end"] + 1
            sql = sql[:start] + identifier(new) + ("" if table.alias else f" AS {sql[start:end]}") + sql[end:]
    return sql


def _declare(table: Table, names: Names) -> str:
    parts = [f"{identifier(column.name)} {column.type}" for column in table.columns]
    if key := [identifier(column.name) for column in table.columns if column.primary_key]:
        parts.append(f"PRIMARY KEY ({', '.join(key)})")
    for one in reversed(table.foreign_keys):  # SQLite lists the last first
        if other := names.get(fold(one.other_table)):
            target = f"{identifier(other)} ({identifier(one.other_column)})"
            parts.append(f"FOREIGN KEY ({identifier(one.column)}) REFERENCES {target}")
    return ", ".join(parts)
