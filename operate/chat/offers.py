"""What a page offers: on its first screen, and where it declines a question."""

from collections.abc import Sequence
from dataclasses import dataclass
from heapq import nlargest

from operate.ask.new_lines import read_content_words
from operate.ask.trial import OFFERED
from selection.wording import text_key

KNOWN_FIRST = 2
"""Verified questions that are offered before those of a trial."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Welcome:
    """What the operator has chosen for the first screen.

    >>> welcome = Welcome(title="Ask the shop", examples=("How many lamps are there?",))
    """

    title: str = ""
    examples: tuple[str, ...] = ()


def choose_offered(questions: Sequence[str]) -> list[str]:
    """Short ones, which have as few words in common as possible."""
    by_length = sorted(dict.fromkeys(questions), key=len)
    short = by_length[: max(OFFERED, len(by_length) // 2)]
    words = {question: set(text_key(question).split()) for question in short}
    chosen: list[str] = []
    seen: set[str] = set()
    while words and len(chosen) < OFFERED:
        chosen.append(max(words, key=lambda question: len(words[question] - seen) / (len(words[question]) + 2)))
        seen |= words.pop(chosen[-1])
    return chosen


def join_offered(known: Sequence[str], tried: Sequence[str]) -> list[str]:
    """Some of the verified questions, and those that have worked in a trial."""
    chosen = choose_offered(known)
    return list(dict.fromkeys((*chosen[:KNOWN_FIRST], *tried, *chosen)))[:OFFERED]


def choose_near(asked: str, questions: Sequence[str], count: int) -> list[str]:
    """Those that have the largest share of words in common with `asked`, if they have any."""
    words = read_content_words(asked)
    shares = {}
    for question in questions:
        own = read_content_words(question)
        if own & words:
            shares[question] = len(own & words) / len(own | words)
    return nlargest(count, shares, key=shares.__getitem__)
