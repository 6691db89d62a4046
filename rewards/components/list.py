"""The list of reward components. The scorer, combiner, advantages, metrics, report and ablation all read it."""

from collections.abc import Callable, Mapping
from typing import Protocol

from conf.schema.reward import RewardConfig
from rewards.components.component import Component, Facts, Measured, RemoteComponent, Role
from rewards.components.format import format_reward
from rewards.components.outcome import Outcome
from rewards.components.remote import HttpComponent
from rewards.components.repetition import repeated_share

AnyComponent = Component | RemoteComponent
Build = Callable[[str, RewardConfig], AnyComponent | None]
"""Makes a component from its name and the configuration; None when it is off."""


def _format(name: str, config: RewardConfig) -> AnyComponent | None:
    def value(facts: Facts) -> float | None:
        return format_reward(facts.extraction, config.format) if facts.task.format_required else None

    return Measured(name=name, weight=config.format.weight, role="gate", value=value) if config.format.enabled else None


class Switch(Protocol):
    """The settings that every component with a section in RewardConfig has.

    >>> RewardConfig().atomic.enabled, RewardConfig().atomic.weight
    (True, 1.0)
    """

    @property
    def enabled(self) -> bool: ...
    @property
    def weight(self) -> float: ...


def configured(section: Callable[[RewardConfig], Switch], role: Role, value: Callable[[Facts], float | None]) -> Build:
    """Builds a component that has a section in RewardConfig."""

    def build(name: str, config: RewardConfig) -> AnyComponent | None:
        own = section(config)
        return Measured(name=name, weight=own.weight, role=role, value=value) if own.enabled else None

    return build


def deducted(value: Callable[[Facts], float]) -> Build:
    """Builds a penalty with a value in [0, 1]. Its weight is the field with its name in PenaltyConfig; 0 switches it
    off.
    """

    def build(name: str, config: RewardConfig) -> AnyComponent | None:
        weight: float = config.penalties.model_dump()[name]
        return Measured(name=name, weight=weight, role="deducted", value=value) if weight else None

    return build


def _outcome(name: str, config: RewardConfig) -> AnyComponent | None:
    own = config.outcome
    return Outcome(name=name, weight=own.weight, turn_price=own.turn_price) if own.enabled else None


def _remote(name: str, config: RewardConfig) -> AnyComponent | None:
    if config.remote.url is None:
        return None
    return HttpComponent(name, config.remote)


def _judge(name: str, config: RewardConfig) -> AnyComponent | None:
    if config.judge.api is None:
        return None
    from rewards.components.judge import JudgeComponent  # slow to import, and few runs have a judge

    return JudgeComponent(name, config.judge)


COMPONENTS: Mapping[str, Build] = {
    "format": _format,
    "execution": configured(lambda config: config.execution, "added", lambda facts: float(facts.level)),
    "atomic": configured(lambda config: config.atomic, "graded", lambda facts: facts.atomic),
    "memory": configured(lambda config: config.memory, "added", lambda facts: facts.memory),
    "outcome": _outcome,
    "length": deducted(lambda facts: facts.answer.length_share or 0.0),
    "repetition": deducted(lambda facts: repeated_share(facts.extraction.reasoning)),
    "remote": _remote,
    "judge": _judge,
}
"""All components by name. A new component is one more line here."""

PUBLISHED = ("format", "execution", "atomic", "memory")
"""FINER-SQL's components. Every result names them, even if they are off."""
NEED_GOLD = ("atomic", "judge")
"""Components that compare with a gold query. They are off for a question that has only an answer."""


def components(config: RewardConfig) -> tuple[AnyComponent, ...]:
    """The components that are on, in the order of the table. Starts nothing.

    >>> [component.name for component in components(RewardConfig())]
    ['format', 'execution', 'atomic', 'memory']
    """
    built = (build(name, config) for name, build in COMPONENTS.items())
    return tuple(component for component in built if component is not None)
