"""Finds the known questions that have the same words as a new one, apart from their values.

It is strict, because such an answer is called verified: signs and plurals count, and exchange.py says which values
may differ.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from selection.lookup.exchange import Blank, find_blanks, fit_together
from selection.lookup.slots import Link, Pair, Variable
from selection.wording import Mention, Wording, plain_words


@dataclass(frozen=True, kw_only=True, slots=True)
class _Phrasing:
    number: int
    """That of its known question."""
    blanks: tuple[Blank, ...]
    gaps: tuple[str, ...]
    """The words before each blank, and after the last."""


class Match(NamedTuple):
    number: int
    """That of the known question."""
    values: dict[Variable, Mention]
    """The new ones."""
    is_proven: bool


class Phrasings:
    """`pairs` and `links` have one entry for each known question."""

    def __init__(self, pairs: Sequence[Pair], links: Sequence[Sequence[Link]]) -> None:
        self._by_first_gap: dict[str, list[_Phrasing]] = {}
        for number, (pair, own_links) in enumerate(zip(pairs, links, strict=True)):
            blanks = find_blanks(pair, own_links)
            values = [blank.known for blank in blanks]
            if any(first.overlaps(second) for first, second in pairwise(values)):
                continue
            gaps = tuple(_read_gap(pair.wording, before, after) for before, after in pairwise([None, *values, None]))
            self._by_first_gap.setdefault(gaps[0], []).append(_Phrasing(number=number, blanks=blanks, gaps=gaps))

    def match(self, wording: Wording, mentions: Sequence[Mention]) -> Iterator[Match]:
        """Each known question with these words."""
        first_gaps = dict.fromkeys(_read_gap(wording, None, first) for first in (*mentions, None))
        for first_gap in first_gaps:
            for phrasing in self._by_first_gap.get(first_gap, ()):
                for chosen in _fill_blanks(phrasing, wording, mentions, ()):
                    values: dict[Variable, Mention] = {}
                    for blank, mention in zip(phrasing.blanks, chosen, strict=True):
                        values |= dict.fromkeys(blank.variables, mention)
                    is_proven = all(map(Blank.proves, phrasing.blanks, chosen)) and fit_together(
                        phrasing.blanks, chosen
                    )
                    yield Match(phrasing.number, values, is_proven)


def _fill_blanks(
    phrasing: _Phrasing, wording: Wording, mentions: Sequence[Mention], chosen: tuple[Mention, ...]
) -> Iterator[tuple[Mention, ...]]:
    """Each way to go on from the values `chosen` for the first blanks, so that all gaps are the known ones."""
    last = chosen[-1] if chosen else None
    gap = phrasing.gaps[len(chosen)]
    if len(chosen) == len(phrasing.blanks):
        if _read_gap(wording, last, None) == gap:
            yield chosen
        return
    blank = phrasing.blanks[len(chosen)]
    for mention in mentions:
        follows = last is None or last.end <= mention.start
        if follows and blank.takes(mention, wording) and _read_gap(wording, last, mention) == gap:
            yield from _fill_blanks(phrasing, wording, mentions, (*chosen, mention))


def _read_gap(wording: Wording, before: Mention | None, after: Mention | None) -> str:
    gap = wording.between(before, after)
    if after is not None and gap.endswith((".", ",")):  # .5 is not 5
        return plain_words(gap) + "."
    return plain_words(gap)
