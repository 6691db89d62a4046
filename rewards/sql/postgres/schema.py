"""Schema, example values and declarations of a PostgreSQL database, and how its names are written.

Only the schema `public` counts, since other tables need their schema's name, and only what the role may read. What an
extension brings along is left out.
"""

from functools import lru_cache

import psycopg

from rewards.sql.declarations import columns_of
from rewards.sql.examples import SAMPLED_ROWS, drawn, literal
from rewards.sql.postgres.databases import content_key, opened
from rewards.sql.schema import Column, DatabaseSchema, ForeignKey, Table, fold

_OWN = "NOT EXISTS (SELECT FROM pg_depend d WHERE d.objid = c.oid AND d.deptype = 'e')"
_COLUMNS = f"""
SELECT c.relname, c.relkind IN ('v', 'm'), a.attname, format_type(a.atttypid, a.atttypmod), a.attgenerated <> '',
  coalesce(a.attnum = ANY(k.conkey), false), col_description(c.oid, a.attnum), obj_description(c.oid, 'pg_class')
FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
LEFT JOIN pg_constraint k ON k.conrelid = c.oid AND k.contype = 'p'
WHERE c.relnamespace = 'public'::regnamespace AND c.relkind IN ('r', 'p', 'f', 'v', 'm') AND NOT c.relispartition
  AND has_column_privilege(c.oid, a.attnum, 'SELECT') AND {_OWN}
ORDER BY c.relkind IN ('v', 'm'), c.oid, a.attnum
"""
_FOREIGN_KEYS = """
SELECT own.relname, a.attname, other.relname, b.attname
FROM pg_constraint k JOIN pg_class own ON own.oid = k.conrelid JOIN pg_class other ON other.oid = k.confrelid
CROSS JOIN unnest(k.conkey, k.confkey) AS pair(here, there)
JOIN pg_attribute a ON a.attrelid = own.oid AND a.attnum = here
JOIN pg_attribute b ON b.attrelid = other.oid AND b.attnum = there
WHERE k.contype = 'f' AND own.relnamespace = 'public'::regnamespace AND other.relnamespace = own.relnamespace
  AND NOT own.relispartition ORDER BY k.oid, array_position(k.conkey, here)
"""
_DECLARATIONS = f"""
SELECT c.relname, pg_get_viewdef(c.oid) FROM pg_class c
WHERE c.relnamespace = 'public'::regnamespace AND c.relkind IN ('v', 'm') AND {_OWN}
UNION ALL SELECT c.proname, pg_get_functiondef(c.oid) FROM pg_proc c
WHERE c.pronamespace = 'public'::regnamespace AND c.prokind = 'f' AND {_OWN}
"""
_RESERVED = frozenset(
    "all analyse analyze and any array as asc asymmetric authorization binary both case cast check collate collation "
    "column concurrently constraint create cross current_catalog current_date current_role current_schema "
    "current_time current_timestamp current_user default deferrable desc distinct do else end except false fetch for "
    "foreign freeze from full grant group having ilike in initially inner intersect into is isnull join lateral "
    "leading left like limit localtime localtimestamp natural not notnull null offset on only or order outer overlaps "
    "placing primary references returning right select session_user similar some symmetric table tablesample then to "
    "trailing true union unique user using variadic verbose when where window with".split()
)
"""Words that PostgreSQL refuses as bare names of a column or a table."""


def identifier(name: str) -> str:
    """A name in double quotes."""
    escaped = name.replace('"', '""')
    return f'"{escaped}"'


def quoted(name: str) -> str:
    """A name as SQL needs it: in double quotes unless it is a plain word in lower case that is not reserved."""
    plain = name.isidentifier() and name.isascii() and name == name.lower() and name not in _RESERVED
    return name if plain else identifier(name)


def read_schema(database: str) -> DatabaseSchema:
    """Tables in the order in which they were made, then views. Raises DatabaseUnreadable."""
    return _schema(database, content_key(database))


@lru_cache(maxsize=512)
def _schema(database: str, key: str) -> DatabaseSchema:
    with opened(database) as connection:
        foreign: dict[str, list[ForeignKey]] = {}
        for table, column, other, there in connection.execute(_FOREIGN_KEYS):
            foreign.setdefault(table, []).append(ForeignKey(column=column, other_table=other, other_column=there))
        columns: dict[tuple[str, bool, str], list[Column]] = {}
        for table, is_view, name, kind, generated, in_key, comment, about in connection.execute(_COLUMNS):
            made = Column(name=name, type=kind.upper(), primary_key=in_key, generated=generated, comment=comment or "")
            columns.setdefault((table, is_view, about or ""), []).append(made)
    return DatabaseSchema(
        tables=tuple(
            Table(
                name=name,
                columns=tuple(own),
                foreign_keys=tuple(foreign.get(name, ())),
                kind="view" if is_view else "table",
                comment=about,
            )
            for (name, is_view, about), own in columns.items()
        )
    )


def examples(database: str, table: Table, count: int) -> tuple[tuple[str, ...], ...]:
    """For each column of a table at most `count` of its values, as SQL literals. Raises DatabaseUnreadable."""
    if table.kind == "view" or not count:
        return ((),) * len(table.columns)
    names = ", ".join(identifier(column.name) for column in table.columns)
    with opened(database) as connection:
        sql = f"SELECT {names} FROM {identifier(table.name)} LIMIT {SAMPLED_ROWS}"
        rows = connection.execute(sql.encode()).fetchall()
    cells = zip(*rows, strict=True) if rows else ((),) * len(table.columns)
    return tuple(drawn((text for cell in column if (text := literal(cell)) is not None), count) for column in cells)


def declarations(database: str) -> dict[str, str]:
    """SQL of the database's views and functions by their folded names. Raises DatabaseUnreadable."""
    return _declarations(database, content_key(database))


@lru_cache(maxsize=512)
def _declarations(database: str, key: str) -> dict[str, str]:
    with opened(database) as connection:
        return {fold(name): sql or "" for name, sql in connection.execute(_DECLARATIONS)}


def columns_read(database: str, sql: str) -> frozenset[tuple[str, str]] | None:
    """(table, column), folded, that a query reads outside of views; None for one that PostgreSQL does not accept.
    Raises DatabaseUnreadable.
    """
    tables = read_schema(database).tables
    with opened(database) as connection:
        try:
            # A cursor takes exactly one query, and does not run it before its first row is asked for.
            with connection.cursor("columns") as cursor:
                cursor.execute(sql.encode())
        except (psycopg.DatabaseError, UnicodeEncodeError):
            connection.rollback()
            return None
    return columns_of(sql, tables, "postgres")
