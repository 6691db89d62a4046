"""Serves the earlier module rewards.components.penalties (conf/moved.py). New code uses `COMPONENTS` of list.py.

A function that is put into `PENALTIES` becomes a deducted component of this process. Its weight is the field with its
name in PenaltyConfig.
"""

from collections import UserDict
from collections.abc import Callable
from dataclasses import dataclass
from typing import cast

from rewards.carriers import SqlTask
from rewards.components import component
from rewards.components.list import COMPONENTS, Build, deducted
from rewards.components.repetition import repeated_share
from rewards.sql.completion import Extraction


@dataclass(frozen=True, kw_only=True, slots=True)
class Judged:
    """What the execution of a query showed."""

    level: int
    """2 for a gold's result, 1 for another result, 0 for a query that does not run."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Facts:
    """What a penalty knows of one completion."""

    task: SqlTask
    extraction: Extraction
    judged: Judged
    length: float
    """Share of the token budget that it used, in [0, 1]."""


Penalty = Callable[[Facts], float]


class Penalties(UserDict[str, Penalty]):
    """Penalties by name. Each one is entered into `COMPONENTS`, which the scorer reads."""

    def __setitem__(self, name: str, penalty: Penalty) -> None:
        super().__setitem__(name, penalty)
        cast(dict[str, Build], COMPONENTS)[name] = deducted(lambda facts: penalty(_earlier(facts)))


def _earlier(facts: component.Facts) -> Facts:
    length = facts.answer.length_share or 0.0
    return Facts(task=facts.task, extraction=facts.extraction, judged=Judged(level=facts.level), length=length)


PENALTIES = Penalties()
# Not by assignment: COMPONENTS has these two already.
PENALTIES.data.update(
    length=lambda facts: facts.length, repetition=lambda facts: repeated_share(facts.extraction.reasoning)
)
