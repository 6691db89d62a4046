"""Amends the tables and columns of a query to those that its question names."""

from collections.abc import Sequence

from selection.meaning.conflict import Comparison, Conflict
from selection.meaning.names import GENERAL, are_alike, exchange_column, rename_table
from selection.meaning.outline import Edits, Names, Outline, stem_name


def exchange_name(pair: Comparison, conflict: Conflict) -> Edits:
    """Brings in the table or the column that the query lacks."""
    [name] = conflict.operands
    return _exchange_table(pair, name) if name in pair.names.of_table else _exchange_column(pair, name)


def turn_direction(pair: Comparison, conflict: Conflict) -> Edits:
    """Exchanges the two ends of a way, such as from_port and to_port."""
    used, other = conflict.operands
    return {**exchange_column(pair.query, used, other), **exchange_column(pair.query, other, used)}


def _is_named(pair: Comparison, name: Sequence[str]) -> bool:
    return bool(name) and pair.said.issuperset(set(name) - GENERAL or name)


def _exchange_table(pair: Comparison, new: str) -> Edits:
    """In place of the first table that the question does not name."""
    query = pair.query
    for old in dict.fromkeys(query.tables.values()):
        if not _is_named(pair, stem_name(old)) and (edits := _read_other_table(query, old, new)):
            return edits
    return {}


def _read_other_table(query: Outline, old: str, new: str) -> Edits:
    """No edits if that table lacks a counterpart of a column."""
    columns = {}
    for at, column in query.columns.items():
        if column.partition(".")[0] == old:
            if (counterpart := _find_counterpart(query.names, column, new)) is None:
                return {}
            columns[at] = counterpart
    if len(set(columns.values())) < len({query.columns[at] for at in columns}):  # two columns would become one
        return {}
    return {**{at: query.names.write(column) for at, column in columns.items()}, **rename_table(query, old, new)}


def _exchange_column(pair: Comparison, new: str) -> Edits:
    """In place of the column of its table that the question does not name: one of its sort, or else the one shown."""
    query, names = pair.query, pair.names
    table = new.partition(".")[0]
    with_text = {literal.column for literal in pair.named if literal.is_text and not literal.text[:1].isdigit()}
    unnamed = [
        column
        for column in dict.fromkeys(query.columns.values())
        if column.startswith(f"{table}.") and column not in with_text and not _is_named(pair, names.stem_column(column))
    ]
    shown = query.read_column(query.output)
    alike = [column for column in unnamed if are_alike(names, column, new)]
    if shown in unnamed and (shown in alike or not alike):
        return {query.output[-1]: names.write(new)}
    return exchange_column(query, alike[0], new) if len(alike) == 1 else {}


def _find_counterpart(names: Names, column: str, table: str) -> str | None:
    """The column of another table with the same name, as lake_name is for city_name, or its only one of this sort."""
    old, _, name = column.partition(".")
    for candidate in (name.replace(old, table), name):
        if candidate in names.of_table[table]:
            return f"{table}.{candidate}"
    others = [f"{table}.{other}" for other in names.of_table[table]]
    alike = [other for other in others if are_alike(names, column, other)]
    is_measure = names.is_number(column) or names.is_time(column)
    return alike[0] if is_measure and len(alike) == 1 else None
