"""Schema, example values and declarations of a DuckDB database, and how its names are written.

Only the schema `main` counts, since other tables need their schema's name. Views are left out when DuckDB cannot bind
them without reading other files. Nothing that a view computes runs here.
"""

from functools import lru_cache

import duckdb

from rewards.sql.declarations import columns_of
from rewards.sql.duckdb import made
from rewards.sql.duckdb.files import State, located, opened
from rewards.sql.examples import SAMPLED_ROWS, drawn, literal
from rewards.sql.schema import Column, DatabaseSchema, ForeignKey, Table, fold

_COLUMNS = (
    "SELECT table_name, column_name, data_type, is_generated, comment FROM duckdb_columns() "
    "WHERE database_name = current_database() AND schema_name = 'main' AND NOT internal "
    "ORDER BY table_oid, column_index"
)
_CONSTRAINTS = (
    "SELECT table_name, constraint_type, constraint_column_names, referenced_table, referenced_column_names "
    "FROM duckdb_constraints() WHERE database_name = current_database() AND schema_name = 'main' "
    "AND constraint_type IN ('PRIMARY KEY', 'FOREIGN KEY') ORDER BY table_oid, constraint_index"
)
_VIEWS = (
    "SELECT view_name, sql FROM duckdb_views() "
    "WHERE database_name = current_database() AND schema_name = 'main' AND NOT internal"
)
_COMMENTS = (
    "SELECT table_name, comment FROM duckdb_tables() WHERE database_name = current_database() AND schema_name = 'main'"
)
_MACROS = "SELECT function_name, macro_definition FROM duckdb_functions() WHERE NOT internal"
_RESERVED = frozenset(
    "all analyse analyze and any anti array as asc asof asymmetric between both by case cast check collate column "
    "constraint create cross current_date current_time current_timestamp default deferrable desc describe "
    "distinct do else end except exists extract false fetch for foreign from full glob group having ilike in "
    "initially inner intersect interval into is isnull join lambda lateral left like limit localtime "
    "localtimestamp map natural not notnull null offset on only or order outer overlaps pivot pivot_longer "
    "pivot_wider placing positional primary qualify references returning right row select semi show similar some "
    "struct summarize symmetric table tablesample then to trailing true try_cast union unique unpivot using "
    "values variadic when where window with".split()
)
"""Words that DuckDB refuses as bare names of a column or a table somewhere in a query, or reads as something else."""


def identifier(name: str) -> str:
    """A name in double quotes."""
    escaped = name.replace('"', '""')
    return f'"{escaped}"'


def quoted(name: str) -> str:
    """A name as SQL needs it: in double quotes unless it is a plain word that DuckDB does not reserve."""
    plain = name.isidentifier() and name.isascii() and name.lower() not in _RESERVED
    return name if plain else identifier(name)


def read_schema(database: str) -> DatabaseSchema:
    """Tables in the order in which they were made, then views. Raises DatabaseUnreadable."""
    return _schema(*located(database))


@lru_cache(maxsize=512)
def _schema(path: str, state: State) -> DatabaseSchema:
    with opened(path) as connection:
        return DatabaseSchema(tables=_tables(connection))


def _tables(connection: duckdb.DuckDBPyConnection) -> tuple[Table, ...]:
    keys: dict[str, set[str]] = {}
    foreign: dict[str, list[ForeignKey]] = {}
    for table, kind, own, other, others in connection.execute(_CONSTRAINTS).fetchall():
        if kind == "PRIMARY KEY":
            keys.setdefault(table, set()).update(own)
        else:
            pairs = zip(own, others, strict=True)
            found = [ForeignKey(column=column, other_table=other, other_column=there) for column, there in pairs]
            foreign.setdefault(table, []).extend(found)
    columns: dict[str, list[Column]] = {}
    for table, name, kind, generated, comment in connection.execute(_COLUMNS).fetchall():
        key = name in keys.get(table, ())
        columns.setdefault(table, []).append(
            Column(name=name, type=kind, primary_key=key, generated=bool(generated), comment=comment or "")
        )
    views = {name for name, _ in connection.execute(_VIEWS).fetchall()}
    comments = dict(connection.execute(_COMMENTS).fetchall())
    found_tables = [
        Table(
            name=name,
            columns=tuple(own),
            foreign_keys=tuple(foreign.get(name, ())),
            kind="view" if name in views else "table",
            comment=comments.get(name) or "",
        )
        for name, own in columns.items()
        if name not in views or _binds(connection, f"SELECT * FROM {identifier(name)}")
    ]
    return tuple(sorted(found_tables, key=lambda table: table.kind == "view"))


def _binds(connection: duckdb.DuckDBPyConnection, sql: str) -> bool:
    """Whether a text is one query of which DuckDB knows all names and may read what it reads; it does not run."""
    try:
        statements = duckdb.extract_statements(f"DESCRIBE {sql}")
        if len(statements) != 1:
            return False
        connection.execute(statements[0])
        return True
    except duckdb.Error:
        return False


def examples(database: str, table: Table, count: int) -> tuple[tuple[str, ...], ...]:
    """For each column of a table at most `count` of its values, as SQL literals. Raises DatabaseUnreadable."""
    if table.kind == "view" or not count:
        return ((),) * len(table.columns)
    names = ", ".join(identifier(column.name) for column in table.columns)
    with opened(database) as connection:
        rows = connection.execute(f"SELECT {names} FROM {identifier(table.name)} LIMIT {SAMPLED_ROWS}").fetchall()
    cells = zip(*rows, strict=True) if rows else ((),) * len(table.columns)
    return tuple(drawn((text for cell in column if (text := literal(cell)) is not None), count) for column in cells)


def declarations(database: str) -> dict[str, str]:
    """SQL of the database's views and macros by their folded names. Raises DatabaseUnreadable."""
    return _declarations(*located(database))


@lru_cache(maxsize=512)
def _declarations(path: str, state: State) -> dict[str, str]:
    if path.endswith(made.SUFFIX):
        return made.views_of(path)
    with opened(path) as connection:
        found = connection.execute(_VIEWS).fetchall() + connection.execute(_MACROS).fetchall()
    return {fold(name): sql or "" for name, sql in found}


def columns_read(database: str, sql: str) -> frozenset[tuple[str, str]] | None:
    """(table, column), folded, that a query reads outside of views; None for one that DuckDB does not bind. Raises
    DatabaseUnreadable."""
    schema = read_schema(database)
    with opened(database) as connection:
        if not _binds(connection, sql):
            return None
    return columns_of(sql, schema.tables, "duckdb")
