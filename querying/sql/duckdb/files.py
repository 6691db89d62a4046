"""Finds the database files that DuckDB can read: its own, and files with one table (CSV, TSV, xlsx, Parquet). Each of
those becomes a table in a DuckDB file. The tables of a folder or archive (querying/sql/table_sets.py) share one.

An open database has no access to other files (settings.py), so a table must be loaded before. It is loaded once for
each content, into a folder of this user in the system's temporary files, and published by rename. The originals are
only read.
"""

import json
import logging
import os
import re
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from functools import cache, lru_cache, partial
from hashlib import blake2b
from pathlib import Path

import duckdb
from pydantic import TypeAdapter

from conf.runtime.events import FILE_NOTES
from conf.runtime.output import move_into_place
from querying.sql import files
from querying.sql.duckdb.settings import closed
from querying.sql.files import Stamp, digest, is_single_table, is_table_set, make_own_folder, survey_tables
from querying.sql.schema import DatabaseUnreadable, identifier
from querying.sql.table_sets import locate_tables
from querying.tables.choices import NO_ASSUMPTION, Assumption, OpenChoice
from querying.tables.folders import ARCHIVE_SUFFIXES, TABLE_SUFFIXES
from querying.tables.layout import describe_unread, find_common_folder, strip_endings
from querying.tables.limits import FileUnreadable, check_size, settings_file
from querying.tables.settings import TableSettings
from querying.tables.writer import Connect, open_writer

READ_MIB = 512
"""Memory of a connection that reads a schema, and of one that loads a table, MiB."""
READER_VERSION = 12
"""Raise it when querying/tables reads a file in another way, so that tables are loaded again."""
TOLD_CHOICES = 10
KEY_MARK = "/0.10.0"
"""Ends the content key of tables. Change it when the same files give other tables: begun runs then go on unchecked
(records/run/identity.py)."""
_SET_ENDING = re.compile(f"(?i)(?<=.)({'|'.join(map(re.escape, (*ARCHIVE_SUFFIXES, *TABLE_SUFFIXES)))})$")

FileState = tuple[Stamp, Stamp | None]
"""The state of a file and of its log, which contains rows that DuckDB has not merged yet. A table has its
settings in place of a log."""
Tables = tuple[tuple[str, str, FileState], ...]
"""Each table of a set: its path in the set, its file, and the state of that."""
State = FileState | Tables

_refused: dict[tuple[str, State, tuple[str, ...]], str] = {}
"""Why tables were refused. Each question about one would otherwise read it again."""

logger = logging.getLogger(FILE_NOTES)


@dataclass(frozen=True, kw_only=True, slots=True)
class Findings:
    """What loading has shown. It is kept beside the DuckDB file."""

    lines: Sequence[str]
    """For the user. Each continues a sentence that begins with the database's name."""
    dates: str | None = None
    """The order of day and month on which the columns and files agree."""
    decimal: str | None = None
    """The decimal mark on which the columns of a single file agree."""
    choices: Sequence[OpenChoice] = ()


_FINDINGS = TypeAdapter(Findings)


def located(database: str | Path) -> tuple[str, State]:
    """A database's absolute path and its state. Raises DatabaseUnreadable."""
    if is_table_set(database):
        return os.path.abspath(database), _locate_tables(database)
    return _locate_file(database)


def _locate_tables(table_set: str | Path) -> Tables:
    folder, paths = locate_tables(table_set)
    return tuple((path, *_locate_file(folder / path)) for path in paths)


def _locate_file(database: str | Path) -> tuple[str, FileState]:
    path, stamp = files.located(database)
    log = _companion(path)
    return path, (stamp, files.located(log)[1] if os.path.exists(log) else None)


def _companion(path: str) -> str:
    return str(settings_file(path)) if is_single_table(path) else f"{path}.wal"


def content_key(database: str | Path) -> str:
    """A name for the content of a database and its log. For a CSV or Parquet file it includes the file's name, because
    that is the table's name. Raises DatabaseUnreadable.
    """
    if is_table_set(database) and not (is_single_table(database) and os.path.isfile(database)):
        return f"tables-{_set_key(_locate_tables(database))}{KEY_MARK}"
    path, (stamp, log) = _locate_file(database)
    if is_single_table(path):
        return f"table-{_table_key(path, (stamp, log))}-{strip_endings(path)}{KEY_MARK}"
    return f"duckdb-{digest(path, stamp)}" + ("" if log is None else f"-wal-{digest(f'{path}.wal', log)}")


def readable(database: str | Path, *, text: Sequence[str] = (), assumed: Assumption = NO_ASSUMPTION) -> str:
    """The DuckDB file to open for a database. `text`: columns of a table's file that are known to hold texts.
    `assumed`: how to read what the files leave open. Raises DatabaseUnreadable.
    """
    if is_table_set(database):
        return _load_set(os.path.abspath(database), tuple(text), assumed)
    path, state = _locate_file(database)
    return _loaded(path, state, tuple(text), assumed) if is_single_table(path) else path


@contextmanager
def opened(database: str | Path) -> Iterator[duckdb.DuckDBPyConnection]:
    """A read-only connection that can read no other file. Raises DatabaseUnreadable, also for errors in the block."""
    try:
        with duckdb.connect(readable(database), read_only=True, config=closed(READ_MIB)) as connection:
            yield connection
    except duckdb.Error as error:
        raise DatabaseUnreadable(f"{database} cannot be read as a DuckDB database: {_first_line(error)}") from error


def _loaded(path: str, state: FileState, text: tuple[str, ...], assumed: Assumption) -> str:
    """The DuckDB file with the rows of a table's file. The table has the file's name without its ending."""
    known = path, state, text
    if known in _refused:
        raise DatabaseUnreadable(_refused[known])
    name, suffix = strip_endings(path), Path(path).suffix.lower()
    real = Path(path).resolve()
    # Messages name the user's file, not the link by which `ask` calls it df.
    file = real if os.path.islink(path) and real.suffix.lower() == suffix else Path(path)
    try:
        load = partial(load_file, file, name, text=text, assumed=assumed)
        return _load_once(file, (_table_key(path, state), file.name, text), name, load, assumed)
    except FileUnreadable as error:
        _refused[known] = str(error)
        raise DatabaseUnreadable(str(error)) from error
    except (OSError, duckdb.Error) as error:
        raise DatabaseUnreadable(f"{file} cannot be loaded as a table: {_first_line(error)}") from error


def _load_set(path: str, text: tuple[str, ...], assumed: Assumption) -> str:
    """The DuckDB file with all tables of a folder or archive."""
    tables = _locate_tables(path)
    known = path, tables, text
    if known in _refused:
        raise DatabaseUnreadable(_refused[known])
    paths = [inner for inner, _, _ in tables]
    folder = Path(tables[0][1].removesuffix(paths[0]))
    is_unpacked = Path(path) not in (folder, folder / paths[0])
    name = _SET_ENDING.sub("", os.path.basename(path))  # a table of several files may be named after it
    try:
        load = partial(_load_all, folder, paths, name, text, assumed)
        loaded = _load_once(Path(path), (_set_key(tables), name, paths[0], text), "table_set", load, assumed)
        _tell_unread(path)
    except FileUnreadable as error:
        # Messages name the user's archive, not the folder into which it was unpacked.
        packed = str(error).replace(f"{folder}/{find_common_folder(paths)}", f"{path}/").replace(str(folder), path)
        _refused[known] = packed if is_unpacked else str(error)
        raise DatabaseUnreadable(_refused[known]) from error
    except (OSError, duckdb.Error) as error:
        raise DatabaseUnreadable(f"{path} cannot be loaded: {_first_line(error)}") from error
    return loaded


def read_findings(database: str | Path, *, text: Sequence[str] = ()) -> Findings:
    """For a table's file, a folder or an archive. `text` is that of `readable`. Raises DatabaseUnreadable."""
    return _read_findings(Path(readable(database, text=text)).with_suffix(".json"))


@lru_cache(maxsize=512)
def _read_findings(file: Path) -> Findings:
    """The file's folder is named after the content."""
    return _FINDINGS.validate_python(json.loads(file.read_bytes()))


def _load_once(
    source: Path, content: tuple[object, ...], name: str, load: Callable[[Path], None], assumed: Assumption
) -> str:
    """The DuckDB file `name` for this content. If there is none, `load` fills a folder as `load_file` does."""
    key = repr((*content, assumed, duckdb.__version__, READER_VERSION))
    target = make_own_folder("tables") / blake2b(key.encode(), digest_size=16).hexdigest() / f"{name}.duckdb"
    told = target.with_suffix(".json")
    if not (target.is_file() and told.is_file()):
        target.parent.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=".loading-", dir=target.parent) as scratch:
            load(Path(scratch))
            move_into_place(Path(scratch) / "told", told)
            move_into_place(Path(scratch) / "loaded", target)
    if assumed == NO_ASSUMPTION:
        _tell(source, told)
    return str(target)


def _load_all(
    folder: Path, paths: Sequence[str], name: str, text: Sequence[str], assumed: Assumption, scratch: Path
) -> None:
    from querying.tables.load_set import load_set  # most processes only open databases

    with open_writer(scratch / "loaded", READ_MIB) as connect:
        loaded = load_set(connect, folder, paths, name, scratch, assumed, text)
        _write_findings(connect, scratch, Findings(lines=loaded.lines, dates=loaded.dates, choices=loaded.choices))


def load_file(
    file: Path, name: str, scratch: Path, text: Sequence[str] = (), assumed: Assumption = NO_ASSUMPTION
) -> None:
    """Writes the database `loaded` with the table `name` into an empty folder, and its findings as `told`."""
    from querying.tables.load import load_table  # most processes only open databases

    with open_writer(scratch / "loaded", READ_MIB) as connect:
        with connect() as connection:
            loaded = load_table(connection, file, identifier(name), scratch, text=text, assumed=assumed)
        shown = loaded.shown.complete(TableSettings())
        lines = [loaded.summary, *loaded.notes]
        findings = Findings(lines=lines, dates=shown.dates, decimal=shown.decimal, choices=loaded.choices)
        _write_findings(connect, scratch, findings)


def _write_findings(connect: Connect, scratch: Path, findings: Findings) -> None:
    """Adds the currencies, which only whole tables show, and tells the user of the open choices."""
    from querying.tables.currency_columns import find_currency_choices

    with connect() as connection:
        choices = [*findings.choices, *find_currency_choices(connection)]
    causes = list(dict.fromkeys(choice.cause for choice in choices))[:TOLD_CHOICES]
    lines = [*findings.lines, *(f"gives no answer that depends on {cause}" for cause in causes)]
    written = json.dumps(asdict(replace(findings, lines=lines, choices=choices)))
    (scratch / "told").write_text(written, encoding="utf-8")


@cache
def _tell(file: Path, told: Path) -> None:
    """Logs how a table was read, once in a process, also if an earlier command has loaded it."""
    for line in _read_findings(told).lines:
        logger.warning("%s %s", file, line)


@cache
def _tell_unread(table_set: str) -> None:
    for line in describe_unread(*survey_tables(table_set)):
        logger.warning("%s %s", table_set, line)


@lru_cache(maxsize=512)
def _set_key(tables: Tables) -> str:
    """An archive has the key of its folder."""
    around = find_common_folder([path for path, _, _ in tables])
    keys = [(path.removeprefix(around), _table_key(file, state)) for path, file, state in tables]
    return blake2b(ascii(keys).encode(), digest_size=16).hexdigest()


def _table_key(path: str, state: FileState) -> str:
    stamp, settings = state
    if not path.lower().endswith(".parquet"):
        try:
            check_size(Path(path))  # before the digest reads all of it
        except FileUnreadable as error:
            raise DatabaseUnreadable(str(error)) from error
    return digest(path, stamp) + ("" if settings is None else f"-{digest(_companion(path), settings)}")


def _first_line(error: Exception) -> str:
    return str(error).partition("\n")[0]
