"""Says of an answer whether it is verified, sure or unsure, and why."""

from dataclasses import replace

from selection.answer import VotedAnswer
from selection.confidence.chance import EXCHANGED, Confidence
from selection.confidence.doubts import Doubts
from selection.confidence.trust import Trust
from selection.lookup import Verified
from selection.token_limit import CUT_OFF

DECLINED = "you have marked this question as one that the database cannot answer"
REPAIRED = "the model's query had to be repaired"
BEST_GUESS = "this is only a best guess"
NEEDS_FIT = "this is a good guess, but no answer is sure until `quorum improve` has fitted the confidence again"
REJECTED = "you have called this query wrong"


def rate_verified(verified: Verified) -> Trust:
    """The trust in the user's own query."""
    basis = "your own query for this question"
    if verified.exchanged:
        basis = f"your own query for {verified.known.question!r}, with the values of this question"
    return Trust(certainty="verified", confidence=EXCHANGED if verified.exchanged else 1.0, basis=basis, author="user")


def rate_answer(
    answer: VotedAnswer, doubts: Doubts, confidence: Confidence | None, *, objection: str = "", hasty: bool = False
) -> Trust:
    """`confidence` is None if it does not hold for this question. `objection`: DECLINED or REJECTED, if the user has
    said so. `hasty`: there were fewer candidates than for the held-out questions.
    """
    reasons = doubts.sentences + _describe_result(answer)
    if answer.is_cut_off:
        reasons = (CUT_OFF, *reasons)
    if objection:
        reasons = (objection, *reasons)
    if confidence is None:
        return replace(answer.trust, reasons=reasons)
    signs = {**answer.signs, **doubts.signs}
    chance = 0.0 if objection else confidence.estimate(signs)
    rated = replace(answer.trust, confidence=chance)
    if answer.is_cut_off:
        return replace(rated, basis=BEST_GUESS, reasons=reasons)
    if confidence.is_sure(chance, signs) and confidence.outdated:
        return replace(rated, basis=NEEDS_FIT, reasons=reasons)
    if confidence.is_sure(chance, signs) and hasty:
        return replace(rated, basis="a sure answer needs the usual number of candidates", reasons=reasons)
    if confidence.is_sure(chance, signs):
        return replace(rated, certainty="sure", basis=confidence.meaning)
    if not confidence.calls_sure and chance >= confidence.target:
        return replace(rated, basis="this is a good guess, but this model calls no answer sure", reasons=reasons)
    return replace(rated, basis=BEST_GUESS, reasons=reasons)


def add_sources(trust: Trust, answer: VotedAnswer) -> Trust:
    """Returns the trust with a reason, if it is that of a best guess against which no check speaks."""
    if trust.reasons or trust.basis != BEST_GUESS:
        return trust
    return replace(trust, reasons=(_describe_sources(answer),))


def _describe_result(answer: VotedAnswer) -> tuple[str, ...]:
    reasons = []
    if all(cell is None for row in answer.execution.rows for cell in row):
        reasons.append("the query finds nothing")
    if answer.is_guess:
        reasons.append(REPAIRED)
    return tuple(reasons)


def _describe_sources(answer: VotedAnswer) -> str:
    if answer.trust.author == "lookup" and answer.ran and not answer.agreeing:
        return "the query was adapted from a known question, and the model writes another"
    if answer.agreeing < answer.ran:
        return "the model's candidates give different results"
    return "no known question is close enough to support this query"
