"""Chooses and doubts for a model that has not learned the database, and so carries no fitted coefficients.

Where the user names no model, two propose queries. The database decides which is asked first, and the other is asked
unless the first one's answer is likely and passes every check. No answer from here is ever called sure.
"""

import math
from collections.abc import Sequence

from selection.ballots import Ballot
from selection.inquiry import Inquiry
from selection.weighing import SIGNALS, Option

SETTLED = 0.7
"""From this probability of a result without a finding on, the second model is not asked."""
LAST_SAMPLES = 4
"""Samples if no query of either model runs. More take most of an answer's time, and are seldom right."""
_FINDINGS = ("empty", "zero", "repaired", "conflicts")


def is_settled(options: Sequence[Option]) -> bool:
    """Whether a second model would seldom change this choice."""
    if not options:
        return False
    signals = options[0].signals
    return math.exp(signals["model"]) >= SETTLED and not any(signals[name] for name in _FINDINGS)


def rank_options(options: Sequence[Option], ballots: Sequence[Ballot], inquiry: Inquiry) -> list[Option]:
    """Returns the options, the best first."""
    return sorted(options, key=lambda option: -sum(SIGNALS[name] * value for name, value in option.signals.items()))
