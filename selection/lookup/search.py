"""Answers one question: takes the known queries that fit best, changes them in a few rounds, and ranks all."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import repeat
from math import fsum, inf, log

import numpy as np

from selection.lookup.carriers import Proposal
from selection.lookup.compose import Composer
from selection.lookup.filling import Filler, Filling
from selection.lookup.fragments import facts_of
from selection.lookup.learned import Learned
from selection.lookup.ranking import Signs, probabilities, score
from selection.lookup.reading import Reading
from selection.lookup.regression import Regression
from selection.lookup.tree import Part, flatten, join_tokens

KNOWN = 24
"""Known queries that are weighed, of those whose slots the question can fill."""
BEAMS = (5, 3, 2)
"""Queries that are changed in each round."""
HOPELESS = 6.0
"""A query whose score is this far below the best is not changed."""
KEPT = 32
"""Most proposals."""
EXPECTED = 0.4
"""A fragment with a higher prediction is worth having. The regression shrinks rare ones, so this is below a half."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Candidate:
    query: Part
    origin: int
    """The place of the template that it was made from."""
    likeness: float
    changes: int
    filling: Filling | None
    """None: the question lacks a value for it, which a further change may mend."""
    signs: Signs
    score: float


def find_proposals(learned: Learned, question: str, evidence: str) -> Iterator[Proposal]:
    """At most KEPT queries, the likeliest first. Two may have the same text."""
    if learned.regression is None:
        return
    search = Search(learned, learned.regression, learned.read(question, evidence))
    candidates = search.run()
    for one, chance in zip(candidates, probabilities([one.score for one in candidates]), strict=True):
        yield Proposal(
            search.write(one),
            likeness=one.likeness,
            probability=chance,
            known=learned.templates[one.origin].known,
            composed=one.changes > 0,
            complete=one.filling is not None and one.filling.complete,
        )


class Search:
    """The state of one question."""

    def __init__(self, learned: Learned, regression: Regression, reading: Reading) -> None:
        masked = reading.masked()
        self._learned = learned
        self._facts = dict(learned.facts)  # a copy, since other threads search too
        self._filler = Filler(learned.roles, reading)
        predicted, self._likeness = regression.predict(masked)
        self._expected = dict(zip(regression.numbers, predicted.tolist(), strict=True))
        self._worths = dict(zip(regression.numbers, (predicted - EXPECTED).tolist(), strict=True))
        self._wanted = {fragment: worth for fragment, worth in self._worths.items() if worth > 0}
        self._all_wanted = fsum(self._wanted.values())
        self._fit = regression.matrix @ (predicted - EXPECTED)
        self._squares = float(predicted @ predicted)
        self._numbers, self._told = regression.numbers, regression.telling(masked)
        self._skill = regression.skill
        self._most_told = self._told.max(axis=0, initial=0.0)
        self._strangeness = regression.strangeness(masked)

    def run(self) -> list[Candidate]:
        """The best candidates that can be filled, the best first."""
        found = {candidate.query.key: candidate for candidate in self._known()}
        composer = Composer(
            self._learned.library, self._facts, self._worth, lambda one: bool(self._filler.options(one))
        )
        changed: set[str] = set()
        for beam in BEAMS:
            waiting = sorted((one for key, one in found.items() if key not in changed), key=lambda one: -one.score)
            best = max((one.score for one in found.values() if one.filling), default=-inf)
            for parent in (one for one in waiting[:beam] if one.score > best - HOPELESS):
                changed.add(parent.query.key)
                for query in composer.variants(parent.query):
                    if query.key not in found:
                        found[query.key] = self._weigh(query, parent.origin, parent.changes + 1)
        return sorted((one for one in found.values() if one.filling), key=lambda one: -one.score)[:KEPT]

    def write(self, candidate: Candidate) -> str:
        """Its SQL. A known query keeps its author's spelling."""
        assert candidate.filling is not None
        pieces = (
            flatten(candidate.query.items) if candidate.changes else self._learned.templates[candidate.origin].pieces
        )
        texts = self._learned.write(pieces, candidate.filling.values)
        return join_tokens(texts) if candidate.changes else "".join(texts)

    def _worth(self, fragments: Iterable[str]) -> float:
        # fsum does not depend on the order of a set, which differs between processes.
        return fsum(map(self._worths.get, fragments, repeat(-EXPECTED)))

    def _known(self) -> Iterator[Candidate]:
        seen: set[str] = set()
        filled = 0
        for origin in np.argsort(-(self._fit + 6 * self._likeness), kind="stable").tolist():
            query = self._learned.templates[origin].query
            if query.key not in seen:
                seen.add(query.key)
                fits = self._filler.fill(self._facts[query.key].variables) is not None
                if fits or len(seen) <= KNOWN:
                    yield self._weigh(query, origin, 0)
                if (filled := filled + fits) == KNOWN:
                    return

    def _weigh(self, query: Part, origin: int, changes: int) -> Candidate:
        same = self._learned.by_query.get(query.key, [])
        if same:
            origin, changes = same[int(self._likeness[same].argmax())], 0
            query = self._learned.templates[origin].query
        fragments, variables, _, _ = facts_of(query, self._facts)
        filling = self._filler.fill(variables)
        had = fsum(map(self._wanted.get, fragments, repeat(0.0)))
        likeness = float(self._likeness[origin])
        told = self._told[[self._numbers[one] for one in fragments if one in self._numbers]]
        missing, surplus = self._all_wanted - had, had - self._worth(fragments)
        signs = Signs(
            missing=missing,
            surplus=surplus,
            agreement=2
            * fsum(map(self._expected.get, fragments, repeat(0.0)))
            / (len(fragments) + self._squares + 1e-9),
            unexplained=float((self._most_told**2 - told.max(axis=0, initial=0.0) ** 2).sum()),
            sameness=likeness**4 * bool(same),
            identity=float(likeness == 1 and bool(same)),
            support=log(len(same) or 1),
            composed=float(changes > 0),
            changes=changes,
            misfit=filling.misfit if filling else 2.0,
            unused=filling.unused if filling else 0.0,
            strangeness=self._strangeness,
            skill=self._skill,
            trusted=(missing + surplus) * self._skill**2,
        )
        return Candidate(
            query=query,
            origin=origin,
            likeness=likeness,
            changes=changes,
            filling=filling,
            signs=signs,
            score=score(signs),
        )
