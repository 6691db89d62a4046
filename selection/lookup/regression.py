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
from scipy.sparse import coo_array, csr_array

from selection.lookup.fragments import name_words

Vector = NDArray[np.float64]
MAX_TAUGHT = 4_000
"""Most questions of the regression, whose memory grows with their square. They are spread evenly over all."""
CHECKED = 200
"""Known questions on which the regression tests itself."""
RIDGE = 0.04
LEAST_WEIGHT = 0.05
"""Of a term that tells nothing, or that no known question has."""
DOUBT = 2.0
"""Added to the variances in a correlation, in questions, so that a pair seen once or twice counts less."""
SPELLED_OUT = 0.8
"""How far a column or table is expected whose name the question has, if no known question has it."""
NAMED = 0.5
"""How well a word tells a column or table whose name has it, if the known questions do not show more."""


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
    """Sets of terms as vectors of length 1. With `fragments` (rows, fragments), a term weighs by how well it tells one
    of them. Without, rare terms weigh more.
    """

    def __init__(self, rows: Sequence[Collection[str]], fragments: csr_array | None = None) -> None:
        self._numbers, matrix = incidence(rows)
        if fragments is None:
            self._weights, self._unseen = np.log((len(rows) + 2) / (matrix.sum(axis=0) + 1)), log(len(rows) + 2)
        else:
            telling = np.zeros(len(self._numbers))
            found = _correlations(matrix, fragments)
            np.maximum.at(telling, found.row, found.data)
            self._weights, self._unseen = LEAST_WEIGHT + telling, LEAST_WEIGHT
        weighted = matrix.multiply(self._weights[None, :]).tocsr()
        lengths = np.sqrt(weighted.power(2).sum(axis=1))
        self.matrix = weighted.multiply(1 / np.maximum(lengths, 1e-9)[:, None]).tocsr()

    def cosines_of_rows(self) -> Vector:
        """(rows, rows)."""
        return (self.matrix @ self.matrix.T).toarray()

    def cosines(self, terms: Iterable[str]) -> Vector:
        """With each row."""
        vector, unseen = np.zeros(len(self._numbers)), 0
        for term in set(terms):
            if (number := self._numbers.get(term)) is None:
                unseen += 1
            else:
                vector[number] = self._weights[number]
        return self.matrix @ vector / max(1e-9, np.sqrt(vector @ vector + unseen * self._unseen**2))


def _correlations(terms: csr_array, fragments: csr_array) -> coo_array:
    """(terms, fragments), for the pairs that occur together."""
    count = terms.shape[0]
    both = (terms.T @ fragments).tocoo()
    of_term, of_fragment = terms.sum(axis=0)[both.row], fragments.sum(axis=0)[both.col]
    spreads = [seen * (1 - seen / count) + DOUBT for seen in (of_term, of_fragment)]
    both.data = (both.data - of_term * of_fragment / count) / np.sqrt(spreads[0] * spreads[1])
    return both


def _spread_evenly(count: int, most: int) -> NDArray[np.int_]:
    """At most so many places among `count`."""
    return np.unique(np.linspace(0, count - 1, min(count, most)).astype(int))


def _kernel(words: Vector, runs: Vector, columns: Vector, evidence: Vector) -> Vector:
    said = 0.8 * words + 0.2 * runs + 0.25 * columns + 0.4 * evidence
    return said + 0.6 * said * said + 0.1  # the square learns what two terms say together


class Regression:
    """`questions` and `fragments` have one entry for each known question. `possible` has further fragments."""

    def __init__(
        self, questions: Sequence[Masked], fragments: Sequence[Collection[str]], possible: Collection[str]
    ) -> None:
        self.numbers, matrix = incidence([*fragments, possible])
        self.matrix = matrix[: len(fragments)]
        """(known questions, fragments), with the fragments in the order of `numbers`."""
        terms = [question.terms() for question in questions]
        self._plain = Space([[*words, *runs] for words, runs, _, _ in terms])
        taught = _spread_evenly(len(questions), MAX_TAUGHT)
        targets = self.matrix[taught]
        taught_terms = [terms[at] for at in taught]
        # One space for each sort of terms.
        self._spaces = [Space(rows, targets) for rows in zip(*taught_terms, strict=True)]
        self._targets = targets.T.tocsr()
        kernel = _kernel(*(space.cosines_of_rows() for space in self._spaces))
        kernel[np.diag_indices_from(kernel)] += RIDGE
        self._factor = cho_factor(kernel, overwrite_a=True, check_finite=False)
        self.skill = self._measure_skill()
        """The share of the fragments' variance that it predicts for a question that is left out, from 0 to 1."""
        self._words, matrix = incidence([question.words for question in questions])
        self._told = _correlations(matrix, self.matrix).tocsr()
        self._naming: dict[str, list[int]] = {}
        self._names = [name_words(fragment) for fragment in self.numbers]
        self._uses = Counter(word for question in questions for word in set(question.words))
        for number, name in enumerate(self._names):
            for word in name:
                self._naming.setdefault(word, []).append(number)

    def _measure_skill(self) -> float:
        count = self._targets.shape[1]
        sample = _spread_evenly(count, CHECKED)
        units = np.zeros((count, len(sample)))
        units[sample, np.arange(len(sample))] = 1
        inverse = cho_solve(self._factor, units, check_finite=False)
        # The errors of leaving one out need no new fit: they follow from the inverse of the kernel.
        errors = self._targets @ inverse / (inverse * units).sum(axis=0)
        spread = self._targets[:, sample].toarray() - (self._targets.sum(axis=1) / count)[:, None]
        return float(max(0.0, 1 - (errors**2).sum() / max(1e-9, (spread**2).sum())))

    def predict(self, question: Masked) -> tuple[Vector, Vector]:
        """How far each fragment is expected in its query, and its likeness to each known question. Both 0 to 1."""
        terms = question.terms()
        cosines = [space.cosines(own) for space, own in zip(self._spaces, terms, strict=True)]
        shares = cho_solve(self._factor, _kernel(*cosines), check_finite=False)
        likeness = self._plain.cosines([*terms[0], *terms[1]])
        predicted = self._targets @ shares
        said = {*question.words, *question.evidence}
        for number in {number for word in said for number in self._naming.get(word, ())}:
            if said.issuperset(name := self._names[number]):
                # A name says much where the known questions have taught little about its words.
                predicted[number] += SPELLED_OUT / (1 + min(self._uses[word] for word in name))
        return np.clip(predicted, 0, 1), np.clip(likeness, 0, 1).round(9)

    def telling(self, question: Masked) -> Vector:
        """(fragments, its different words): how well a word tells a fragment, from 0 to 1."""
        words = sorted({*question.words, *(word for word in question.evidence if word in self._naming)})
        told = np.zeros((len(self.numbers), len(words)))
        for at, word in enumerate(words):
            told[self._naming.get(word, []), at] = NAMED
            if (row := self._words.get(word)) is not None:
                own = slice(*self._told.indptr[row : row + 2])
                fragments, correlations = self._told.indices[own], self._told.data[own]
                told[fragments, at] = np.maximum(told[fragments, at], correlations)
        return told

    def strangeness(self, question: Masked) -> float:
        """The share of its words that no known question has."""
        return sum(word not in self._words for word in question.words) / max(1, len(question.words))
