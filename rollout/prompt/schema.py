"""Describes a database for a prompt: its columns in order, with keys and example values, in one of several forms.

The engine's dialect reads the schema, chooses example values and quotes names (querying/sql/dialect.py).
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Protocol

from querying.carriers import SqlTask
from querying.sql.dialect import dialect_named, dialect_of
from querying.sql.kept_facts import KeptFacts
from querying.sql.schema import DatabaseSchema, WholeKey, fold
from rollout.columns.described import (
    Described,
    DescribedColumn,
    KeyTarget,
    Quoted,
    by_table,
    foreign_keys,
    lower_case,
    whole_keys,
)
from rollout.columns.typed import in_back_quotes, is_shown_whole, write_kind

MAX_COMMENT_CHARS = 200
KEPT_DESCRIPTIONS = 4_096
"""Each takes a few kilobytes, and a data set may have a database for every question."""


class Schemas(Protocol):
    """Describes the databases of tasks.

    >>> schemas.read(task)[0].name  # doctest: +SKIP
    'name'
    """

    def read(self, task: SqlTask) -> Described:
        """The description of a task's primary database. Raises DatabaseUnreadable."""


class SchemaReader:
    """Reads database descriptions, and keeps those that were last asked for."""

    def __init__(self, example_values: int) -> None:
        self._example_values = example_values
        self._description_of = lru_cache(maxsize=KEPT_DESCRIPTIONS)(self._describe)

    def read(self, task: SqlTask) -> Described:
        """The description of a task's primary database. Raises DatabaseUnreadable."""
        return self._description_of(task.databases[0], task.dialect)

    def text(self, task: SqlTask, schema_format: str) -> str:
        """The whole schema in one of the forms in SERIALISERS. Raises DatabaseUnreadable."""
        return SERIALISERS[schema_format](self.read(task), dialect_of(task).quoted)

    def _describe(self, database: str, dialect_name: str) -> Described:
        dialect = dialect_named(dialect_name)
        kept = KeptFacts(database, dialect)
        schema = dialect.schema(database).require_tables(database)
        read = partial(dialect.examples, database, schema.tables, self._example_values)
        shown = kept.recall(f"examples-{self._example_values}", tuple[tuple[str, ...], ...], read)
        return tuple(
            replace(column, examples=examples) for column, examples in zip(_columns(schema), shown, strict=True)
        )


def _columns(schema: DatabaseSchema) -> Described:
    columns: list[DescribedColumn] = []
    targets: set[tuple[str, str]] = set()
    for table in schema.tables:
        references = {fold(key.column): (key.other_table, key.other_column) for key in table.foreign_keys}
        targets.update((fold(a), fold(b)) for a, b in references.values())
        keys = table.whole_keys
        is_simple = len(keys) == len(references) == len(table.foreign_keys)
        if is_simple or table.foreign_keys[0].number is None:
            keys = ()
        for key in keys:
            targets.update((fold(key.other_table), fold(name)) for name in key.other_columns)
            if len(key.columns) == 1:  # the forms that show one key of a column show the one that holds alone
                references[fold(key.columns[0])] = key.other_table, key.other_columns[0]
        columns.extend(
            DescribedColumn(
                table=table.name,
                name=column.name,
                type=column.type,
                primary_key=column.primary_key,
                references=references.get(fold(column.name)),
                view=table.kind == "view",
                keys=keys,
                comment=_one_line(column.comment),
                table_comment=_one_line(table.comment),
            )
            for column in table.columns
        )
    return tuple(replace(c, referenced=(fold(c.table), fold(c.name)) in targets) for c in columns)


def _one_line(comment: str) -> str:
    text = " ".join("".join(letter if letter.isprintable() else " " for letter in comment).split())
    return text if len(text) <= MAX_COMMENT_CHARS else f"{text[:MAX_COMMENT_CHARS]}..."


def _comment_lines(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """For the forms without a place for comments: a line break and `-- table.column: text` for each."""
    comments = []
    for table, own in by_table(columns).items():
        comments.append((quoted(table), own[0].table_comment))
        comments += [(f"{quoted(table)}.{quoted(c.name)}", c.comment) for c in own if c.comment]
    return "".join(f"\n-- {name}: {text}" for name, text in comments if text)


def serialise_ddl(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """CREATE TABLE statements with one line for each column, and example values in comments. Foreign keys come last in
    their table, and only if both columns are shown. A view is shown as a table, with a note that it is a view.
    """
    keys = whole_keys(columns)
    return "\n".join(_statement(members, keys[table], quoted) for table, members in by_table(columns).items())


def _statement(members: Sequence[DescribedColumn], keys: Sequence[WholeKey], quoted: Quoted) -> str:
    # The comment follows the comma, so that the statement stays valid SQL.
    entries = [(f"  {quoted(c.name)} {c.type}".rstrip(), _comment(c)) for c in members]
    primary = [quoted(c.name) for c in members if c.primary_key]
    if primary:
        entries.append((f"  PRIMARY KEY ({', '.join(primary)})", ""))
    entries.extend((f"  {key.declaration(quoted)}", "") for key in keys)
    last = len(entries) - 1
    lines = [text + ("," if index < last else "") + comment for index, (text, comment) in enumerate(entries)]
    first = members[0]
    opening = f"CREATE TABLE {quoted(first.table)} (" + _remark("a view" if first.view else "", first.table_comment)
    return "\n".join([opening, *lines, ");"])


def _comment(column: DescribedColumn) -> str:
    return _remark(column.comment, f"e.g. {', '.join(column.examples)}" if column.examples else "")


def _remark(*parts: str) -> str:
    return f" -- {'; '.join(filter(None, parts))}" if any(parts) else ""


def _lower_type(kind: str) -> str:
    """The case of what a type has in quotes matters. SQLite's types have none that does, and are all in upper case."""
    if kind == kind.upper():
        return kind.lower()
    return re.sub(r"""("[^"]*"|'[^']*')|[^"']+""", lambda found: found[1] or found[0].lower(), kind)


def serialise_columns(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """The form of FINER-SQL: lines `table.column: type; primary key; examples`, then lines `table.column =
    other.column` for foreign keys. A foreign key is only shown if both its columns are.
    """

    def name(column: DescribedColumn) -> str:
        return f"{quoted(column.table)}.{quoted(column.name)}"

    def line(column: DescribedColumn) -> str:
        facts = [_lower_type(column.type)] if column.type else []
        if column.primary_key:
            facts.append("primary key")
        if column.examples:
            facts.append(f"examples {', '.join(column.examples)}")
        return f"{name(column)}: {'; '.join(facts)}" if facts else name(column)

    joins = (
        " AND ".join(
            f"{quoted(table)}.{quoted(own)} = {quoted(key.other_table)}.{quoted(other)}"
            for own, other in zip(key.columns, key.other_columns, strict=True)
        )
        for table, keys in whole_keys(columns).items()
        for key in keys
    )
    lines = (line(column) for column in columns if not isinstance(column, KeyTarget))
    return "\n".join((*lines, *joins)) + _comment_lines(columns, quoted)


def serialise_compact(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """One line for each table, `table(column, column, ...)`, for policies with a small token budget. A foreign key is
    written as `column -> table`, if the referenced column is shown too.
    """
    targets = {(a.table, a.name): b for a, b in foreign_keys(columns)}

    def entry(column: DescribedColumn) -> str:
        other = targets.get((column.table, column.name))
        text = quoted(column.name) if other is None else f"{quoted(column.name)} -> {quoted(other.table)}"
        return f"{text} {'|'.join(column.examples)}" if column.examples else text

    lines = (f"{quoted(table)}({', '.join(map(entry, own))})" for table, own in by_table(columns).items())
    return "\n".join(lines) + _comment_lines(columns, quoted)


def serialise_spaced(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """One line for each table, `# table: column, column, ...`, for small pretrained policies. A foreign key is written
    as `column -> table`, or `column -> table . other` if the referenced column has another name.

    Every name is in lower case and follows a space. So it has the same tokens here, in a query and often in the
    question. Tokenizers split `Stadium` at the start of a line in another way than ` stadium` in a sentence.
    """
    targets = {(a.table, a.name): b for a, b in foreign_keys(columns)}
    written = lower_case(quoted)

    def entry(column: DescribedColumn) -> str:
        words = [written(column.name)]
        if (other := targets.get((column.table, column.name))) is not None:
            words += ["->", written(other.table)]
            if written(other.name) != words[0]:
                words += [".", written(other.name)]
        return " ".join([*words, "|".join(column.examples)]).rstrip()

    lines = (f"# {written(table)}: {', '.join(map(entry, own))}" for table, own in by_table(columns).items())
    return "\n".join(lines) + _comment_lines(columns, written)


def serialise_qualified(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """One line for each table, `# table . column, table . column, ...`, with names as in `serialise_spaced`. A foreign
    key is written as the condition that joins its tables.

    A policy can copy a column together with its table, and need not find out in which line the column stands.
    """
    targets = {(a.table, a.name): b for a, b in foreign_keys(columns)}
    written = lower_case(quoted)

    def entry(column: DescribedColumn) -> str:
        joined = filter(None, (column, targets.get((column.table, column.name))))
        names = " = ".join(f"{written(one.table)} . {written(one.name)}" for one in joined)
        return f"{names} {'|'.join(column.examples)}".rstrip()

    lines = (f"# {', '.join(map(entry, own))}" for own in by_table(columns).values())
    return "\n".join(lines) + _comment_lines(columns, written)


def serialise_typed(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """One line for each table, `# table: column kind, ...`, with the kinds of rollout/columns/typed.py and foreign keys
    as `column -> table`. Nothing for a large database, of which the hint shows a part.
    """
    if not is_shown_whole(tuple(columns)):
        return ""
    targets = {(a.table, a.name): b for a, b in foreign_keys(columns)}
    written = in_back_quotes(quoted)

    def entry(column: DescribedColumn) -> str:
        other = targets.get((column.table, column.name))
        return written(column.name) + (write_kind(column) if other is None else f" -> {written(other.table)}")

    lines = (f"# {written(table)}: {', '.join(map(entry, own))}" for table, own in by_table(columns).items())
    return "\n".join(lines) + _comment_lines(columns, written)


def serialise_names(columns: Sequence[DescribedColumn], quoted: Quoted) -> str:
    """The names of the tables, for agents, which look at their columns themselves."""
    return ", ".join(map(quoted, by_table(columns)))


SERIALISERS: dict[str, Callable[[Sequence[DescribedColumn], Quoted], str]] = {
    "ddl": serialise_ddl,
    "columns": serialise_columns,
    "compact": serialise_compact,
    "spaced": serialise_spaced,
    "qualified": serialise_qualified,
    "typed": serialise_typed,
    "names": serialise_names,
    "none": lambda columns, quoted: "",
}
"""The functions by prompt.schema_format."""
