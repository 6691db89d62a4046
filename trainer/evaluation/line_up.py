"""Decides who proposes queries in a project, by how many of the user's own questions each line-up answers rightly.

A project begins with the default models. The trained model and the look-up join them where the questions show a gain,
and a default model leaves where many questions show that it adds nothing. Pure: the caller answers the questions.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from conf.shipped import DEFAULTS
from selection.carried import LineUp

UNTRAINED = LineUp(defaults=DEFAULTS)
SHARES = (3.0, 1.0)
"""Those that the trained model may get, the larger first. From 2 to 4, a leading model's answers hardly change."""
CLEAR_GAIN = 2
"""The validation answers that a model must win, if it started from a weaker model than the default ones."""
TELLING = 50
"""Fewer questions cannot show that a model adds nothing."""
MOST_COMPARED = 64
"""Training questions fill the validation set up to this number. Each takes the default models about a second."""
NEGLIGIBLE = 0.025
"""The default models are not worth their time if they win no larger share of the validation questions."""

Rights = Mapping[str, bool]
"""Whether each answer is right, by the question's id. A question that the infrastructure has lost is missing."""
Judge = Callable[[LineUp], Rights]


@dataclass(frozen=True, kw_only=True, slots=True)
class OwnQuestions:
    """The user's questions, as what line-ups make of them.

    >>> questions = OwnQuestions(validation=lambda line_up: {"a": True}, training=lambda line_up: {})
    """

    validation: Judge
    training: Judge
    """The look-up answers them without their own lines. The trained model has learned them, and is flattered."""


def choose_line_up(questions: OwnQuestions, *, has_strong_start: bool) -> LineUp:
    """`has_strong_start`: the training began with one of the default models, or with a much larger one."""
    line_up = _add_trained(questions, has_strong_start)
    line_up = _add_lookup(line_up, questions)
    for name in DEFAULTS:
        line_up = _drop_default(line_up, name, questions)
    return line_up


def needs_defaults(with_defaults: Rights, without: Rights) -> bool:
    """From the answers to the user's validation questions, with the default models and without any."""
    pairs = pair_answers(without, with_defaults)
    return len(pairs) < TELLING or _count_net(pairs) > NEGLIGIBLE * len(pairs)


def pair_answers(before: Rights, after: Rights) -> list[tuple[bool, bool]]:
    """For each question that both have.

    >>> pair_answers({"a": True, "b": False}, {"b": True})
    [(False, True)]
    """
    return [(right, after[question]) for question, right in before.items() if question in after]


def _add_trained(questions: OwnQuestions, has_strong_start: bool) -> LineUp:
    """A few validation questions mostly end in a tie. For a strong start, the training questions then decide: they
    cannot measure a gain, but a damaged model fails even on them.
    """
    for share in SHARES:
        joined = UNTRAINED.model_copy(update={"trained": share})
        gain = _count_gain(questions.validation, UNTRAINED, joined)
        if gain >= (1 if has_strong_start else CLEAR_GAIN):
            return joined
        if gain == 0 and has_strong_start and _count_gain(questions.training, UNTRAINED, joined) > 0:
            return joined
    return UNTRAINED


def _add_lookup(line_up: LineUp, questions: OwnQuestions) -> LineUp:
    joined = line_up.model_copy(update={"lookup": True})
    gain = _count_gain(questions.validation, line_up, joined)
    gain += _count_gain(questions.training, UNTRAINED, UNTRAINED.model_copy(update={"lookup": True}))
    return joined if gain > 0 else line_up


def _drop_default(line_up: LineUp, name: str, questions: OwnQuestions) -> LineUp:
    """It leaves if no right answer is lost without it."""
    others = tuple(other for other in line_up.defaults if other != name)
    judges = [questions.validation] if line_up.trained else [questions.validation, questions.training]
    if not others or sum(len(judge(line_up)) for judge in judges) < TELLING:
        return line_up
    smaller = line_up.model_copy(update={"defaults": others})
    is_missed = any((True, False) in pair_answers(judge(line_up), judge(smaller)) for judge in judges)
    return line_up if is_missed else smaller


def _count_gain(judge: Judge, before: LineUp, after: LineUp) -> int:
    return _count_net(pair_answers(judge(before), judge(after)))


def _count_net(pairs: list[tuple[bool, bool]]) -> int:
    return pairs.count((False, True)) - pairs.count((True, False))
