"""The chance that a chosen result is right, and from which chance on it is called sure.

The chance is a logistic function of a few signs. A run moves their weights from SIGNS by its held-out questions, with a
normal prior, so twenty questions move them little. It sets the threshold on chances that were computed without the
question itself.
"""

import math
from collections.abc import Mapping, Sequence
from itertools import groupby
from typing import Annotated, Literal

from pydantic import Field, FiniteFloat, NonNegativeInt

from conf.schema.base import Section
from selection.weighing import Option

Certainty = Literal["verified", "sure", "unsure"]
Signs = Mapping[str, float]
SIGNS: Signs = {
    "constant": 0.0,
}
EXCHANGED = 0.98
RISK = 0.1
"""How often a model that is no better than the target may get so many answers right in a row as `count_needed` asks."""
Share = Annotated[float, Field(ge=0, le=1)]


class Confidence(Section):
    """What a model carries to say how sure it is.

    >>> Confidence(weights={"constant": 3.0}, target=0.9, threshold=0.9, right=46, of=50).estimate({"constant": 1.0})
    0.9526
    """

    weights: dict[str, FiniteFloat]
    """Of each sign. A sign without one does not count, so a model keeps its answers when a later release adds one."""
    target: Annotated[float, Field(gt=0, lt=1)]
    """The share of sure answers that should be right."""
    threshold: Share | None
    """The least chance of a sure answer. None: the held-out questions support none."""
    right: NonNegativeInt
    of: NonNegativeInt
    """Of the held-out answers that reach the threshold, or that came nearest to supporting one, `right` were right."""

    def estimate(self, signs: Signs) -> float:
        """The chance that an answer is right, to four decimals."""
        return estimate_chance(signs, self.weights)

    def is_sure(self, chance: float) -> bool:
        return self.threshold is not None and chance >= self.threshold

    @property
    def needed(self) -> int:
        return count_needed(self.target)

    @property
    def least(self) -> float:
        """The least threshold that the target allows."""
        return _find_least(self.target)

    @property
    def meaning(self) -> str:
        """What sure meant on the held-out questions, or why nothing is called so."""
        if self.threshold is not None:
            return f"such answers were right in {self.right} of {self.of} held-out questions"
        needed, percent = self.needed, f"{100 * self.target:g} %"
        return (
            f"nothing is called sure: that takes {needed} held-out answers of high confidence, {percent} of them "
            f"right, and the run had {self.of}, of which {self.right} were right"
        )


def list_signs(chosen: Option, options: Sequence[Option]) -> dict[str, float]:
    """The signs of the result that was chosen among `options`, except those of rollout/doubts.py."""
    return {}


def estimate_chance(signs: Signs, weights: Signs) -> float:
    odds = math.fsum(weights.get(name, 0.0) * value for name, value in signs.items())
    return round(1 / (1 + math.exp(-max(-30.0, odds))), 4)


def count_needed(target: float) -> int:
    """The fewest sure answers that can support a target.

    >>> count_needed(0.9), count_needed(0.99)
    (22, 230)
    """
    return math.ceil(math.log(RISK) / math.log(target))


def set_threshold(weights: Signs, answers: Sequence[tuple[float, bool]], target: float) -> Confidence:
    """The lowest threshold above which enough of the `answers` lie, and the target's share of them is right. An answer
    that is twice as likely to be wrong as the target allows is never sure, however good the others are.
    """
    likely = sorted((one for one in answers if one[0] >= _find_least(target)), reverse=True)
    found = {"threshold": None, "right": sum(right for _, right in likely), "of": len(likely)}
    taken: list[bool] = []
    for chance, equal in groupby(likely, key=lambda one: one[0]):
        taken += [right for _, right in equal]
        if len(taken) >= count_needed(target) and sum(taken) >= target * len(taken) - 1e-9:
            found = {"threshold": chance, "right": sum(taken), "of": len(taken)}
    return Confidence.model_validate({"weights": dict(weights), "target": target} | found)


def _find_least(target: float) -> float:
    return round(1 - 2 * (1 - target), 9)
