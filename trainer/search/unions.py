"""Sorts many unions of fits by their scores, without making them. A beam needs only the first few."""

from collections.abc import Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from trainer.search.lexicon import Fit


class Additions:
    """Some alternatives, each of which adds one or more fits of a question with so many `words`."""

    def __init__(self, alternatives: Sequence[Sequence[Fit]], words: int) -> None:
        self.count = len(alternatives)
        longest = max(map(len, alternatives), default=1)
        nothing = Fit(0.0, 0.0, [0.0] * words, (), 1.0)
        padded = [fit for own in alternatives for fit in (*own, *[nothing] * (longest - len(own)))]
        self._costs = np.array([fit.cost for fit in padded]).reshape(self.count, longest)
        self._gains = np.array([fit.gains for fit in padded]).reshape(self.count, longest, words).max(axis=1)

    def score(self, fits: Sequence[Fit]) -> NDArray[np.float64]:
        """The score of `fit | a | b | ...` for each of `fits` and each alternative: [fits, alternatives]. It may
        differ from that of `|` in the last bits, because Python's `sum` of floats compensates for rounding.
        """
        costs = np.array([[fit.cost] for fit in fits])
        for added in self._costs.T:
            costs = costs + added
        gains = np.array([fit.gains for fit in fits])
        by_word = np.maximum(gains.T[:, :, None], self._gains.T[:, None, :])
        return np.asarray(sum(by_word) - costs)


def sort_unions(fits: Sequence[Fit], additions: Sequence[Additions]) -> Iterator[tuple[int, int]]:
    """The place of each fit with the number of each alternative of its `additions`, the highest score first. Equal
    scores keep their order.
    """
    alike: dict[Additions, list[int]] = {}
    for place, own in enumerate(additions):
        alike.setdefault(own, []).append(place)
    width = max((own.count for own in alike), default=0)
    scores = np.full((len(fits), width), -np.inf)
    for own, places in alike.items():
        scores[places, : own.count] = own.score([fits[place] for place in places])
    order = np.argsort(-scores, axis=None, kind="stable")[: sum(own.count for own in additions)]
    return (divmod(position, width) for position in order.tolist())
