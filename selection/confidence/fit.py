"""From the judged held-out answers to what a model carries: the coefficients of its choice, and its confidence.

Each question's own score comes from coefficients that were fitted without it (cross-validation).
"""

from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass, replace

from rewards.carriers import SqlTask
from selection.confidence.chance import EXCHANGED, LED_SIGNS, SIGNS, Confidence, Signs, set_threshold
from selection.confidence.doubts import Doubts
from selection.confidence.weighed import HeldoutAnswer, Weighed
from selection.fitting import JudgedOptions, choose_crosswise, estimate_crosswise, fit_confidence, fit_weights
from selection.lookup import Lookup, query_shape
from selection.weighing import SIGNALS, start_weights


@dataclass(frozen=True, kw_only=True, slots=True)
class Answered:
    """One held-out question with its options."""

    task: SqlTask
    both: JudgedOptions
    """Those of the model and the look-up together."""
    queries: tuple[tuple[str, Signs], ...]
    """The query and the signs of each option of `both`."""
    model: JudgedOptions
    """Those of the model alone."""
    lookup: bool
    """Whether the first query of the look-up is right."""
    verified: bool | None
    """Whether the user's query for the same words is right; None if there is none."""


def rate_answers(
    step: int,
    answered: Sequence[Answered],
    lookup: Lookup,
    find_doubts: Callable[[SqlTask, str], Doubts],
    *,
    candidates: int,
    lookup_leads: bool,
    target: float,
    contrasts: Sequence[Answered] = (),
) -> Weighed:
    """`find_doubts` checks a query for a question. `contrasts` are made near misses: they teach the coefficients, and
    have no say in the threshold, which must hold for natural questions. Raises what `find_doubts` raises.
    """
    natural = len(answered)
    answered = [*answered, *contrasts]
    options = [question.both for question in answered]
    start = start_weights(lookup_leads)

    # The confidence learns from the option that each question would get as a new one.
    numbers: list[int] = []
    signs: list[Signs] = []
    rights: list[bool] = []
    for number, place in enumerate(choose_crosswise(options, start)):
        if place is None:
            continue
        question = answered[number]
        sql, signs_of_choice = question.queries[place]
        numbers.append(number)
        signs.append({**signs_of_choice, **find_doubts(question.task, sql).signs})
        if number >= natural:
            # Its new words are those that the checks know best, and would teach that unknown words do no harm.
            signs[-1] = {**signs[-1], "unknown": 0.0}
        rights.append(question.both.right[place])

    prior = LED_SIGNS if lookup_leads else SIGNS
    chances = estimate_crosswise(signs, rights, prior)
    outcomes = {number: (chance, right) for number, chance, right in zip(numbers, chances, rights, strict=True)}
    # Verified answers are never called sure, and would flatter those that are.
    unverified = [outcomes[number] for number in numbers if number < natural and answered[number].verified is None]
    confidence = set_threshold(fit_confidence(signs, rights, prior), unverified, target)

    shapes = {query_shape(known.sql, answered[0].task.dialect) for known in lookup.known}
    answerable: list[HeldoutAnswer] = []
    unanswerable: list[HeldoutAnswer] = []
    made: list[HeldoutAnswer] = []
    for number, question in enumerate(answered):
        chance, right = outcomes.get(number, (0.0, False))
        part = answerable if question.task.needs_query else unanswerable
        if number >= natural:
            part = made
        part.append(_score_answer(question, chance, right, confidence, shapes))

    return Weighed(
        step=step,
        weights=fit_weights(options, start),
        candidates=candidates,
        lookup_leads=lookup_leads,
        confidence=confidence,
        verdicts=tuple(answerable),
        unanswerable=tuple(unanswerable),
        contrasts=tuple(made),
    )


def _score_answer(
    question: Answered, chance: float, right: bool, confidence: Confidence, shapes: Container[str]
) -> HeldoutAnswer:
    task = question.task
    answer = HeldoutAnswer(
        task_id=task.id,
        both=right,
        model=question.model.is_right(SIGNALS),
        lookup=question.lookup,
        known_shape=query_shape(task.gold_sqls[0], task.dialect) in shapes if task.has_gold else None,
        confidence=chance,
        certainty="sure" if confidence.is_sure(chance) else "unsure",
    )
    if question.verified is None:
        return answer
    return replace(answer, both=question.verified, confidence=EXCHANGED, certainty="verified")
