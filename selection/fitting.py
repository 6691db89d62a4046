"""Fits the weights of selection/weighing.py on questions whose right results are known.

It is a conditional logit with a normal prior around the starting weights, so twenty questions move them little, and a
thousand decide. A question counts only if it has a right and a wrong option.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from selection.weighing import SIGNALS, Weights, best_place

PRIOR_DEVIATION = 0.5
FOLDS = 5


@dataclass(frozen=True, kw_only=True, slots=True)
class Judged:
    """The options of one question.

    >>> Judged(signals=({"model": -1.0}, {"model": -2.0}), right=(False, True)).is_right(SIGNALS)
    False
    """

    signals: tuple[dict[str, float], ...]
    right: tuple[bool, ...]

    def is_right(self, weights: Weights) -> bool:
        """Whether these weights choose a right option."""
        return any(self.right) and self.right[best_place(self.signals, weights)]


def fit_weights(questions: Sequence[Judged]) -> dict[str, float]:
    """The weights with the highest posterior probability, rounded to three decimals."""
    from scipy.optimize import minimize  # slow to import

    start = np.array(list(SIGNALS.values()))
    telling = [
        (np.array([[option.get(name, 0.0) for name in SIGNALS] for option in one.signals]), np.array(one.right))
        for one in questions
        if any(one.right) and not all(one.right)
    ]

    def loss(weights: np.ndarray) -> tuple[float, np.ndarray]:
        gradient = (weights - start) / PRIOR_DEVIATION**2
        total = float(gradient @ (weights - start)) / 2
        for signals, right in telling:
            sums = signals @ weights
            every, good = np.logaddexp.reduce(sums), np.logaddexp.reduce(sums[right])
            total += every - good
            gradient = gradient + np.exp(sums - every) @ signals - np.exp(sums[right] - good) @ signals[right]
        return total, gradient

    found = minimize(loss, start, jac=True, method="L-BFGS-B").x
    return {name: round(float(weight), 3) for name, weight in zip(SIGNALS, found, strict=True)}


def cross_validate(questions: Sequence[Judged]) -> list[bool]:
    """Whether each question is answered rightly by weights that were fitted without it."""
    weights = [
        fit_weights([one for place, one in enumerate(questions) if place % FOLDS != fold]) for fold in range(FOLDS)
    ]
    return [one.is_right(weights[place % FOLDS]) for place, one in enumerate(questions)]
