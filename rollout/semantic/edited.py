"""The semantic model that holds for a task: the one that its user has edited, or else that of the schema."""

from conf.errors import QuorumError, first_line
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.glossary import file_beside, stated, undeclared, unknown_names
from rollout.semantic.model import SemanticModel, semantic_model


def model_of(task: SqlTask) -> SemanticModel:
    """A file without entities adds its glossary and joins to the model of the schema. Raises QuorumError."""
    database, dialect = task.databases[0], dialect_of(task)
    schema = dialect.schema(database)
    if (found := stated(database, dialect)) is None:
        return semantic_model(schema)
    parts = found.model_dump()
    if not found.entities:
        derived = semantic_model(schema)
        added = (join.model_dump() for join in undeclared(found.joins, schema))
        parts |= {"entities": derived.entities, "joins": (*derived.joins, *added)}
    try:
        model = SemanticModel.model_validate(parts)
    except ValueError as error:
        raise QuorumError(f"{file_beside(database)}: {first_line(error, otherwise='it cannot be read')}") from error
    for entity in model.entities:
        named = [one.column for one in entity.dimensions] + [one.column for one in entity.measures if one.column]
        for fault in unknown_names(entity.table, (*entity.key, *named), schema):
            raise QuorumError(f"{file_beside(database)}: {fault}")
    return model
