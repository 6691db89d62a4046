"""How well a model knows which of its answers are right. Pure.

The reliability score is that of EHRSQL 2024 (Lee et al., arXiv 2405.06673), with a penalty of 10.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from records.statistics.calibration import Judged, calibration, risk_coverage, roc_area

PENALTY = 10


@dataclass(frozen=True, kw_only=True, slots=True)
class Rated:
    """One answer with what was said of it.

    >>> Rated(confidence=0.95, given=True, right=False).points
    -10
    """

    confidence: float | None
    given: bool
    """It was put forward as an answer: verified, sure, or by the fallback. An unsure one counts as a refusal."""
    right: bool
    """False for every query that answers an unanswerable question."""
    answerable: bool = True
    known_shape: bool | None = None
    """Whether its gold query occurs in training with other values; None if that is not known."""

    @property
    def points(self) -> int:
        """1 for a right answer or a right refusal, 0 for a refused answerable question, else minus PENALTY."""
        return (1 if self.right else -PENALTY) if self.given else int(not self.answerable)


def summarise_rated(answers: Sequence[Rated]) -> dict[str, dict[str, Any]]:
    """The figures of all answers, and of each part that has some and is not the whole. Shares are in [0, 1]."""
    parts = {
        "answerable": [one for one in answers if one.answerable],
        "unseen_shape": [one for one in answers if one.known_shape is False],
        "unanswerable": [one for one in answers if not one.answerable],
    }
    return {"all": _measure(answers)} | {
        name: _measure(part) for name, part in parts.items() if 0 < len(part) < len(answers)
    }


def _measure(answers: Sequence[Rated]) -> dict[str, Any]:
    judged: list[Judged] = [(one.confidence, one.right) for one in answers if one.confidence is not None]
    given = [one.right for one in answers if one.given]
    return {
        "questions": len(answers),
        "right": sum(one.right for one in answers),
        "given": len(given),
        "given_right": sum(given),
        "roc_area": roc_area(judged),
        "calibration_error": calibration(judged)["ece"] if judged else None,
        "reliability": sum(one.points for one in answers) / len(answers),
        "curve": [(coverage, 1 - risk) for _, coverage, risk in risk_coverage(judged)],
    }
