"""Turns the features of each query into the probability that it is right.

The model is a softmax over the queries and "none of them". A run moves its coefficients from those of
selection/priors.py by folds of its training questions, and the look-up's file keeps them.
"""

from collections.abc import Sequence
from math import exp
from typing import NamedTuple


class Features(NamedTuple):
    """What speaks for or against a query. A fragment is a fact about a query, such as that it shows dog.age."""

    missing: float
    """How far the fragments that it lacks were expected."""
    surplus: float
    """How far its fragments were not expected."""
    agreement: float
    """Of its fragments with the expected ones, from 0 to 1 (Dice's coefficient)."""
    unexplained: float
    """How far words of the question tell fragments better than any that it has."""
    sameness: float
    """Near 1 only for a known query whose question has nearly the same words."""
    identity: float
    """1 for a known query whose question has the same words."""
    support: float
    """The logarithm of the number of known questions with this query."""
    composed: float
    """1 if it is no known query."""
    changes: float
    """The number of changes that made it from a known query."""
    misfit: float
    """The cost of putting the question's values into its slots."""
    unused: float
    """The sum of the chances of the question's values that it leaves out."""
    strangeness: float
    """The share of the question's words that no known question has."""
    skill: float
    """Of the regression on the known questions."""
    trusted: float
    """`missing` and `surplus` together, times the square of `skill`: the better it is, the more its verdict counts."""
    constant: float = 1.0


FORMER_COEFFICIENTS = Features(
    missing=-0.2,
    surplus=-1.43,
    agreement=2.68,
    unexplained=-2.23,
    sameness=1.35,
    identity=1.03,
    support=0.1,
    composed=0.82,
    changes=-1.7,
    misfit=-0.78,
    unused=-1.48,
    strangeness=-1.35,
    skill=5.73,
    trusted=-2.7,
    constant=-2.36,
)
"""Those of a stored look-up that carries none. Its model's confidence was fitted with them, so they must not change."""


def score_features(features: Features, coefficients: Features) -> float:
    """The logarithm of the odds of a query against none."""
    return sum(coefficient * feature for coefficient, feature in zip(coefficients, features, strict=True))


def to_probabilities(scores: Sequence[float]) -> list[float]:
    """They sum to less than 1. The rest is the chance that no query is right.

    >>> to_probabilities([0.0, 0.0, 0.0])
    [0.25, 0.25, 0.25]
    """
    top = max([0.0, *scores])  # taken from each, so that none overflows
    odds = [exp(score - top) for score in scores]
    total = exp(-top) + sum(odds)
    return [own / total for own in odds]
