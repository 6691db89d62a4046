"""The outcome component: what the response of an agent is worth (rewards/outcomes.py says when it is right).

A query for a question that the database cannot answer is worse than a needless question back: it looks like an answer.
So such a query earns 0, any other wrong response to this question a third, and the right one 1. These are the values
-0.5, 0 and 1, moved and scaled to begin at 0, which changes no advantage that is divided by the group's deviation. No
response earns 0 too, so that silence is never a way out.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from rewards.components.component import Facts, Role
from rewards.outcomes import earned

RIGHT = 2
ASK_PRICE = 0.1
"""Deducted from a right response for each question that a user had to answer."""
HARMLESS = 1 / 3
"""Value of a wrong response that does not pretend to be an answer."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Outcome:
    """See the module. Where a group has right and wrong responses, shorter ones among the right earn slightly more.

    Where all are right, turns cost nothing. GRPO divides by the deviation of a group's rewards, so there a saved turn
    would count as much as a right response does elsewhere, and the policy would learn to answer without looking.
    """

    name: str
    weight: float
    turn_price: float
    """Deducted for each turn more than the shortest right response of the group."""
    role: Role = "added"
    required: bool = True

    def values(self, facts: Sequence[Facts]) -> list[float | None]:
        worth = [response_value(one) for one in facts]
        turns = [one.answer.turns for one, value in zip(facts, worth, strict=True) if value == 1.0]
        price = self.turn_price if len(turns) < len(worth) else 0.0
        return [
            value - price * (one.answer.turns - min(turns)) - ASK_PRICE * one.answer.asked if value == 1.0 else value
            for one, value in zip(facts, worth, strict=True)
        ]


def response_value(facts: Facts) -> float:
    """The value of one response, without the price of its turns."""
    expected, answer = facts.task.expected, facts.answer
    if expected is None or expected.outcome == "sql":
        return float(facts.level == RIGHT and not facts.constant)
    if expected.outcome == "clarify":
        return earned(expected, answer)
    if answer.outcome == "sql":  # also without a query: saying nothing must not be a way out
        return 0.0
    return max(HARMLESS, earned(expected, answer))
