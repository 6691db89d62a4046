"""Learns which words of a question predict which fragments of its query, by kernel ridge regression.

It has a closed form, so that learning from thousands of questions takes a fraction of a second and needs no seed.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from math import log

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import cho_factor, cho_solve
from scipy.sparse import csr_array

Vector = NDArray[np.float64]
MAX_TAUGHT = 4_000
"""Most questions of the regression, whose memory grows with their square. They are spread evenly over all."""
P = dict(ridge=0.15, idf=1.0, cols=0.25, ev=0.3, sq=0.3, uni=1.0, sw=1.0)


@dataclass(frozen=True, kw_only=True, slots=True)
class Masked:
    """A question in which each value is replaced by its kind."""

    words: Sequence[str]
    columns: Collection[str]
    """Those that hold its texts."""
    evidence: Sequence[str]

    def terms(self) -> tuple[Collection[str], ...]:
        """Its words, its runs of words, its columns and the words of its evidence."""
        words = ["^", *self.words, "$"]
        runs = [f"{first} {second}" for first, second in zip(words, words[1:], strict=False)]
        runs += [f"{first} _ {third}" for first, third in zip(words, words[2:], strict=False)]
        stems = [f"{word[:5]}-" for word in self.words if len(word) >= 5 and word[0] != "<"]
        return [*self.words, *stems], runs, self.columns, self.evidence


def incidence(rows: Sequence[Collection[str]]) -> tuple[dict[str, int], csr_array]:
    """A number for each term, and a matrix (rows, terms) with a 1 where a row has the term."""
    numbers = {term: number for number, term in enumerate(sorted({term for row in rows for term in row}))}
    places = [sorted({numbers[term] for term in row}) for row in rows]
    starts = np.cumsum([0, *map(len, places)])
    flat = np.fromiter((place for row in places for place in row), dtype=np.int64)
    return numbers, csr_array((np.ones(len(flat)), flat, starts), shape=(len(rows), len(numbers)))


class Space:
    """Sets of terms as vectors of length 1, in which rare terms weigh more."""

    def __init__(self, rows: Sequence[Collection[str]]) -> None:
        self._numbers, matrix = incidence(rows)
        self._unseen = log(len(rows) + 2) ** P["idf"]
        self._weights = np.log((len(rows) + 2) / (matrix.sum(axis=0) + 1)) ** P["idf"]
        weighted = matrix.multiply(self._weights[None, :]).tocsr()
        lengths = np.sqrt(weighted.power(2).sum(axis=1))
        self.matrix = weighted.multiply(1 / np.maximum(lengths, 1e-9)[:, None]).tocsr()

    def cosines(self, terms: Iterable[str]) -> Vector:
        """With each row."""
        vector, unseen = np.zeros(len(self._numbers)), 0
        for term in set(terms):
            if (number := self._numbers.get(term)) is None:
                unseen += 1
            else:
                vector[number] = self._weights[number]
        return self.matrix @ vector / max(1e-9, np.sqrt(vector @ vector + unseen * self._unseen**2))


def _kernel(words: Vector, runs: Vector, columns: Vector, evidence: Vector) -> Vector:
    said = (P["uni"] * words + runs) / (1 + P["uni"]) + P["cols"] * columns + P["ev"] * evidence
    return said + P["sq"] * said * said + 0.1


class Regression:
    """`questions` and `fragments` have one entry for each known question."""

    def __init__(self, questions: Sequence[Masked], fragments: Sequence[Collection[str]]) -> None:
        self._spaces = [Space(rows) for rows in zip(*(question.terms() for question in questions), strict=True)]
        self._taught = np.unique(np.linspace(0, len(questions) - 1, min(len(questions), MAX_TAUGHT)).astype(int))
        self.numbers, matrix = incidence(fragments)
        self.matrix = matrix
        """(known questions, fragments)"""
        self._targets = matrix[self._taught].T.tocsr()
        taught = [space.matrix[self._taught] for space in self._spaces]
        kernel = _kernel(*((rows @ rows.T).toarray() for rows in taught))
        kernel[np.diag_indices_from(kernel)] += P["ridge"]
        self._factor = cho_factor(kernel, overwrite_a=True, check_finite=False)
        self._counts = Counter(word for question in questions for word in set(question.words))

    def predict(self, question: Masked) -> tuple[Vector, Vector]:
        """How far each fragment is expected in its query, and its likeness to each known question. Both 0 to 1."""
        cosines = [space.cosines(terms) for space, terms in zip(self._spaces, question.terms(), strict=True)]
        shares = cho_solve(self._factor, _kernel(*cosines)[self._taught], check_finite=False)
        return np.clip(self._targets @ shares, 0, 1), np.clip((cosines[0] + cosines[1]) / 2, 0, 1).round(9)

    def strangeness(self, question: Masked) -> float:
        """The share of its words that no known question has."""
        return sum(word not in self._counts for word in question.words) / max(1, len(question.words))
