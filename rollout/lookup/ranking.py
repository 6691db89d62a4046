"""Turns what is known about each candidate into the probability that it is right.

The model is a softmax over the candidates and "none of them". Its weights are the same for every database: they were
fitted by maximum likelihood to held-out training questions of four databases, with 100 to 1,200 known questions.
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
    novel: float
    """The number of its fragments that no known query has."""
    likeness: float
    sameness: float
    """Near 1 only for a known query whose question has nearly the same words."""
    support: float
    """The logarithm of the number of known questions with this query."""
    composed: float
    changes: float
    misfit: float
    unused: float
    strangeness: float
    """The share of the question's words that no known question has."""
    constant: float = 1.0


WEIGHTS = Signs(
    missing=-1.48,
    surplus=-2.82,
    agreement=3.92,
    unexplained=-1.77,
    novel=-0.41,
    likeness=-0.67,
    sameness=2.59,
    support=0.39,
    composed=0.75,
    changes=-1.43,
    misfit=-0.68,
    unused=-2.15,
    strangeness=-3.27,
    constant=-0.14,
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
