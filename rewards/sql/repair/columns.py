"""Gives each column of one SELECT a source that has it, and adds the tables that this needs."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from sqlglot import exp

from rewards.quoting import quote_text
from rewards.sql.keys import Key
from rewards.sql.repair.keys import shortest_paths
from rewards.sql.repair.scopes import Catalog, Source, column_names, owners
from rewards.sql.repair.text import Edits, Span, Text, span_of
from rewards.sql.schema import Table, fold
from rewards.words import name_stem


@dataclass(frozen=True, kw_only=True, slots=True)
class Placement:
    """One way to place the columns."""

    sources: tuple[Source, ...]
    edits: Edits = field(default_factory=dict)
    homes: dict[Span, Source] = field(default_factory=dict)
    """The sources of the columns that were moved."""
    changes: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class Scope:
    """One SELECT of a query that failed."""

    select: exp.Select
    text: Text
    catalog: Catalog
    keys: Sequence[Key]
    sources: tuple[Source, ...]
    """Those that exist, each name once."""
    outer: tuple[Source, ...]

    def is_misplaced(self, column: exp.Column) -> bool:
        """Whether the column belongs to no source as it is written, or to several."""
        found = owners(column, self.sources)
        if not column.table and self._is_result_name(column):
            return False
        if len(found) > 1:
            return sum(one.columns is not None for one in found) > 1 and not self._is_merged(column)
        is_field = any(fold(column.table) in (one.columns or ()) for one in self.sources if one.name != column.table)
        is_field = is_field and self.text.dialect == "duckdb" and self.catalog.table(column.table) is None
        return not (found or owners(column, self.outer) or is_field or self.text.may_be_text(column))

    def _is_result_name(self, column: exp.Column) -> bool:
        aliases = {fold(one.alias): one for one in self.select.expressions if isinstance(one, exp.Alias)}
        named = aliases.get(fold(column.name))
        return named is not None and column.find_ancestor(exp.Alias) is not named

    def _is_merged(self, column: exp.Column) -> bool:
        joins = [one.join for one in self.sources if one.join is not None]
        merged = {fold(name.name) for join in joins for name in join.args.get("using") or ()}
        return fold(column.name) in merged or any(join.method == "NATURAL" for join in joins)


def place_columns(scope: Scope, columns: Sequence[exp.Column]) -> Iterator[Placement]:
    """The ways to place the columns, the likeliest first. A column that no table has stays as it is."""
    misplaced: dict[tuple[str, str], list[exp.Column]] = {}
    for column in columns:
        if scope.is_misplaced(column) and span_of(column) is not None:
            misplaced.setdefault((fold(column.table), fold(column.name)), []).append(column)
    # Columns that name their table come first: the tables that they add are then there for the others.
    groups = sorted(misplaced.values(), key=lambda group: named_table(scope, group[0]) is None)
    return _place(scope, groups, Placement(sources=scope.sources))


def protect_columns(scope: Scope, columns: Sequence[exp.Column], sources: Sequence[Source]) -> dict[Span, str]:
    """Edits that keep the meaning of bare names and of a star beside the tables that were added."""
    added = [one for one in sources if one.node is None]
    edits: dict[Span, str] = {}
    for column in columns:
        span = span_of(column)
        if span is None or column.table or not any(one.has(column.name) for one in added):
            continue
        if found := owners(column, (*scope.sources, *scope.outer)):
            edits[span] = _qualify(found[0], scope.text.written(column.this))
        elif scope.text.may_be_text(column):
            edits[span] = quote_text(column.name)
    if added and scope.sources and all(one.written for one in scope.sources):
        for star in scope.select.expressions:
            if isinstance(star, exp.Star) and (span := span_of(star)) is not None:
                edits[span] = ", ".join(f"{one.written}.*" for one in scope.sources)
    return edits


def _place(scope: Scope, groups: Sequence[Sequence[exp.Column]], placed: Placement) -> Iterator[Placement]:
    if not groups:
        yield placed
        return
    homes = _homes(scope, groups[0][0], placed.sources)
    if not homes:
        yield from _place(scope, groups[1:], placed)
    for home, name in homes:
        yield from _place(scope, groups[1:], _move(scope, groups[0], home, name, placed))


def _move(scope: Scope, columns: Sequence[exp.Column], home: Source, name: str, placed: Placement) -> Placement:
    old, new = scope.text.written(columns[0]), _qualify(home, name)
    spans = [span for span in map(span_of, columns) if span is not None]
    return replace(
        placed,
        sources=placed.sources if home in (*placed.sources, *scope.outer) else (*placed.sources, home),
        edits={**placed.edits, **dict.fromkeys(spans, new)},
        homes=placed.homes | dict.fromkeys(spans, home),
        changes=placed.changes if fold(old) == fold(new) else (*placed.changes, f"read {old} as {new}"),
    )


def _qualify(source: Source, name: str) -> str:
    return f"{source.written}.{name}" if source.written else name


def named_table(scope: Scope, column: exp.Column) -> Table | None:
    """The table that the column's qualifier names, if it has the column."""
    table = scope.catalog.table(column.table) if column.table else None
    return table if table is not None and fold(column.name) in {"*", *column_names(table)} else None


def _homes(scope: Scope, column: exp.Column, sources: Sequence[Source]) -> list[tuple[Source, str]]:
    """The sources that may be meant, with the column's name in each: the table that the column names, or else sources
    of FROM, or else the nearest tables. Other forms of the name count only if no table has the name itself.
    """
    name = scope.text.written(column.this)
    if (named := named_table(scope, column)) is not None:
        present = [one for one in sources if one.table is named] or [one for one in scope.outer if one.table is named]
        return [(one, name) for one in present or [scope.catalog.source(named, sources)]]
    if present := [one for one in sources if one.has(column.name)]:
        return [(one, name) for one in present]
    tables = [table for table in scope.catalog.schema.tables if fold(column.name) in column_names(table)]
    if tables:
        return [(scope.catalog.source(table, sources), name) for table in _nearest(scope.keys, tables, sources)]
    return [
        (one, scope.catalog.dialect.quoted(stored.name))
        for one in sorted(sources, key=lambda one: one.name != fold(column.table))
        if one.table is not None
        for stored in one.table.columns
        if _is_form_of(column.name, stored.name, one.table.name)
    ]


def _is_form_of(written: str, column: str, table: str) -> bool:
    """Whether two names differ only in separators, a plural, or the table's name in front."""
    return name_stem(written) in (name_stem(column), name_stem(table) + name_stem(column)) or name_stem(
        table
    ) + name_stem(written) == name_stem(column)


def _nearest(keys: Sequence[Key], tables: Sequence[Table], sources: Sequence[Source]) -> Sequence[Table]:
    """The tables with the shortest path to a source; all of them if none has a path."""
    goals = {fold(one.table.name) for one in sources if one.table is not None}
    lengths = {
        table.name: len(paths[0]) for table in tables if (paths := shortest_paths(keys, fold(table.name), goals))
    }
    return [table for table in tables if lengths.get(table.name) == min(lengths.values(), default=None)]
