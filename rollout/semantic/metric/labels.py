"""Replaces the labels that an owner gave in the semantic model by the names that the compiler knows.

A table's, a column's or a measure's own name wins over another's label. In a label, an underscore counts as a space.
What is no label stays, and the catalog then names it as unknown. SQL is never read through labels.
"""

from collections.abc import Iterable
from dataclasses import fields, is_dataclass, replace
from typing import Any

from rewards.sql.schema import fold
from rollout.semantic.metric import nodes
from rollout.semantic.metric.catalog import Catalog, name_measure, suggest_nearest
from rollout.semantic.metric.printer import term
from rollout.semantic.model import Entity


def resolve_labels(query: nodes.Query, catalog: Catalog) -> nodes.Query:
    """The query without labels, in which each measure names its entity. Raises MetricError."""
    found: nodes.Query = _resolve(query, catalog)
    return found


def _resolve(node: Any, catalog: Catalog) -> Any:
    if isinstance(node, tuple):
        return tuple(_resolve(one, catalog) for one in node)
    if isinstance(node, nodes.Named) and not node.entity:
        return _find_measure(node.name, catalog)
    if not is_dataclass(node) or isinstance(node, type):
        return node
    parts = {one.name: _resolve(getattr(node, one.name), catalog) for one in fields(node)}
    if "via" in parts:
        parts["via"] = tuple(_find_entity(one, catalog) if isinstance(one, str) else one for one in parts["via"])
    if "entity" in parts:
        parts["entity"] = _find_entity(parts["entity"], catalog)
    if "column" in parts:
        dimensions = catalog.entity(parts["entity"]).dimensions
        parts["column"] = _choose(parts["column"], ((one.column, one.label) for one in dimensions))
    if isinstance(node, nodes.Named):
        parts["name"] = _choose(node.name, _list_measures(catalog.entity(parts["entity"])))
    return replace(node, **parts)


def _list_measures(entity: Entity) -> list[tuple[str, str]]:
    return [(name_measure(one), one.label) for one in entity.measures]


def _find_entity(name: str, catalog: Catalog) -> str:
    return _choose(name, ((one.table, one.label) for one in catalog.entities))


def _find_measure(name: str, catalog: Catalog) -> nodes.Named:
    found = [
        nodes.Named(entity.table, own) for entity in catalog.entities for own in _match(name, _list_measures(entity))
    ]
    if not found:
        known = [label or own for entity in catalog.entities for own, label in _list_measures(entity)]
        raise nodes.MetricError("unknown name", f"the model has no measure {term(name)}{suggest_nearest(name, known)}")
    if len(found) > 1:
        raise nodes.MetricError("ambiguous name", f"{term(name)} is both {term(found[0])} and {term(found[1])}")
    return found[0]


def _choose(name: str, labelled: Iterable[tuple[str, str]]) -> str:
    first, *others = _match(name, labelled) or [name]
    if others:
        raise nodes.MetricError("ambiguous name", f"{term(name)} is the label of {term(first)} and {term(others[0])}")
    return first


def _match(name: str, labelled: Iterable[tuple[str, str]]) -> list[str]:
    """The names that `name` may stand for. `labelled` has each name with its label."""
    pairs, words = list(labelled), _split_label(name)
    if any(fold(own) == fold(name) for own, _ in pairs):
        return [name]
    return list(dict.fromkeys(own for own, label in pairs if label and _split_label(label) == words))


def _split_label(label: str) -> list[str]:
    return label.casefold().replace("_", " ").split()
