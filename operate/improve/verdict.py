"""Decides whether a round's model replaces the current one. Pure.

Wrong feedback also reaches the new held-out questions, on which the model that learned it looks better. So the
questions from before the feedback count on their own too. Not noticed: a few wrong lines among many right ones, and
consistent wrong feedback on a subject that no earlier line touches.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import sqrt

LUCK = 1
"""A gain of so many held-out questions may be chance."""
DEVIATIONS = 2.0
"""A loss counts beyond so many standard deviations of the sign test, such as 5 to 0. Two equally good models differ so
much in about 2 % of their comparisons."""
LARGE_LOSS, LARGE_DEVIATIONS = 0.1, 1.5
"""A loss of this share of the questions counts from fewer deviations on, such as 3 to 0: few questions prove little,
and to accept it would cost much."""
LEAST_CONTRADICTIONS, OF_ALIKE, OF_NEW = 3, 1 / 3, 0.05
"""Contradicting lines refuse a round if they are so many, and these shares of the lines that can be checked and of all
new ones. Honest corrections contradict too, where an earlier line does not carry over to other values."""
HARDER, UNLIKELY = 0.5, 0.05
"""New questions may be answered this much less often than earlier ones. A score that is unlikely even then counts."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Outcome:
    """Whether one question is answered right before and after the round."""

    id: str
    question: str
    before: bool
    after: bool
    sql: str = ""
    """The query after the round."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    earlier: Sequence[Outcome]
    """Held-out questions whose lines the current model knew."""
    new: Sequence[Outcome] = ()
    """The other held-out questions."""
    recalled: Sequence[Outcome] = ()
    """Earlier training questions, for a look-up without and with the new lines."""

    @property
    def heldout(self) -> list[Outcome]:
        return [*self.earlier, *self.new]

    @property
    def score(self) -> str:
        before, after = count_right(self.heldout)
        return f"right on {after} of {len(self.heldout)} validation questions, against {before}"


def count_right(outcomes: Sequence[Outcome]) -> tuple[int, int]:
    """Before and after."""
    return sum(one.before for one in outcomes), sum(one.after for one in outcomes)


def count_changes(outcomes: Sequence[Outcome]) -> tuple[int, int]:
    """Lost and gained."""
    return sum(one.before > one.after for one in outcomes), sum(one.before < one.after for one in outcomes)


def shows_loss(outcomes: Sequence[Outcome]) -> bool:
    """Whether more questions are lost than chance explains."""
    lost, gained = count_changes(outcomes)
    is_large = lost - gained >= LARGE_LOSS * len(outcomes)
    return lost - gained > (LARGE_DEVIATIONS if is_large else DEVIATIONS) * sqrt(lost + gained)


def object_to_lines(contradicting: int, alike: int, new: int) -> str | None:
    """Why the new lines are not worth a training. Of `new` lines, `alike` have the words of an earlier one."""
    if contradicting < max(LEAST_CONTRADICTIONS, OF_ALIKE * alike, OF_NEW * new):
        return None
    return f"{contradicting} of the {alike} new examples that are worded like an earlier one contradict it"


def object_to_model(found: Comparison, *, trust: bool = False) -> str | None:
    """Why the round's model must not replace the current one. With `trust`, the new lines are taken to be right."""
    if shows_loss(found.heldout):
        return f"the new model is worse beyond chance: {found.score}"
    if trust:
        return None
    for earlier in (found.earlier, [*found.earlier, *found.recalled]):
        if shows_loss(earlier):
            lost, gained = count_changes(earlier)
            return f"the round loses {lost} and gains {gained} of {len(earlier)} questions from before the new examples"
    (before, after), count = count_right(found.new), len(found.new)
    usual = count_right(found.earlier)[1]
    rate = HARDER * usual / max(1, len(found.earlier))
    if after - before <= LUCK and _chance_of_at_most(after, count, rate) < UNLIKELY:
        return (
            f"the new examples teach nothing about each other: the new model is right on {after} of the {count} in the "
            f"validation set, and on {usual} of {len(found.earlier)} earlier questions"
        )
    return None


def _chance_of_at_most(right: int, count: int, rate: float) -> float:
    from scipy.stats import binom  # takes a second to import

    return float(binom.cdf(right, count, rate))
