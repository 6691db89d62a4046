"""The semantic model over which the commands of the metric language work."""

from dataclasses import dataclass
from pathlib import Path

from conf.errors import QuorumError
from curation.semantic.checks import usable_joins
from curation.semantic.reader import read_edited
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_named
from rewards.sql.files import engine_of
from rewards.sql.schema import DatabaseSchema, Qualified, fold
from rollout.semantic.edited import model_of
from rollout.semantic.metric.catalog import Catalog
from rollout.semantic.model import SemanticModel


@dataclass(frozen=True, kw_only=True, slots=True)
class Source:
    catalog: Catalog
    schema: DatabaseSchema
    dialect: str


def source_of(database: str, edited: Path | None = None) -> Source:
    """With the model in the file `edited`, or else the one that prompts use. Raises QuorumError."""
    dialect = engine_of(database)
    schema = dialect_named(dialect).schema(database)
    model = _own(database, dialect) if edited is None else read_edited(edited, schema, dialect_named(dialect))
    if not model.entities:
        raise QuorumError(f"{edited or database} has no table")
    # A model has plain texts, which do not tell a schema from a dot in a name.
    qualified = {fold(table.name): table.name for table in schema.tables if isinstance(table.name, Qualified)}
    entities = tuple(e.model_copy(update={"table": qualified.get(fold(e.table), e.table)}) for e in model.entities)
    model = model.model_copy(update={"entities": entities, "joins": usable_joins(model, schema)[0]})
    return Source(catalog=Catalog(model), schema=schema, dialect=dialect)


def _own(database: str, dialect: str) -> SemanticModel:
    """The model of any question about the database: the file beside it, or what the schema gives."""
    task = SqlTask(
        id="",
        db_id="",
        question="",
        gold_sqls=(),
        databases=(database,),
        dialect=dialect,
        denotation="value",
        split="heldout",
    )
    return model_of(task)
