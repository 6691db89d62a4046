"""Schema, example values and declarations of a DuckDB database, and how its names are written.

A table outside of the schema `main` is named with its schema. Views are left out when DuckDB cannot bind them without
reading other files. Nothing that a view computes runs here.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache, lru_cache, partial

import duckdb

from querying.sql.declarations import by_name, columns_of
from querying.sql.duckdb import made
from querying.sql.duckdb.files import State, located, opened
from querying.sql.examples import table_examples
from querying.sql.files import is_single_table, is_table_set
from querying.sql.schema import Column, DatabaseSchema, ForeignKey, Qualified, Table, fold, identifier, write_parts
from querying.tables.limits import PART_OF

_OWN = "database_name = current_database()"
_COLUMNS = (
    "SELECT database_name, schema_name, table_name, column_name, data_type, is_generated, comment "
    f"FROM duckdb_columns() WHERE {_OWN} AND NOT internal ORDER BY schema_name <> 'main', table_oid, column_index"
)
_CONSTRAINTS = (
    "SELECT database_name, schema_name, table_name, constraint_type, constraint_column_names, referenced_table, "
    f"referenced_column_names FROM duckdb_constraints() WHERE {_OWN} "
    "AND constraint_type IN ('PRIMARY KEY', 'FOREIGN KEY') ORDER BY table_oid, constraint_index"
)
_VIEWS = f"SELECT view_name, sql FROM duckdb_views() WHERE {_OWN} AND NOT internal"
_RELATIONS = (
    f"SELECT database_name, schema_name, table_name, false, comment FROM duckdb_tables() WHERE {_OWN} UNION ALL "
    f"SELECT database_name, schema_name, view_name, true, comment FROM duckdb_views() WHERE {_OWN} AND NOT internal"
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


@cache
def _reserved() -> frozenset[str]:
    """With the words that this version of DuckDB says it reserves."""
    with duckdb.connect(config={"threads": "1"}) as connection:
        listed = connection.execute(
            "SELECT keyword_name FROM duckdb_keywords() WHERE keyword_category IN ('reserved', 'type_function')"
        )
        return _RESERVED | {word for (word,) in listed.fetchall()}


def quoted(name: str) -> str:
    """A name as SQL needs it: in double quotes unless it is a plain word that DuckDB does not reserve."""
    return write_parts(name, _quote_part)


def _quote_part(name: str) -> str:
    plain = name.isidentifier() and name.isascii() and name.lower() not in _reserved()
    return name if plain else identifier(name)


def table_name(database: str, schema: str, table: str) -> str:
    """The name by which a query finds a table. A schema with the name of its file would be ambiguous alone."""
    if schema == "main":
        return table
    return Qualified(database, schema, table) if fold(schema) == fold(database) else Qualified(schema, table)


def read_schema(database: str) -> DatabaseSchema:
    """Tables in the order in which they were made, then views. Raises DatabaseUnreadable."""
    return _schema(*located(database))


@lru_cache(maxsize=512)
def _schema(path: str, state: State) -> DatabaseSchema:
    with opened(path) as connection:
        found = _tables(connection)
    parts = [table for table in found if table.comment.startswith(PART_OF)]
    return DatabaseSchema(
        tables=tuple(table for table in found if not table.comment.startswith(PART_OF)),
        parts=tuple(replace(part, comment="", part_of=part.comment.removeprefix(PART_OF)) for part in parts),
    )


def _tables(connection: duckdb.DuckDBPyConnection) -> tuple[Table, ...]:
    keys: dict[str, set[str]] = {}
    foreign: dict[str, list[ForeignKey]] = {}
    for number, row in enumerate(connection.execute(_CONSTRAINTS).fetchall()):
        database, schema, bare, kind, own, other, others = row
        table = table_name(database, schema, bare)
        if kind == "PRIMARY KEY":
            keys.setdefault(table, set()).update(own)
        else:
            parent = table_name(database, schema, other)  # DuckDB has no keys between schemas
            foreign.setdefault(table, []).extend(
                ForeignKey(column=column, other_table=parent, other_column=there, number=number)
                for column, there in zip(own, others, strict=True)
            )
    columns: dict[str, list[Column]] = {}
    for *place, name, kind, generated, comment in connection.execute(_COLUMNS).fetchall():
        table = table_name(*place)
        key = name in keys.get(table, ())
        columns.setdefault(table, []).append(
            Column(name=name, type=kind, primary_key=key, generated=bool(generated), comment=comment or "")
        )
    relations = connection.execute(_RELATIONS).fetchall()
    views = {table_name(*place) for *place, is_view, _ in relations if is_view}
    comments = {table_name(*place): comment for *place, _, comment in relations}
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


def examples(database: str, tables: Sequence[Table], count: int) -> tuple[tuple[str, ...], ...]:
    """For each column of these tables at most `count` of its values, as SQL literals. Raises DatabaseUnreadable."""
    if not count:
        return tuple(() for table in tables for _ in table.columns)
    found: list[tuple[str, ...]] = []
    with opened(database) as connection:
        run = partial(_rows, connection)
        for table in tables:
            found += [()] * len(table.columns) if table.kind == "view" else table_examples(table, count, run)
    return tuple(found)


def _rows(connection: duckdb.DuckDBPyConnection, sql: str) -> Sequence[Sequence[object]] | None:
    """None for a failure that the query would have at any time."""
    try:
        return connection.execute(sql).fetchall()
    except (duckdb.DataError, duckdb.ProgrammingError, duckdb.NotSupportedError):
        return None


def declarations(database: str) -> dict[str, str]:
    """SQL of the database's views and macros by their folded names. Raises DatabaseUnreadable."""
    return _declarations(*located(database))


@lru_cache(maxsize=512)
def _declarations(path: str, state: State) -> dict[str, str]:
    if path.endswith(made.SUFFIX):
        return made.views_of(path)
    with opened(path) as connection:
        found = connection.execute(_VIEWS).fetchall()
        # Loaded tables have no macros, and DuckDB would list all of its own functions to find that out.
        if not (is_table_set(path) or is_single_table(path)):
            found += connection.execute(_MACROS).fetchall()
    return by_name(found)


def columns_read(database: str, sql: str) -> frozenset[tuple[str, str]] | None:
    """(table, column), folded, that a query reads outside of views; None for one that DuckDB does not bind. Raises
    DatabaseUnreadable."""
    schema = read_schema(database)
    with opened(database) as connection:
        if not _binds(connection, sql):
            return None
    return columns_of(sql, (*schema.tables, *schema.parts), "duckdb")
