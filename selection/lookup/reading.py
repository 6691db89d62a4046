"""Which runs of a new question's words are values, judged by what such words were in the known questions."""

import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import groupby, pairwise

from rewards.words import split_words
from selection.lookup.regression import Masked
from selection.wording import Mention, Wording, text_key

MAX_MENTIONS = 40
_QUOTED = re.compile(r"""(?<!\w)(?:"[^"\n]+"|'[^'\n]+'|“[^”\n]+”)(?!\w)""")


@dataclass(frozen=True, kw_only=True, slots=True)
class Reading:
    """A question with its possible values."""

    wording: Wording
    chances: dict[Mention, float]
    """For each mention, how likely the query has it as a value."""
    named: tuple[Mention, ...]
    """The longest mentions. They do not overlap."""

    def masked(self) -> Masked:
        return mask(self.wording, [one for one in self.named if self.chances[one] >= 0.5])


def kind_word(mention: Mention) -> str:
    """What stands for a value among the words of a question."""
    if mention.kind != "number":
        return "<text>" if mention.kind == "free" else f"<{mention.kind}>"
    return "<year>" if re.fullmatch("(1[89]|2[01])[0-9]{2}", mention.value) else "<number>"


def mask(wording: Wording, values: Iterable[Mention]) -> Masked:
    """The question without these values."""
    words = list(wording.words)
    columns: set[str] = set()
    for value in values:
        words[value.start : value.end] = [kind_word(value)] + [""] * (value.end - value.start - 1)
        columns.update(value.stored)
    hints = [text_key(word) for word in split_words(wording.text.rpartition("\n")[2])]
    return Masked(words=[word for word in words[: wording.asked] if word], columns=columns, evidence=hints)


def longest(mentions: Iterable[Mention]) -> list[Mention]:
    """The mentions that overlap no longer one."""
    kept: list[Mention] = []
    for one in sorted(mentions, key=lambda one: (one.start - one.end, one.kind != "text", one.start)):
        if not any(one.overlaps(other) for other in kept):
            kept.append(one)
    return kept


class Habits:
    """How often the known questions mean a phrase as a value."""

    def __init__(self, unstored: Container[str]) -> None:
        self._unstored = unstored
        self._free_words = 0
        self._seen: Counter[str] = Counter()
        self._used: Counter[str] = Counter()
        self._plain: Counter[str] = Counter()

    def add(self, wording: Wording, mentions: Sequence[Mention], used: Sequence[Mention]) -> None:
        """Counts a known question, of whose `mentions` the query has `used`."""
        for one in (*used, *(one for one in longest(mentions) if not any(map(one.overlaps, used)))):
            if one.start < wording.asked:
                self._seen[phrase := _phrase(wording, one)] += 1
                self._used[phrase] += one in used
        covered = {at for one in used for at in range(one.start, one.end)}
        plain = ["" if at in covered else word for at, word in enumerate(wording.words[: wording.asked])]
        self._plain.update({*plain, *map(" ".join, pairwise(plain))})
        self._free_words += sum(one.end - one.start for one in used if one.value in self._unstored)

    @cached_property
    def _novelty(self) -> float:
        """How likely an unknown word is part of a value. Words seen once stand for the unknown ones (Good-Turing)."""
        once = sum(count == 1 and " " not in word for word, count in self._plain.items())
        return (self._free_words + 0.5) / (self._free_words + once + 5)

    def read(self, wording: Wording, mentions: Sequence[Mention]) -> Reading:
        """Weighs the mentions, and adds quoted and unknown words as free texts."""
        first = {(one.kind, one.value): one for one in sorted(mentions, key=lambda one: -one.start)}
        mentions = [one for one in mentions if one.start < wording.asked or first[one.kind, one.value] is one]
        chances = {one: self._chance(wording, one) for one in mentions[:MAX_MENTIONS]}
        named = longest(one for one, chance in chances.items() if chance >= 0.25)
        for one, chance in self._free(wording, named):
            if len(chances) < MAX_MENTIONS:
                chances[one] = chance
                named += [one] * (not any(map(one.overlaps, named)))
        return Reading(wording=wording, chances=chances, named=tuple(named))

    def _chance(self, wording: Wording, mention: Mention) -> float:
        prior = 0.95
        if mention.start >= wording.asked:
            return 0.3
        if mention.kind == "text":
            words = mention.value.split()
            plain = min(self._plain[run] for run in [*map(" ".join, pairwise(words))] or words)
            if len(mention.value) <= 2 or all(self._plain[word] for word in words):
                prior = (0.4 if len(mention.value) <= 2 else 0.8) / (1 + plain)
        elif mention.written.lower() == "one":
            prior = 0.3
        phrase = _phrase(wording, mention)
        return (self._used[phrase] + prior) / (self._seen[phrase] + 1)

    def _free(self, wording: Wording, named: Sequence[Mention]) -> Iterator[tuple[Mention, float]]:
        covered = {at for one in named for at in range(one.start, one.end)}
        runs = {}
        for match in _QUOTED.finditer(wording.text):
            start, end = wording.places(match)
            if start < end <= wording.asked and not covered.issuperset(range(start, end)):
                runs[start, end] = match[0][1:-1], 0.8
        for novel, group in groupby(
            range(wording.asked), lambda at: at not in covered and not self._plain[wording.words[at]]
        ):
            if novel:
                places = list(group)
                written = wording.written(places[0], places[-1] + 1)
                is_name = places[0] > 0 and written.istitle()
                runs.setdefault((places[0], places[-1] + 1), (written, max(0.45 * is_name, self._novelty)))
        for (start, end), (written, chance) in runs.items():
            yield Mention(start=start, end=end, kind="free", value=text_key(written), written=written), chance


def _phrase(wording: Wording, mention: Mention) -> str:
    """Whether a number is a value shows in the words after it."""
    if mention.kind == "number":
        return " ".join([mention.value, *wording.words[mention.end : mention.end + 2]])
    return mention.value
