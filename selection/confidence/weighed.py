"""What a fit has found: the coefficients that a model carries, and how each held-out question was answered."""

import math
from dataclasses import dataclass

from selection.carried import LineUp
from selection.confidence.chance import Certainty, Confidence


@dataclass(frozen=True, kw_only=True, slots=True)
class HeldoutAnswer:
    """One held-out question.

    >>> verdict = HeldoutAnswer(task_id="a", both=True, model=True, lookup=False, known_shape=None)
    """

    task_id: str
    both: bool
    """Whether the answer of `quorum ask` is right, with weights that were fitted without this question."""
    model: bool
    """The same with the model's candidates alone."""
    lookup: bool
    """Whether the first query of the look-up is right."""
    known_shape: bool | None
    """Whether its gold query occurs in training once values are masked; None without a gold query."""
    confidence: float | None = None
    """That of the answer, by weights that were fitted without this question. None if it had no say in the fit."""
    certainty: Certainty = "unsure"


@dataclass(frozen=True, kw_only=True, slots=True)
class Folded:
    """What the look-up has learned from training questions that it was asked without their lines.

    >>> folded = Folded(coefficients={}, asked=2, weights={"constant": 1.0}, answers=((0.73, True),))
    """

    coefficients: dict[str, float]
    """Those by which it ranks its queries."""
    asked: int
    weights: dict[str, float]
    """Of the signs, for the confidence of the look-up alone."""
    answers: tuple[tuple[float, bool], ...]
    """Each unverified favourite that could be sure: its cross-validated chance, and whether it is right."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Compared:
    """The project beside the default models without any training, on the user's own questions.

    >>> Compared(asked=4, untrained=2, gained=1, lost=0, training_asked=0, training_untrained=0).sentence
    'Without training, 2 of your 4 validation questions are right: the project wins 1 and loses 0, which may be chance.'
    """

    asked: int
    """Validation questions."""
    untrained: int
    """Those of them that are right without training."""
    gained: int
    lost: int
    training_asked: int
    """Training questions. A project answers them with the user's own queries."""
    training_untrained: int

    @property
    def is_significant(self) -> bool:
        """By a two-sided sign test, at 5 %."""
        differing = self.gained + self.lost
        tail = sum(math.comb(differing, count) for count in range(min(self.gained, self.lost) + 1))
        return 2 * tail / 2**differing < 0.05

    @property
    def sentence(self) -> str:
        sentences = []
        if self.asked:
            chance = ", which may be chance" if self.gained != self.lost and not self.is_significant else ""
            sentences.append(
                f"Without training, {self.untrained} of your {self.asked} validation questions are right: the project "
                f"wins {self.gained} and loses {self.lost}{chance}."
            )
        if self.training_asked:
            sentences.append(
                f"Of {self.training_asked} training questions, for which the project has your own answers, "
                f"{self.training_untrained} are right without training."
            )
        return " ".join(sentences) or "There is no question of your own on which training could show a gain."


@dataclass(frozen=True, kw_only=True, slots=True)
class Weighed:
    """One evaluation.

    >>> verdict = HeldoutAnswer(task_id="a", both=True, model=True, lookup=False, known_shape=None)
    >>> Weighed(step=0, weights={}, candidates=4, verdicts=(verdict,)).right
    {'both': 1, 'model': 1, 'lookup': 0}
    """

    step: int
    weights: dict[str, float]
    """Those that the model carries, fitted on all the questions."""
    candidates: int
    """Samples of the model for a question that the look-up is not sure of."""
    verdicts: tuple[HeldoutAnswer, ...]
    unanswerable: tuple[HeldoutAnswer, ...] = ()
    """Those of questions that the database cannot answer. They are in no accuracy."""
    contrasts: tuple[HeldoutAnswer, ...] = ()
    """Those of the near misses that were made from the questions. They are in no accuracy either."""
    lookup_leads: bool = False
    confidence: Confidence | None = None
    folded: Folded | None = None
    """None if the look-up was not cross-validated."""
    line_up: LineUp | None = None
    compared: Compared | None = None
    """None unless the run has asked all default models."""

    @property
    def carried(self) -> dict[str, object]:
        """The fields of quorum.json that it has fitted."""
        fitted = {"weights": self.weights, "candidates": self.candidates, "lookup_leads": self.lookup_leads}
        return fitted | {"confidence": self.confidence, "line_up": self.line_up}

    @property
    def _rated(self) -> tuple[HeldoutAnswer, ...]:
        """Those that have a confidence, as synthetic questions have not."""
        return tuple(verdict for verdict in self.verdicts + self.unanswerable if verdict.confidence is not None)

    @property
    def sureness(self) -> str:
        """A sentence on the answers that are called sure; '' if the run has fitted no confidence."""
        if self.confidence is None:
            return ""
        further = self._of_folds + self._of_contrasts
        if not self.confidence.calls_sure:
            return f"{self.confidence.meaning.capitalize()}. {self._advise(self.confidence)}{further}"
        given = [verdict.both for verdict in self._rated if verdict.certainty != "unsure"]
        return (
            f"{len(given)} of {len(self._rated)} validation answers are verified or sure, and {sum(given)} of these "
            f"are right (evaluation.sure={self.confidence.target:g}).{further}"
        )

    @property
    def _of_folds(self) -> str:
        """'' where the held-out answers have set the threshold."""
        if self.folded is None or not self.folded.asked or self.confidence is None:
            return ""
        if self.confidence.threshold is not None:
            return ""
        rights = [right for _, right in self.folded.answers]
        return (
            f" Cross-validated on {self.folded.asked} training questions, retrieval alone had {len(rights)} likely "
            f"answers that are not verified, and {sum(rights)} were right."
        )

    @property
    def _of_contrasts(self) -> str:
        if not self.contrasts:
            return ""
        right = sum(verdict.both for verdict in self.contrasts)
        misleading = sum(not verdict.both and verdict.certainty != "unsure" for verdict in self.contrasts)
        return f" Of {len(self.contrasts)} synthetic near misses, {right} are right, and {misleading} wrong but sure."

    def _advise(self, confidence: Confidence) -> str:
        if not 0 < confidence.of < confidence.needed:
            return "A better model, or a lower evaluation.sure, would have some."
        needed = math.ceil(confidence.needed * len(self._rated) / confidence.of)
        return f"At this rate, about {needed} validation questions are needed."

    @property
    def right(self) -> dict[str, int]:
        """The number of right answers of "both", "model" and "lookup"."""
        return {
            "both": sum(verdict.both for verdict in self.verdicts),
            "model": sum(verdict.model for verdict in self.verdicts),
            "lookup": sum(verdict.lookup for verdict in self.verdicts),
        }

    def by_shape(self, known: bool) -> tuple[int, int]:
        """The right answers and the questions whose shape occurs in training, or does not."""
        own = [verdict.both for verdict in self.verdicts if verdict.known_shape is known]
        return sum(own), len(own)

    @property
    def proposers(self) -> str:
        """A sentence on who answers; '' if the run has asked no default model."""
        if self.line_up is None:
            return "The default models add nothing, and are not asked." if self.compared else ""
        own = ["the trained model"] * (self.line_up.trained > 0) + ["retrieval"] * self.line_up.lookup
        asked = [*own, *self.line_up.defaults]
        names = " and ".join(filter(None, (", ".join(asked[:-1]), asked[-1])))
        unused = (
            "" if self.line_up.trained else " Your questions show no gain by the trained model, so it is not asked."
        )
        return f"The project answers with {names}.{unused}"

    @property
    def comparison(self) -> str:
        """Sentences on the project beside no training; '' if the run has asked no default model."""
        return " ".join(filter(None, (self.compared.sentence if self.compared else "", self.proposers)))

    @property
    def sentence(self) -> str:
        right, count = self.right, len(self.verdicts)
        found = (
            f"Right on {right['both']} of {count} validation questions ({100 * right['both'] / count:.1f} %). "
            f"Retrieval alone gets {right['lookup']} right, and the model alone {right['model']}."
        )
        known_right, known = self.by_shape(True)
        others_right, others = self.by_shape(False)
        if not known and not others:
            return found
        if not known:
            return f"{found} None of their queries has a shape that occurs in training."
        if not others:
            return f"{found} All their queries have a shape that occurs in training."
        return (
            f"{found} Right on {known_right} of the {known} whose query has a shape that occurs in training, and on "
            f"{others_right} of the {others} others."
        )
