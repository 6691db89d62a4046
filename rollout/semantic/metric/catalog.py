"""Looks up the names of a query in a semantic model. Like SQL, it ignores the case of ASCII letters."""

from collections.abc import Mapping
from difflib import get_close_matches
from typing import TypeVar

from rewards.sql.glossary import Join
from rewards.sql.schema import DatabaseSchema, Qualified, fold
from rollout.semantic.edited import usable_joins
from rollout.semantic.metric import nodes
from rollout.semantic.metric.printer import term
from rollout.semantic.model import Dimension, Entity, Measure, SemanticModel

T = TypeVar("T")


class Catalog:
    """The methods raise MetricError for an unknown name, and tell the nearest one."""

    def __init__(self, model: SemanticModel) -> None:
        self._entities = {fold(one.table): one for one in model.entities}
        joins = {
            pairs_of(join): join.model_copy(
                update={"table": self.entity(join.table).table, "to": self.entity(join.to).table}
            )
            for join in model.joins
            if fold(join.table) != fold(join.to) and {fold(join.table), fold(join.to)} <= self._entities.keys()
        }
        self.joins = tuple(joins.values())
        """Each join between two entities once, with their names as the entities spell them."""

    def entity(self, name: str) -> Entity:
        return _found(name, self._entities, "the model has no entity")

    def dimension(self, field: nodes.Field) -> Dimension:
        entity = self.entity(field.entity)
        known = {fold(one.column): one for one in entity.dimensions}
        return _found(field.column, known, f"{term(entity.table)} has no dimension")

    def measure(self, node: nodes.Measure) -> Measure:
        entity = self.entity(node.entity)
        if isinstance(node, nodes.Count):
            return Measure(aggregate="count")
        if isinstance(node, nodes.CountDistinct):
            column = self.dimension(nodes.Field(node.entity, node.column)).column
            return Measure(aggregate="count_distinct", column=column)
        # Counts of different values come first, so that the count of a column named distinct_x keeps its name.
        measures = sorted(entity.measures, key=lambda one: one.aggregate != "count_distinct")
        known = {fold(f"{one.aggregate}_{one.column}" if one.column else one.aggregate): one for one in measures}
        return _found(node.name, known, f"{term(entity.table)} has no measure")


def build_catalog(model: SemanticModel, schema: DatabaseSchema) -> Catalog:
    """The catalog of a model, without the joins that do not fit its database."""
    # A model has plain texts, which do not tell a schema from a dot in a name.
    qualified = {fold(table.name): table.name for table in schema.tables if isinstance(table.name, Qualified)}
    entities = tuple(e.model_copy(update={"table": qualified.get(fold(e.table), e.table)}) for e in model.entities)
    model = model.model_copy(update={"entities": entities, "joins": usable_joins(model, schema)[0]})
    return Catalog(model)


def pairs_of(join: Join) -> frozenset[frozenset[tuple[str, str]]]:
    """The pairs of (table, column) that a join equates, without direction and case."""
    return frozenset(
        frozenset({(fold(join.table), fold(here)), (fold(join.to), fold(there))})
        for here, there in join.columns.items()
    )


def _found(name: str, known: Mapping[str, T], lacks: str) -> T:
    if fold(name) in known:
        return known[fold(name)]
    nearest = "".join(f"; the nearest is {term(one)}" for one in get_close_matches(fold(name), known, n=1, cutoff=0))
    raise nodes.MetricError("unknown name", f"{lacks} {term(name)}{nearest}")
