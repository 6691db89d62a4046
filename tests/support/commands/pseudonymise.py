"""Runs `quorum data pseudonymise`, and reads the copy that it makes."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import duckdb

from conf.schema.pseudonyms import PseudonymColumns, PseudonymsConfig
from curation.pseudonyms.__main__ import pseudonymise
from curation.pseudonyms.replacer import Replacer

KEY = b"k" * 32


def replaced(values: list[Any], column: str = "", key: bytes = KEY) -> list[Any]:
    replacer = Replacer(key, PseudonymColumns())
    replacer.value(values, replacer.column("t", column))
    replacer.learning = False
    return list(replacer.value(values, replacer.column("t", column)))


def run(source: Path, **columns: tuple[str, ...]) -> Path:
    key, output = source.parent / "secret.key", source.parent / "out"
    key.write_bytes(KEY)
    pseudonymise(
        PseudonymsConfig(input=str(source), output=str(output), key=str(key), columns=PseudonymColumns(**columns))
    )
    return output


def rows_of(database: Path, sql: str) -> list[Any]:
    if database.suffix == ".duckdb":
        with duckdb.connect(str(database), read_only=True) as duck:
            return duck.execute(sql).fetchall()
    with closing(sqlite3.connect(":memory:" if database.suffix == ".pgsql" else database)) as connection:
        if database.suffix == ".pgsql":
            connection.executescript(database.read_text())
        return connection.execute(sql).fetchall()


def make(database: Path, script: str) -> Path:
    if database.suffix == ".pgsql":
        database.write_text(script)
    elif database.suffix == ".duckdb":
        with duckdb.connect(str(database)) as duck:
            duck.execute(script)
    else:
        with closing(sqlite3.connect(database)) as connection:
            connection.executescript(script)
    return database
