"""How far an answer can be trusted, and the words in which every front end says so."""

from dataclasses import dataclass
from typing import Literal

from conf.shipped import SHIPPED
from selection.confidence.chance import Certainty
from selection.confidence.declined import Accepted, Declined
from selection.lookup import KnownQuestion

Author = Literal["user", "lookup", "model", "fallback"]
SIMILAR = 3
"""Verified questions that an unsure answer offers."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Trust:
    """The default is that of a model without a confidence.

    >>> Trust(certainty="sure", confidence=0.964, basis="such answers were right in 46 of 50").headline
    'Sure (96 %): such answers were right in 46 of 50'
    """

    certainty: Certainty = "unsure"
    confidence: float | None = None
    """The chance that the answer is right; None if nothing has measured it."""
    basis: str = "this model has no measured confidence"
    """What the certainty rests on."""
    reasons: tuple[str, ...] = ()
    """What speaks against an unsure answer."""
    similar: tuple[KnownQuestion, ...] = ()
    """For an unsure answer: the nearest verified questions."""
    author: Author = "model"
    """Who wrote the query."""
    model: str | None = None
    """The name of the model that wrote it; None for the user's query, and for one from retrieval."""
    cost_usd: float = 0.0
    """What the fallback's reply has cost."""
    declined: Declined | None = None
    """Why a person is not shown this answer."""
    accepted: Accepted | None = None
    """The operator's answer to this question. Unless `declined`, the query gives it."""

    @property
    def label(self) -> str:
        """Only the percentage of a sure answer was measured on held-out questions. None is shown as 100 %."""
        if self.confidence is None or self.certainty != "sure":
            return self.certainty.capitalize()
        return f"{self.certainty.capitalize()} ({min(99, round(100 * self.confidence))} %)"

    @property
    def headline(self) -> str:
        return f"{self.label}: {self.basis}"

    @property
    def lines(self) -> list[str]:
        """What a terminal shows above the query."""
        return [self.headline, *(f"  - {reason}" for reason in self.reasons)]

    @property
    def credit(self) -> list[str]:
        """The line that names a shipped model. Any other is the one that the user has named."""
        return [f"{self.model} wrote the query"] if self.model in SHIPPED else []

    @property
    def offer(self) -> list[str]:
        """What a terminal shows below the rows."""
        if not self.similar:
            return []
        return ["Verified questions like it:", *(f"  {known.question}" for known in self.similar)]
