"""A table set is a database of several files: a folder or an archive, with one table in each file.

An archive is unpacked once for each content, among the system's temporary files.
"""

import os
import tempfile
from pathlib import Path

from rewards.sql.files import digest, is_table_set, located, make_own_folder
from rewards.sql.schema import DatabaseUnreadable
from rewards.tables.folders import choose_tables, is_table_name, list_folder, unpack_tables
from rewards.tables.limits import FileUnreadable, settings_file


def list_tables(table_set: str | Path) -> list[Path]:
    """The file of each table, sorted. Raises DatabaseUnreadable."""
    try:
        folder = Path(table_set) if os.path.isdir(table_set) else _unpack(table_set)
        return [folder / name for name in choose_tables(table_set, list_folder(folder))]
    except FileUnreadable as error:
        raise DatabaseUnreadable(str(error)) from error
    except OSError as error:
        raise DatabaseUnreadable(f"{table_set} cannot be unpacked: {error}") from error


def list_database_files(database: str | Path) -> list[Path]:
    """The tables of a folder with their settings, or else the database's own file. Raises DatabaseUnreadable."""
    if not os.path.isdir(database):
        return [Path(database)]
    tables = list_tables(database)
    return [*tables, *filter(os.path.isfile, map(settings_file, tables))]


def find_table_file(database: str, table: str) -> Path | None:
    """The file from which a table is loaded; None in any other kind of database. Raises DatabaseUnreadable."""
    if is_table_set(database):
        return next((file for file in list_tables(database) if file.stem == table), None)
    return Path(database) if is_table_name(database) else None


def _unpack(archive: str | Path) -> Path:
    path, stamp = located(archive)
    folder = make_own_folder("archives") / digest(path, stamp)
    # A cleaner of temporary files may remove single ones, and no table must vanish with them.
    index = folder / ".files"
    if index.is_file() and index.read_text() == ascii(list_folder(folder)):
        return folder
    folder.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=".unpacking-", dir=folder) as scratch:
        unpack_tables(path, Path(scratch))
        names = list_folder(scratch)
        Path(scratch, index.name).write_text(ascii(names))
        for name in (*names, index.name):
            os.replace(Path(scratch, name), folder / name)
    return folder
