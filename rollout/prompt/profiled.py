"""Describes a database by the profiles of its columns, for a shipped model that has not learned it.

A trained model keeps the description of its training, which comes from the first rows (schema.py).
"""

from dataclasses import fields, replace
from functools import lru_cache, partial

from conf.schema.reward import OFFICIAL_BUDGET
from conf.schema.rollout import PromptConfig
from querying.carriers import SqlTask
from querying.sql.dialect import dialect_named
from querying.sql.examples import drawn, literal
from querying.sql.glossary import file_beside
from querying.sql.kept_facts import KeptFacts
from querying.sql.probe import Probe
from querying.sql.profile import ColumnProfile, profile_column
from querying.sql.query import Query
from querying.tables.profile import profile_cells
from rollout.columns.described import Described, DescribedColumn
from rollout.columns.typed import Kind, ProfiledColumn, find_kind, is_shown_whole
from rollout.linking.spelling import share_sample
from rollout.prompt.plain_names import choose_plain_names
from rollout.prompt.schema import KEPT_DESCRIPTIONS, SchemaReader

_OF_MANY_VALUES: dict[str, Kind] = {"number": "int", "amount": "real"}
_Profiled = dict[int, tuple[tuple[str, ...], Kind]]
"""The examples and the kind of a column, by its place."""


def open_schemas(config: PromptConfig, *, is_shipped: bool) -> SchemaReader:
    """Returns the reader for a model's prompts. Only schema_format=typed has a place for what a profile says."""
    reader = ProfiledSchemas if is_shipped and config.schema_format == "typed" else SchemaReader
    return reader(config.example_values)


class ProfiledSchemas(SchemaReader):
    """Shows a date in any stored form as a date, and a category with the values of the whole table."""

    def __init__(self, example_values: int) -> None:
        super().__init__(example_values)
        self._renamed = lru_cache(maxsize=KEPT_DESCRIPTIONS)(self._rename_odd_columns)

    def read(self, task: SqlTask) -> Described:
        """Odd names become plain ones, unless evidence, a glossary or an earlier query may quote them."""
        columns, database = super().read(task), task.databases[0]
        if task.evidence or task.earlier or not is_shown_whole(columns) or file_beside(database):
            return columns
        return self._renamed(database, task.dialect)

    def _rename_odd_columns(self, database: str, dialect_name: str) -> Described:
        columns = self._description_of(database, dialect_name)
        names = choose_plain_names(columns, dialect_named(dialect_name).quoted)
        return tuple(one if one.view else replace(one, name=names.get(one.name, one.name)) for one in columns)

    def _describe(self, database: str, dialect_name: str) -> Described:
        kept = KeptFacts(database, dialect_named(dialect_name))
        columns = super()._describe(database, dialect_name)
        profile = partial(self._profile, database, dialect_name, columns)
        profiled = kept.recall(f"profiles-{self._example_values}", _Profiled, profile)
        described = list(columns)
        for place, (examples, kind) in profiled.items():
            column = columns[place]
            own = {field.name: getattr(column, field.name) for field in fields(column)}
            own["examples"] = examples
            described[place] = ProfiledColumn(**own, original=column, kind=kind)
        return tuple(described)

    def _profile(self, database: str, dialect_name: str, columns: Described) -> _Profiled:
        mentions = share_sample()  # the hint needs its executors anyway
        query = Query(database=database, sql="", budget=OFFICIAL_BUDGET, dialect=dialect_name)
        probe = Probe(query=query, executors=mentions.executors)
        tables = probe.dialect.schema(query.database).tables
        stored = {(table.name, column.name): (table, column) for table in tables for column in table.columns}
        profiled = {}
        for place, column in enumerate(columns):
            if not column.view and (is_shown_whole(columns) or _has_odd_form(column)):
                profile = profile_column(*stored[column.table, column.name], probe)
                examples = self._add_examples(profile, column, probe)
                profiled[place] = examples, _choose_kind(profile, replace(column, examples=examples))
        return profiled

    def _add_examples(self, profile: ColumnProfile, column: DescribedColumn, probe: Probe) -> tuple[str, ...]:
        if len(column.examples) >= self._example_values:
            return column.examples
        literals = (literal(value, probe.dialect.quote_text) for value in profile.values)
        return drawn((*column.examples, *filter(None, literals)), self._example_values)


def _has_odd_form(column: DescribedColumn) -> bool:
    """Whether its examples are dates or amounts that repair must read. A large database samples only such columns."""
    profile = profile_cells(column.name, [example.strip("'") for example in column.examples])
    if profile.date_form:
        return not profile.date_form.is_standard
    return profile.notation is not None and not profile.notation.is_plain


def _choose_kind(profile: ColumnProfile, column: DescribedColumn) -> Kind:
    by_examples = find_kind(column)
    if profile.kind == "date":
        return "date"
    if profile.is_text and (profile.kind == "amount" or profile.kind == "number" and profile.unread):
        return "real"
    if profile.kind == "identifier" and by_examples in ("int", "real"):
        return "other"
    if by_examples == "category" and profile.kind != "empty" and not profile.values:
        return _OF_MANY_VALUES.get(profile.kind, "other")
    return by_examples
