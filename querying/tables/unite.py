"""Writes the table that has the rows of several files (wholes.py), and keeps each file's own name as a view of it.

No cell is lost: a column that is text in one file is text in all, as it is written. What the names of the files and
folders say about the rows becomes columns.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date
from pathlib import Path

import duckdb

from querying.quoting import quote_name, quote_text
from querying.tables.choices import Assumption, OpenChoice
from querying.tables.evidence import Part
from querying.tables.file_names import YEAR, choose_free
from querying.tables.limits import PART_COLUMN, PART_OF, YEAR_COLUMN
from querying.tables.markers import is_missing
from querying.tables.settings import advise
from querying.tables.wholes import Whole
from querying.tables.writer import Connect

AS_WRITTEN = '"/as written"'
"""A table's name that no file can have."""
_SHOWN = 6
_WHOLE_NUMBER = re.compile(r"-?[1-9][0-9]{0,17}|0[0-9]?")

LoadAsWritten = Callable[[duckdb.DuckDBPyConnection, Part, Sequence[str]], None]
"""Loads the file of a part once more, as the table AS_WRITTEN, with these columns as texts."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Column:
    """A column of the files."""

    name: str
    type: str
    filled: dict[str, str]
    """Its name in each part that has values in it, by the part's table."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Added:
    """A column that the paths of the files fill."""

    name: str
    type: str
    values: list[str]
    """As SQL, for each part."""


@dataclass(frozen=True, kw_only=True, slots=True)
class United:
    """What is known of a whole that has been written."""

    notes: Sequence[str]
    choices: Sequence[OpenChoice]
    """One for a doubtful whole."""


def unite_parts(connect: Connect, whole: Whole, name: str, load_as_written: LoadAsWritten) -> United:
    """Creates the table `name`. Raises duckdb.Error, and what the loading raises."""
    with connect() as connection:
        keys = dict.fromkeys(key for part in whole.parts for key in part.columns)
        columns = [_plan_column(connection, whole.parts, key) for key in keys]
        added = _plan_added(connection, whole, {column.name.lower() for column in columns})
        declared = [f"{quote_name(column.name)} {column.type}" for column in columns]
        declared += [f"{quote_name(column.name)} {column.type}" for column in added]
        connection.execute(f"CREATE TABLE {quote_name(name)} ({', '.join(declared)})")
    by_key, first_row = dict(zip(keys, columns, strict=True)), 0
    # A changed instance of the database has other rows, so a view follows the added columns where it can.
    tells_apart = len(set(zip(*(column.values for column in added), strict=True))) == len(whole.parts)
    conditions = []
    for place, part in enumerate(whole.parts):
        own = {quote_name(column.name): column.values[place] for column in added}
        rows = f"rowid >= {first_row} AND rowid < {first_row + part.rows}"
        if tells_apart:
            rows = " AND ".join(f"{column} IS NOT DISTINCT FROM {value}" for column, value in own.items())
        with connect() as connection:
            _insert(connection, name, part, columns, list(own.values()), load_as_written)
            if whole.hides_parts:
                _leave_view(connection, name, part, by_key, rows if tells_apart or "rowid" not in keys else None)
        first_row += part.rows
        conditions.append(rows)
    key = [by_key[column].name for column in whole.key]
    choices = [_leave_open(whole, name, conditions, key)] if whole.doubt else []
    return United(notes=list(_describe(whole, name, by_key, added)), choices=choices)


def carry_choices(choices: Sequence[OpenChoice], whole: Whole, name: str) -> Iterator[OpenChoice]:
    """The choices about the rows of a part, as they hold for the table `name`."""
    tables = {part.file.table for part in whole.parts}
    for choice in choices:
        for table, select in (stand_in for other in choice.alternatives for stand_in in other.stand_ins):
            if table in tables:
                moved = select.replace(f"main.{quote_name(table)}", f"main.{quote_name(name)}")
                yield replace(choice, alternatives=(Assumption(stand_ins=((name, moved),)),))


def add_name(connect: Connect, table: str, name: str) -> None:
    """Lets queries call a table by a second name, which no model is offered."""
    with connect() as connection:
        connection.execute(f"CREATE VIEW {quote_name(name)} AS FROM {quote_name(table)}")
        connection.execute(f"COMMENT ON VIEW {quote_name(name)} IS {quote_text(PART_OF + table)}")


def _leave_open(whole: Whole, name: str, conditions: Sequence[str], key: Sequence[str]) -> OpenChoice:
    """A result stands if it comes from one file, or if it is the same with each repeated row counted once."""
    rows = f"SELECT * FROM main.{quote_name(name)}"
    groups = [[f"{rows} WHERE {condition}"] for condition in conditions]
    if key:
        place = " ".join(f"WHEN {condition} THEN {number}" for number, condition in enumerate(conditions))
        rank = f"rank() OVER (PARTITION BY {', '.join(map(quote_name, key))} ORDER BY CASE {place} END"
        groups.insert(0, [f"{rows} QUALIFY {rank} {order}) = 1" for order in ("ASC", "DESC")])
    forms = [(part.file.series, frozenset(part.columns)) for part in whole.parts]
    odd = whole.parts[forms.index(Counter(forms[::-1]).most_common()[-1][0])]
    setting = advise(Path(odd.file.path), "unite: true", "unite: false")
    question = f"whether {list_files(whole.parts)}, which {whole.doubt}, are parts of one table"
    return OpenChoice(
        cause=f"{question}: ask about one, or {setting}",
        groups=tuple(tuple(Assumption(stand_ins=((name, select),)) for select in group) for group in groups),
    )


def _plan_column(connection: duckdb.DuckDBPyConnection, parts: Sequence[Part], key: str) -> _Column:
    having = [(part, part.columns[key]) for part in parts if key in part.columns]
    filled = having
    if len({part.types[name] for part, name in having}) > 1:
        filled = [(part, name) for part, name in having if _has_values(connection, part, name)] or having
    kind = _find_common_type(connection, {part.types[name] for part, name in filled})
    return _Column(name=having[0][1], type=kind, filled={part.file.table: name for part, name in filled})


def _has_values(connection: duckdb.DuckDBPyConnection, part: Part, column: str) -> bool:
    """A file makes texts of a column that it leaves empty, or fills only with NA."""
    test = f"{quote_name(column)} IS NOT NULL"
    if part.types[column] == "VARCHAR":
        test += f" AND NOT {is_missing(quote_name(column))}"
    return bool(connection.execute(f"SELECT 1 FROM {quote_name(part.file.table)} WHERE {test} LIMIT 1").fetchall())


def _find_common_type(connection: duckdb.DuckDBPyConnection, types: set[str]) -> str:
    if len(types) == 1:
        return types.pop()
    families = ("U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?|BIGNUM|FLOAT|DOUBLE|DECIMAL.*", "DATE|TIMESTAMP.*")
    if not any(all(re.fullmatch(family, kind) for kind in types) for family in families):
        return "VARCHAR"
    return str(connection.sql(" UNION ALL ".join(f"SELECT NULL::{kind}" for kind in sorted(types))).types[0])


def _plan_added(connection: duckdb.DuckDBPyConnection, whole: Whole, taken: set[str]) -> list[_Added]:
    partitions = [dict(part.file.partition) for part in whole.parts]
    names = dict.fromkeys(name for own in partitions for name in own if name.lower() not in taken)
    added = [_type_values(name, [own.get(name) for own in partitions]) for name in names]
    are_years = all(map(YEAR.fullmatch, whole.labels))
    if whole.labels and not (are_years and not whole.doubt and _rows_tell_year(connection, whole)):
        name = choose_free(YEAR_COLUMN if are_years else PART_COLUMN, taken | set(map(str.lower, names)))
        added.append(_type_values(name, [label or None for label in whole.labels]))
    return added


def _rows_tell_year(connection: duckdb.DuckDBPyConnection, whole: Whole) -> bool:
    """Whether a column has the year of its file in every row."""

    def tells(part: Part, key: str, year: str) -> bool:
        name = part.columns.get(key, "")
        kind = part.types.get(name, "")
        if not re.fullmatch("DATE|TIMESTAMP.*|BIGINT|INTEGER", kind):
            return not part.rows
        own = quote_name(name) if "INT" in kind else f"year({quote_name(name)})"
        other = f"SELECT 1 FROM {quote_name(part.file.table)} WHERE {own} IS DISTINCT FROM {year} LIMIT 1"
        return not connection.execute(other).fetchall()

    labelled = list(zip(whole.parts, whole.labels, strict=True))
    return any(all(tells(part, key, year) for part, year in labelled) for key in whole.parts[0].columns)


def _type_values(name: str, values: Sequence[str | None]) -> _Added:
    filled, kind = [value for value in values if value is not None], "VARCHAR"
    if filled and all(map(_WHOLE_NUMBER.fullmatch, filled)):
        kind = "BIGINT"
    elif filled and all(map(_is_date, filled)):
        kind = "DATE"
    written = ["NULL" if value is None else f"{quote_text(value)}::{kind}" for value in values]
    return _Added(name=name, type=kind, values=written)


def _is_date(text: str) -> bool:
    try:
        return date.fromisoformat(text).isoformat() == text
    except ValueError:
        return False


def _insert(
    connection: duckdb.DuckDBPyConnection,
    whole: str,
    part: Part,
    columns: Sequence[_Column],
    added: Sequence[str],
    load_as_written: LoadAsWritten,
) -> None:
    table = part.file.table
    names = [column.filled.get(table) for column in columns]
    texts = [name for name, column in zip(names, columns, strict=True) if name and column.type == "VARCHAR"]
    # A file that has only F in a column of F and M has read it as false.
    if converted := [name for name in texts if part.types[name] != "VARCHAR"]:
        load_as_written(connection, part, converted)
    cells = ", ".join([*(quote_name(name) if name else "NULL" for name in names), *added])
    connection.execute(
        f"INSERT INTO {quote_name(whole)} SELECT {cells} FROM {AS_WRITTEN if converted else quote_name(table)}"
    )
    connection.execute(f"DROP TABLE IF EXISTS {AS_WRITTEN}")


def _leave_view(
    connection: duckdb.DuckDBPyConnection, whole: str, part: Part, columns: dict[str, _Column], rows: str | None
) -> None:
    """`rows` is the condition of its rows. A part stays a table without one, and if the whole has other types."""
    table, kind = quote_name(part.file.table), "TABLE"
    own = {name: columns[key] for key, name in part.columns.items()}
    is_same = all(part.file.table not in one.filled or one.type == part.types[name] for name, one in own.items())
    if is_same and rows is not None:
        cells = ", ".join(f"{quote_name(column.name)} AS {quote_name(name)}" for name, column in own.items())
        connection.execute(
            f"DROP TABLE {table}; CREATE VIEW {table} AS SELECT {cells} FROM {quote_name(whole)} WHERE {rows}"
        )
        kind = "VIEW"
    connection.execute(f"COMMENT ON {kind} {table} IS {quote_text(PART_OF + whole)}")


def _describe(whole: Whole, name: str, columns: dict[str, _Column], added: Sequence[_Added]) -> Iterator[str]:
    rows = sum(part.rows for part in whole.parts)
    note = f"has the table {name}, with the {rows:,} rows of {list_files(whole.parts)}"
    if added:
        note += f"; from their paths it gets {', '.join(column.name for column in added)}"
    yield f"{note}; these {whole.doubt}, so a result that combines them is refused" if whole.doubt else note
    for key, column in columns.items():
        if lacking := [part for part in whole.parts if key not in part.columns]:
            yield f"has NULL in {name}.{column.name} for the rows of {list_files(lacking)}, which lack that column"
        types = {part.types[own] for part in whole.parts if (own := column.filled.get(part.file.table))}
        if column.type == "VARCHAR" and len(types) > 1:
            yield f"keeps {name}.{column.name} as text, because its files have the types {', '.join(sorted(types))}"


def list_files(parts: Sequence[Part]) -> str:
    shown = ", ".join(part.file.shown for part in parts[:_SHOWN])
    return shown if len(parts) <= _SHOWN else f"{shown} and {len(parts) - _SHOWN:,} more files"
