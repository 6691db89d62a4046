"""The value `by_question`: how often reasoning like this was right for questions like this.

Each stored trace of a near question votes, a verified one for the reasoning and a failed one against it. A vote weighs
more the nearer its question is and the more word pairs it shares with the reasoning. The value is the share of the
votes in favour, which is kernel regression (Nadaraya and Watson) with a prior of 0. So text that resembles no trace,
such as filler or shuffled words, earns nothing. Wording is compared, not meaning: a paraphrase gets few votes.
"""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

from rewards.components.memory.trace import VerifiedTrace

NEARNESS = 0.1
"""A question whose cosine is this much below the nearest one's has 1/e of its weight."""
SHARPNESS = 8
"""Power of the share of common word pairs. Right and wrong reasoning often differ in one word only."""
PRIOR = 1.0
"""Weight of the vote that is always against. An equal trace of the nearest question weighs 1."""
KEPT_TEXTS = 4096

_TOKEN = re.compile(r"(?<!\w)'[^'\n]{1,80}'(?!\w)|\"[^\"\n]{1,80}\"|\w+|[<>=!]+|[*/+%-]")
_VALUE, _START, _END = "<value>", "<start>", "<end>"

Pairs = frozenset[tuple[str, str]]


@dataclass(frozen=True, kw_only=True, slots=True)
class Voter:
    """A stored trace, as one question sees it."""

    pairs: Pairs
    weight: float
    """In (0, 1]: how near its question is."""
    correct: bool


def weigh_traces(near: Sequence[tuple[VerifiedTrace, float]]) -> list[Voter]:
    """The voters among traces, each of which comes with the cosine of its question."""
    nearest = max((cosine for _, cosine in near), default=0.0)
    return [
        Voter(
            pairs=word_pairs(trace.reasoning, trace.question),
            weight=math.exp((cosine - nearest) / NEARNESS),
            correct=trace.correct,
        )
        for trace, cosine in near
    ]


def count_votes(reasoning: str, question: str, voters: Sequence[Voter]) -> float:
    """The share of the votes that are for this reasoning, in [0, 1)."""
    pairs = word_pairs(reasoning, question)
    votes = {True: 0.0, False: 0.0}
    for voter in voters:
        dice = 2 * len(pairs & voter.pairs) / (len(pairs) + len(voter.pairs))
        votes[voter.correct] += voter.weight * dice**SHARPNESS
    return round(votes[True] / (votes[True] + votes[False] + PRIOR), 6)


@lru_cache(maxsize=KEPT_TEXTS)
def word_pairs(reasoning: str, question: str) -> Pairs:
    """The pairs of neighbouring words. Quoted texts and numbers that the question names all count as one word, so that
    reasoning about 'texas' can learn from reasoning about 'ohio'.
    """
    asked = question.lower()
    words = [_VALUE if _is_asked_value(word, asked) else word for word in _TOKEN.findall(reasoning.lower())]
    return frozenset(zip([_START, *words], [*words, _END], strict=True))


def _is_asked_value(word: str, question: str) -> bool:
    if word[0] not in "'\"" and not word.isdecimal():
        return False
    value = word.strip("'\"% ")
    return bool(value) and re.search(rf"(?<!\w){re.escape(value)}(?!\w)", question) is not None
