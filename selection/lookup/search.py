"""Finds the queries for one question, by a beam search that starts from the known queries.

The regression predicts which fragments the query should have. The known queries that fit these best get the question's
values, and a score. In each round the best ones are changed in one part, and their variants are scored too. The scores
of all then become probabilities.
"""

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
from selection.lookup.ranking import Features, score_features, to_probabilities
from selection.lookup.reading import Reading
from selection.lookup.regression import Regression
from selection.lookup.tree import QueryPart, flatten, join_tokens

KNOWN = 24
"""Known queries that are scored, of those whose slots the question can fill."""
LIKENESS_WEIGHT = 6
"""In the choice of these: what a question with the same words counts, in the worth of fragments."""
BEAMS = (5, 3, 2)
"""Queries that are changed in each round."""
HOPELESS = 6.0
"""A query whose score is this far below the best is not changed."""
KEPT = 32
"""Most proposals."""
EXPECTED = 0.4
"""A fragment with a higher prediction is worth having. The regression shrinks rare ones, so this is below a half."""
UNFILLED_MISFIT = 2.0
"""The misfit of a query for which the question lacks a value."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ScoredQuery:
    query: QueryPart
    origin: int
    """The place of the template that it was made from."""
    likeness: float
    """Of the question to that of this template."""
    changes: int
    filling: Filling | None
    """None: the question lacks a value for it, which a further change may mend."""
    features: Features
    score: float


def find_proposals(learned: Learned, question: str, evidence: str, coefficients: Features) -> Iterator[Proposal]:
    """At most KEPT queries, the likeliest first. Two may have the same text."""
    if learned.regression is None:
        return
    search = BeamSearch(learned, learned.regression, learned.read(question, evidence), coefficients)
    best = search.run()
    probabilities = to_probabilities([scored.score for scored in best])
    for scored, probability in zip(best, probabilities, strict=True):
        origin = learned.templates[scored.origin]
        yield Proposal(
            search.write_sql(scored),
            likeness=scored.likeness,
            probability=probability,
            known=origin.known,
            composed=scored.changes > 0,
            complete=scored.filling is not None and scored.filling.complete,
            features=scored.features,
            synthetic=all(learned.templates[number].known.made for number in learned.by_query[origin.query.key]),
        )


class BeamSearch:
    """The state of one question."""

    def __init__(self, learned: Learned, regression: Regression, reading: Reading, coefficients: Features) -> None:
        self._learned = learned
        self._regression = regression
        self._coefficients = coefficients
        self._facts = dict(learned.facts)  # a copy, since other threads search too
        self._filler = Filler(learned.roles, reading)

        masked = reading.masked()
        predicted, self._likeness = regression.predict(masked)
        self._predicted = dict(zip(regression.numbers, predicted.tolist(), strict=True))
        self._predicted_squares = float(predicted @ predicted)

        # A fragment's worth is positive if it is expected, and negative if it is not.
        worths = predicted - EXPECTED
        self._worths = dict(zip(regression.numbers, worths.tolist(), strict=True))
        self._wanted = {fragment: worth for fragment, worth in self._worths.items() if worth > 0}
        self._wanted_total = fsum(self._wanted.values())
        self._template_worths = regression.matrix @ worths

        self._telling = regression.telling(masked)
        self._best_telling = self._telling.max(axis=0, initial=0.0)
        self._strangeness = regression.strangeness(masked)

    def run(self) -> list[ScoredQuery]:
        """The best queries that can be filled, the best first."""
        found = {scored.query.key: scored for scored in self._score_known()}
        composer = Composer(self._learned.library, self._facts, self._sum_worth, self._filler.can_fill)
        changed: set[str] = set()
        for beam in BEAMS:
            best_score = max((scored.score for scored in found.values() if scored.filling), default=-inf)
            waiting = _best_first(scored for key, scored in found.items() if key not in changed)
            for parent in waiting[:beam]:
                if parent.score <= best_score - HOPELESS:
                    break
                changed.add(parent.query.key)
                for variant in composer.variants(parent.query):
                    if variant.key not in found:
                        found[variant.key] = self._score(variant, parent.origin, parent.changes + 1)
        return _best_first(scored for scored in found.values() if scored.filling)[:KEPT]

    def write_sql(self, scored: ScoredQuery) -> str:
        """A known query keeps its author's spelling."""
        assert scored.filling is not None
        values = scored.filling.values
        if scored.changes:
            return join_tokens(self._learned.write(flatten(scored.query.items), values))
        return "".join(self._learned.write(self._learned.templates[scored.origin].pieces, values))

    def _sum_worth(self, fragments: Iterable[str]) -> float:
        # fsum does not depend on the order of a set, which differs between processes.
        return fsum(map(self._worths.get, fragments, repeat(-EXPECTED)))

    def _score_known(self) -> Iterator[ScoredQuery]:
        """The KNOWN most promising known queries, and further ones until so many can be filled."""
        promise = self._template_worths + LIKENESS_WEIGHT * self._likeness
        seen: set[str] = set()
        filled = 0
        for origin in np.argsort(-promise, kind="stable").tolist():
            query = self._learned.templates[origin].query
            if query.key in seen:
                continue
            seen.add(query.key)
            can_fill = self._filler.fill(self._facts[query.key].variables) is not None
            if can_fill or len(seen) <= KNOWN:
                yield self._score(query, origin, 0)
            if can_fill:
                filled += 1
            if filled == KNOWN:
                return

    def _score(self, query: QueryPart, origin: int, changes: int) -> ScoredQuery:
        # Changes may lead to a known query. It then counts as that of its likest question.
        same_query = self._learned.by_query.get(query.key, [])
        if same_query:
            origin = same_query[int(self._likeness[same_query].argmax())]
            query = self._learned.templates[origin].query
            changes = 0
        likeness = float(self._likeness[origin])
        facts = facts_of(query, self._facts)
        filling = self._filler.fill(facts.variables)

        wanted_present = fsum(map(self._wanted.get, facts.fragments, repeat(0.0)))
        missing = self._wanted_total - wanted_present
        surplus = wanted_present - self._sum_worth(facts.fragments)
        skill = self._regression.skill
        features = Features(
            missing=missing,
            surplus=surplus,
            agreement=self._measure_agreement(facts.fragments),
            unexplained=self._measure_unexplained(facts.fragments),
            sameness=likeness**4 if same_query else 0.0,
            identity=1.0 if same_query and likeness == 1 else 0.0,
            support=log(len(same_query) or 1),
            composed=1.0 if changes else 0.0,
            changes=changes,
            misfit=filling.misfit if filling else UNFILLED_MISFIT,
            unused=filling.unused if filling else 0.0,
            strangeness=self._strangeness,
            skill=skill,
            trusted=(missing + surplus) * skill**2,
        )
        return ScoredQuery(
            query=query,
            origin=origin,
            likeness=likeness,
            changes=changes,
            filling=filling,
            features=features,
            score=score_features(features, self._coefficients),
        )

    def _measure_agreement(self, fragments: frozenset[str]) -> float:
        overlap = fsum(map(self._predicted.get, fragments, repeat(0.0)))
        return 2 * overlap / (len(fragments) + self._predicted_squares + 1e-9)

    def _measure_unexplained(self, fragments: frozenset[str]) -> float:
        """Summed over the words: how much better each tells some other fragment than any of these."""
        numbers = self._regression.numbers
        rows = [numbers[fragment] for fragment in fragments if fragment in numbers]
        own_telling = self._telling[rows].max(axis=0, initial=0.0)
        return float((self._best_telling**2 - own_telling**2).sum())


def _best_first(queries: Iterable[ScoredQuery]) -> list[ScoredQuery]:
    return sorted(queries, key=lambda scored: -scored.score)
