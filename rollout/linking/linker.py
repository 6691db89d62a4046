"""Applies prompt.linking to a task: its hint becomes evidence, which stands after the schema, with its question."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace

from conf.runtime.errors import QuorumError
from conf.schema.rollout import SPACED, PromptConfig
from querying.carriers import SqlTask
from querying.sql.dialect import dialect_of
from querying.sql.schema import fold
from rollout.columns.described import NAMES, Described, DescribedColumn, Quoted, lower_case
from rollout.columns.typed import in_back_quotes
from rollout.evidence import add_evidence

Order = Callable[[Sequence[DescribedColumn]], list[DescribedColumn]]
"""Puts columns into the order in which a long prompt leaves them out. Those that it omits are unrelated to the
question, and all go first."""
Linker = Callable[[SqlTask, Described], tuple[SqlTask, Order | None]]
"""The task with its hint, and an order if the linker has one. Raises QuorumError."""


def build_linker(config: PromptConfig) -> Linker:
    """Raises QuorumError for a missing or damaged selector."""
    return LINKERS[config.linking](config)


def _none(config: PromptConfig) -> Linker:
    return lambda task, columns: (task, None)


def _oracle(config: PromptConfig) -> Linker:
    from rollout.linking.hints import hinted

    def link(task: SqlTask, columns: Described) -> tuple[SqlTask, None]:
        lines = (line.partition(": ") for line in hinted(replace(task, evidence="")).evidence.splitlines())
        shown = (slot + colon + _as_shown(items, columns, config) for slot, colon, items in lines)
        return add_evidence(task, "\n".join(shown)), None

    return link


def _as_shown(sql: str, columns: Described, config: PromptConfig) -> str:
    """A piece of a query, with its names as the prompt's schema has them."""
    pairs = (pair for one in columns for pair in zip(one.stored, (one.table, one.name), strict=True))
    names = {stored: fold(shown) if config.schema_format in SPACED else shown for stored, shown in pairs}
    pieces = re.compile(rf"{NAMES.pattern}|(?P<dot>\.(?!\d))")
    return pieces.sub(lambda found: _dot(config) if found["dot"] else names.get(fold(found[0]), found[0]), sql)


def _weights(config: PromptConfig) -> str:
    if config.selector is None:
        raise QuorumError(f"prompt.linking={config.linking} needs prompt.selector=FILE, which `quorum link` makes")
    return config.selector


def _few_names(config: PromptConfig) -> Linker:
    weights = _weights(config)
    from rollout.linking.mentions import Mentions
    from rollout.linking.selector import Selector  # it imports numpy
    from rollout.linking.spelling import ROWS

    selector = Selector(weights, Mentions(rows=ROWS, similar=False))
    return lambda task, columns: (add_evidence(task, selector.name_few(task, columns, _names(config, task))), None)


def _more_names(config: PromptConfig) -> Linker:
    weights = _weights(config)
    from rollout.linking.names import MoreNames  # it imports numpy

    names = MoreNames(weights)
    return lambda task, columns: (add_evidence(task, names.hint(task, columns, _names(config, task))), None)


def _typed(config: PromptConfig) -> Linker:
    weights = _weights(config)
    from rollout.linking.typed_names import TypedNames  # it imports numpy

    names = TypedNames(weights)
    return lambda task, columns: (add_evidence(task, names.hint(task, columns, _names(config, task))), None)


def _predicted(config: PromptConfig) -> Linker:
    weights = _weights(config)
    from rollout.linking.selector import Selector  # it imports numpy

    selector = Selector(weights)

    def link(task: SqlTask, columns: Described) -> tuple[SqlTask, Order]:
        selection = selector.select(task, columns, _names(config, task), _dot(config))
        return add_evidence(task, selection.hint), selection.least_relevant_first

    return link


def _values(config: PromptConfig) -> Linker:
    from rollout.linking.spelling import Spellings

    spellings, dot = Spellings(), _dot(config)
    return lambda task, columns: (add_evidence(task, spellings.hint(task, columns, _names(config, task), dot)), None)


def _cells(config: PromptConfig) -> Linker:
    from rollout.linking.cells import NamedCells

    cells = NamedCells()
    return lambda task, columns: (add_evidence(task, cells.hint(task, columns, _names(config, task))), None)


def _names(config: PromptConfig, task: SqlTask) -> Quoted:
    """A name in the hint has the same tokens as in the schema."""
    quoted = dialect_of(task).quoted
    if config.schema_format == "typed":
        return in_back_quotes(quoted)
    return lower_case(quoted) if config.schema_format in SPACED else quoted


def _dot(config: PromptConfig) -> str:
    return " . " if config.schema_format in SPACED else "."


LINKERS: dict[str, Callable[[PromptConfig], Linker]] = {
    "none": _none,
    "values": _values,
    "predicted": _predicted,
    "oracle": _oracle,
    "names": _few_names,
    "more_names": _more_names,
    "typed": _typed,
    "cells": _cells,
}
"""By prompt.linking."""
