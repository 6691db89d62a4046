"""From the judged held-out answers to what a model carries: the weights of its choice, and its confidence.

Each question's own verdict comes from weights that were fitted without it.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from rewards.carriers import SqlTask
from selection.confidence.chance import EXCHANGED, LED_SIGNS, SIGNS, Signs, set_threshold
from selection.confidence.doubts import Doubts
from selection.confidence.weighed import Verdict, Weighed
from selection.fitting import Judged, choose_crosswise, estimate_crosswise, fit_confidence, fit_weights
from selection.lookup import Lookup, query_shape
from selection.weighing import SIGNALS, start_weights


@dataclass(frozen=True, kw_only=True, slots=True)
class Answered:
    """One held-out question with its options."""

    task: SqlTask
    both: Judged
    queries: tuple[tuple[str, Signs], ...]
    """The query and the signs of each option of `both`."""
    model: Judged
    lookup: bool
    """Whether the first query of the look-up is right."""
    verified: bool | None
    """Whether the user's query for the same words is right; None if there is none."""


def rate_answers(
    step: int,
    answered: Sequence[Answered],
    lookup: Lookup,
    doubt: Callable[[SqlTask, str], Doubts],
    *,
    candidates: int,
    lookup_leads: bool,
    target: float,
) -> Weighed:
    """`doubt` checks a query for a question. Raises what it raises."""
    questions, start = [one.both for one in answered], start_weights(lookup_leads)
    chosen = {at: place for at, place in enumerate(choose_crosswise(questions, start)) if place is not None}
    signs = [
        {**answered[at].queries[place][1], **doubt(answered[at].task, answered[at].queries[place][0]).signs}
        for at, place in chosen.items()
    ]
    rights = [questions[at].right[place] for at, place in chosen.items()]
    prior = LED_SIGNS if lookup_leads else SIGNS
    rated = dict(zip(chosen, zip(estimate_crosswise(signs, rights, prior), rights, strict=True), strict=True))
    # Verified answers are never called sure, and would flatter those that are.
    unverified = [one for at, one in rated.items() if answered[at].verified is None]
    confidence = set_threshold(fit_confidence(signs, rights, prior), unverified, target)
    shapes = {query_shape(one.sql, answered[0].task.dialect) for one in lookup.known}

    def judge(at: int, one: Answered) -> Verdict:
        task, (chance, right) = one.task, rated.get(at, (0.0, False))
        verdict = Verdict(
            task_id=task.id,
            both=right,
            model=one.model.is_right(SIGNALS),
            lookup=one.lookup,
            known_shape=query_shape(task.gold_sqls[0], task.dialect) in shapes if task.has_gold else None,
            confidence=chance,
            certainty="sure" if confidence.is_sure(chance) else "unsure",
        )
        if one.verified is None:
            return verdict
        return replace(verdict, both=one.verified, confidence=EXCHANGED, certainty="verified")

    return Weighed(
        step=step,
        weights=fit_weights(questions, start),
        candidates=candidates,
        lookup_leads=lookup_leads,
        confidence=confidence,
        verdicts=tuple(judge(at, one) for at, one in enumerate(answered) if one.task.needs_query),
        unanswerable=tuple(judge(at, one) for at, one in enumerate(answered) if not one.task.needs_query),
    )
