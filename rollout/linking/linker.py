"""Applies prompt.linking to a task: its hint becomes evidence, which stands after the schema, with its question."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from conf.schema.rollout import PromptConfig
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rollout.prompt.schema import Described, DescribedColumn, Quoted, lower_case

Order = Callable[[Sequence[DescribedColumn]], list[DescribedColumn]]
"""Puts columns into the order in which a long prompt leaves them out."""
Linker = Callable[[SqlTask, Described], tuple[SqlTask, Order | None]]
"""The task with its hint, and an order if the linker has one. Raises QuorumError."""
_SPACED = ("spaced", "qualified")


def build_linker(config: PromptConfig) -> Linker:
    """Raises QuorumError for a damaged selector."""
    return LINKERS[config.linking](config)


def _none(config: PromptConfig) -> Linker:
    return lambda task, columns: (task, None)


def _oracle(config: PromptConfig) -> Linker:
    from rollout.linking.hints import hinted

    return lambda task, columns: (hinted(task), None)


def _predicted(config: PromptConfig) -> Linker:
    from rollout.linking.selector import Selector  # it imports torch

    assert config.selector is not None
    selector = Selector(config.selector)

    def link(task: SqlTask, columns: Described) -> tuple[SqlTask, Order]:
        selection = selector.select(task, columns, _names(config, task))
        return _with_hint(task, selection.hint), selection.least_relevant_first

    return link


def _values(config: PromptConfig) -> Linker:
    from rollout.linking.spelling import Spellings

    spellings, dot = Spellings(), " . " if config.schema_format in _SPACED else "."
    return lambda task, columns: (_with_hint(task, spellings.hint(task, columns, _names(config, task), dot)), None)


def _names(config: PromptConfig, task: SqlTask) -> Quoted:
    """A name in the hint has the same tokens as in the schema."""
    quoted = dialect_of(task).quoted
    return lower_case(quoted) if config.schema_format in _SPACED else quoted


def _with_hint(task: SqlTask, hint: str) -> SqlTask:
    return replace(task, evidence="\n".join(part for part in (task.evidence, hint) if part))


LINKERS: dict[str, Callable[[PromptConfig], Linker]] = {
    "none": _none,
    "values": _values,
    "predicted": _predicted,
    "oracle": _oracle,
}
"""By prompt.linking."""
