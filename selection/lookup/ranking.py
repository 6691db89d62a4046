"""Turns what is known about each candidate into the probability that it is right.

The model is a softmax over the candidates and "none of them". Its weights are the same for every database: they were
fitted by maximum likelihood to held-out training questions of four databases, with 30 to 1,200 known questions.
"""

from collections.abc import Sequence
from math import exp
from typing import NamedTuple


class Signs(NamedTuple):
    """What speaks for or against a candidate."""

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
    changes: float
    misfit: float
    unused: float
    strangeness: float
    """The share of the question's words that no known question has."""
    skill: float
    """Of the regression on the known questions."""
    trusted: float
    """`missing` and `surplus` together, times the square of `skill`: the better it is, the more its verdict counts."""
    constant: float = 1.0


WEIGHTS = Signs(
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


def score(signs: Signs) -> float:
    """The logarithm of the odds of a candidate against none."""
    return sum(weight * sign for weight, sign in zip(WEIGHTS, signs, strict=True))


def probabilities(scores: Sequence[float]) -> list[float]:
    """They sum to less than 1.

    >>> probabilities([0.0, 0.0, 0.0])
    [0.25, 0.25, 0.25]
    """
    top = max([0.0, *scores])
    total = exp(-top) + sum(exp(one - top) for one in scores)
    return [exp(one - top) / total for one in scores]
