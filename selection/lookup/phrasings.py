"""Finds the known questions that have the same words as a new one, apart from their values.

It is strict, because such an answer is called verified: signs and plurals count, a text must be stored in the very
column of its slot, and a number stays fixed if the query computes with it, or another literal may depend on it.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from rewards.words import split_words
from selection.lookup.literals import Literal
from selection.lookup.reading import kind_word
from selection.lookup.slots import Link, Pair, Variable
from selection.wording import Mention, Wording

_TOLD = re.compile(r"\w+|[^\w\s.,;:?!'\"“”‘’`]|!=")
_NUMBER, _DIGIT = re.compile(r"[0-9]+"), re.compile("[0-9]")
_LAST_DAY = re.compile(r"-(2[89]|3[01])")


@dataclass(frozen=True, kw_only=True, slots=True)
class _Blank:
    """One value of a known question, for which a new question may have another."""

    known: Mention
    variables: frozenset[Variable]
    fixed: bool
    """The query may be wrong with any other value."""
    copied: bool
    """The query has the value as a text in the question's own form, so another must have the same form."""

    def takes(self, mention: Mention, wording: Wording) -> bool:
        if kind_word(mention) != kind_word(self.known):
            return False
        if self.fixed and mention.value != self.known.value:
            return False
        if self.known.kind == "text":
            return all(_is_typed(mention.stored.get(variable.role), mention, wording) for variable in self.variables)
        return not self.copied or _DIGIT.sub("0", mention.written) == _DIGIT.sub("0", self.known.written)


@dataclass(frozen=True, kw_only=True, slots=True)
class _Phrasing:
    number: int
    """That of its known question."""
    blanks: tuple[_Blank, ...]
    gaps: tuple[str, ...]
    """The words before each blank, and after the last."""


def plain_words(text: str) -> str:
    """A text without case, spacing and the marks of sentences.

    >>> plain_words("Which dogs are  > 3, please?")
    'which dogs are > 3 please'
    """
    return " ".join(_TOLD.findall(text.casefold()))


class Phrasings:
    """`pairs` and `links` have one entry for each known question."""

    def __init__(self, pairs: Sequence[Pair], links: Sequence[Sequence[Link]]) -> None:
        self._by_first_gap: dict[str, list[_Phrasing]] = {}
        for number, (pair, own_links) in enumerate(zip(pairs, links, strict=True)):
            blanks = _find_blanks(pair, own_links)
            values = [blank.known for blank in blanks]
            if any(first.overlaps(second) for first, second in pairwise(values)):
                continue
            gaps = tuple(_read_gap(pair.wording, before, after) for before, after in pairwise([None, *values, None]))
            self._by_first_gap.setdefault(gaps[0], []).append(_Phrasing(number=number, blanks=blanks, gaps=gaps))

    def match(self, wording: Wording, mentions: Sequence[Mention]) -> Iterator[tuple[int, dict[Variable, Mention]]]:
        """The number of each known question with these words, and the new values of its variables."""
        first_gaps = dict.fromkeys(_read_gap(wording, None, first) for first in (*mentions, None))
        for first_gap in first_gaps:
            for phrasing in self._by_first_gap.get(first_gap, ()):
                for chosen in _fill_blanks(phrasing, wording, mentions, ()):
                    values: dict[Variable, Mention] = {}
                    for blank, mention in zip(phrasing.blanks, chosen, strict=True):
                        values |= dict.fromkeys(blank.variables, mention)
                    yield phrasing.number, values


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


def _is_typed(stored: str | None, mention: Mention, wording: Wording) -> bool:
    """Whether the question has the stored text letter for letter: Williams is not William, and B+ is not B-."""
    if stored is None or stored.casefold() not in wording.text.casefold():
        return False
    return split_words(stored, names=False) == split_words(mention.written, names=False)


def _find_blanks(pair: Pair, links: Sequence[Link]) -> tuple[_Blank, ...]:
    linked = {link.literal.at for link in links}
    unnamed = [literal for literal in pair.literals if literal.at not in linked]

    def is_fixed(link: Link) -> bool:
        return _is_bound(link, pair) or any(_may_follow(literal, link) for literal in unnamed)

    blanks = []
    for mention in sorted({link.mention for link in links}, key=lambda mention: mention.start):
        own = [link for link in links if link.mention is mention]
        variables = frozenset(link.slot.variable for link in own)
        fixed = any(map(is_fixed, own))
        copied = any(map(_is_copied, own))
        blanks.append(_Blank(known=mention, variables=variables, fixed=fixed, copied=copied))
    return tuple(blanks)


def _is_copied(link: Link) -> bool:
    """A known '12' does not show whether the 3 is stored as '3' or as '03'."""
    return link.slot.form == "written" or (link.slot.form == "padded" and link.literal.text[0] != "0")


def _is_bound(link: Link, pair: Pair) -> bool:
    """Whether a literal is a factor, as the 100 of a percentage is, or ends a month on its last day."""
    at = link.literal.at
    if link.mention.kind == "month":
        return bool(_LAST_DAY.match(link.slot.after))
    beside = (token.text for token in (*pair.tokens[at - 1 : at], *pair.tokens[at + 1 : at + 2]))
    return link.mention.kind == "number" and not {"*", "/"}.isdisjoint(beside)


def _may_follow(other: Literal, link: Link) -> bool:
    """Whether a literal that the question does not name may have to change with a value, as the end of a year does."""
    if link.literal.column and other.column == link.literal.column:
        return True
    first, value = _NUMBER.search(other.text), _NUMBER.search(link.mention.value)
    if link.mention.kind == "text" or first is None or value is None:
        return False
    return len(first[0]) <= 20 and abs(int(first[0]) - int(value[0])) <= 1
