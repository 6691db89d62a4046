"""Where the rows of other trainers' data sets have their database. Our readers and our reward for those trainers
look in the same places.
"""

from collections.abc import Mapping

PATH_COLUMNS = ("db_path", "database_path", "db_file", "database_file", "sqlite_path")
SCRIPT_COLUMNS = ("sql_context", "context", "schema")


def find_database_column(row: Mapping[str, object]) -> str:
    """The key under which a row has the path or the script of its database; "database" if there is none."""
    paths = [name for name in ("database", *PATH_COLUMNS) if row.get(name) is not None]
    scripts = [name for name in SCRIPT_COLUMNS if "create table" in str(row.get(name)).casefold()]
    return [*paths, *scripts, "database"][0]
