"""Finds the database files that DuckDB can read: its own, and files with one table (CSV, TSV, xlsx, Parquet). Each of
those becomes a table in a DuckDB file.

An open database has no access to other files (settings.py), so a table must be loaded before. It is loaded once for
each content, into a folder of this user in the system's temporary files, and published by rename. The originals are
only read.
"""

import json
import logging
import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from hashlib import blake2b
from pathlib import Path

import duckdb

from conf.events import FILE_NOTES
from rewards.sql import files
from rewards.sql.duckdb.settings import closed
from rewards.sql.files import TABLE_SUFFIXES, Stamp, digest, make_own_folder
from rewards.sql.schema import DatabaseUnreadable
from rewards.tables.limits import FileUnreadable, check_size, settings_file

READ_MIB = 512
"""Memory of a connection that reads a schema, and of one that loads a table, MiB."""
READER_VERSION = 3
"""Raise it when rewards/tables reads a file in another way, so that tables are loaded again."""


State = tuple[Stamp, Stamp | None]
"""The state of a file and of its log, which contains rows that DuckDB has not merged yet. A table has its
settings in place of a log."""

_refused: dict[tuple[str, State, tuple[str, ...]], str] = {}
"""Why tables were refused. Each question about one would otherwise read it again."""

logger = logging.getLogger(FILE_NOTES)


def located(database: str | Path) -> tuple[str, State]:
    """A file's absolute path and its state. Raises DatabaseUnreadable."""
    path, stamp = files.located(database)
    log = _companion(path)
    return path, (stamp, files.located(log)[1] if os.path.exists(log) else None)


def _companion(path: str) -> str:
    return str(settings_file(path)) if _is_table(path) else f"{path}.wal"


def content_key(database: str | Path) -> str:
    """A name for the content of a database and its log. For a CSV or Parquet file it includes the file's name, because
    that is the table's name. Raises DatabaseUnreadable.
    """
    path, (stamp, log) = located(database)
    if _is_table(path):
        return f"table-{_table_key(path, (stamp, log))}-{Path(path).stem}"
    return f"duckdb-{digest(path, stamp)}" + ("" if log is None else f"-wal-{digest(f'{path}.wal', log)}")


def readable(database: str | Path, *, text: Sequence[str] = ()) -> str:
    """The DuckDB file to open for a database. `text`: columns of a table's file that are known to hold texts. Raises
    DatabaseUnreadable.
    """
    path, state = located(database)
    return _loaded(path, state, tuple(text)) if _is_table(path) else path


@contextmanager
def opened(database: str | Path) -> Iterator[duckdb.DuckDBPyConnection]:
    """A read-only connection that can read no other file. Raises DatabaseUnreadable, also for errors in the block."""
    try:
        with duckdb.connect(readable(database), read_only=True, config=closed(READ_MIB)) as connection:
            yield connection
    except duckdb.Error as error:
        raise DatabaseUnreadable(f"{database} cannot be read as a DuckDB database: {_first_line(error)}") from error


def _is_table(path: str) -> bool:
    return path.lower().endswith(TABLE_SUFFIXES)


def _loaded(path: str, state: State, text: tuple[str, ...]) -> str:
    """The DuckDB file with the rows of a table's file. The table has the file's name without its ending."""
    if (path, state, text) in _refused:
        raise DatabaseUnreadable(_refused[path, state, text])
    name, suffix = Path(path).stem, Path(path).suffix.lower()
    real = Path(path).resolve()
    # Messages name the user's file, not the link by which `ask` calls it df.
    file = real if os.path.islink(path) and real.suffix.lower() == suffix else Path(path)
    try:
        key = repr((_table_key(path, state), file.name, text, duckdb.__version__, READER_VERSION))
        target = make_own_folder("tables") / blake2b(key.encode(), digest_size=16).hexdigest() / f"{name}.duckdb"
        told = target.with_suffix(".json")
        if not (target.is_file() and told.is_file()):
            target.parent.mkdir(exist_ok=True)
            with tempfile.TemporaryDirectory(prefix=".loading-", dir=target.parent) as scratch:
                load_file(file, name, Path(scratch), text)
                os.replace(Path(scratch) / "told", told)
                os.replace(Path(scratch) / "loaded", target)
        _tell(file, told)
        return str(target)
    except FileUnreadable as error:
        _refused[path, state, text] = str(error)
        raise DatabaseUnreadable(str(error)) from error
    except (OSError, duckdb.Error) as error:
        raise DatabaseUnreadable(f"{file} cannot be loaded as a table: {_first_line(error)}") from error


def load_file(file: Path, name: str, scratch: Path, text: Sequence[str] = ()) -> None:
    """Writes the database `loaded` with the table `name` into an empty folder, and `told`, the lines for the user."""
    from rewards.tables.load import load_table  # most processes only open databases

    config = {"threads": "1", "memory_limit": f"{READ_MIB}MiB"}
    with duckdb.connect(str(scratch / "loaded"), config={**config}) as connection:
        connection.execute("SET enable_progress_bar = false")  # it would be drawn among a command's results
        escaped = name.replace('"', '""')
        loaded = load_table(connection, file, f'"{escaped}"', scratch, text=text)
    (scratch / "told").write_text(json.dumps([loaded.summary, *loaded.notes]), encoding="utf-8")


@cache
def _tell(file: Path, told: Path) -> None:
    """Logs how a table was read, once in a process, also if an earlier command has loaded it."""
    for line in json.loads(told.read_text(encoding="utf-8")):
        logger.warning("%s %s", file, line)


def _table_key(path: str, state: State) -> str:
    stamp, settings = state
    if not path.lower().endswith(".parquet"):
        try:
            check_size(Path(path))  # before the digest reads all of it
        except FileUnreadable as error:
            raise DatabaseUnreadable(str(error)) from error
    return digest(path, stamp) + ("" if settings is None else f"-{digest(_companion(path), settings)}")


def _first_line(error: Exception) -> str:
    return str(error).partition("\n")[0]
