"""Finds the known questions that have the same words as a new one, apart from their values.

It is strict, because such an answer is called verified: signs and plurals count, a text must be stored in the very
column of its slot, and a number stays fixed if the query computes with it, or another literal may depend on it.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from rewards.words import split_words
from selection.lookup.literals import Literal
from selection.lookup.reading import kind_word
from selection.lookup.slots import Link, Pair, Variable
from selection.wording import Mention, Wording

_TOLD = re.compile(r"\w+|[^\w\s.,;:?!'\"“”‘’`]|!=")
_NUMBER, _DIGIT = re.compile(r"[0-9]+"), re.compile("[0-9]")
_LAST_DAY = re.compile(r"-(2[89]|3[01])")


@dataclass(frozen=True, kw_only=True, slots=True)
class _Place:
    """One value of a known question."""

    known: Mention
    variables: frozenset[Variable]
    fixed: bool
    copied: bool
    """The query has the value as a text in the question's own form, so another must have the same form."""

    def takes(self, mention: Mention, wording: Wording) -> bool:
        if kind_word(mention) != kind_word(self.known) or (self.fixed and mention.value != self.known.value):
            return False
        if self.known.kind == "text":
            return all(_is_typed(mention.stored.get(one.role), mention, wording) for one in self.variables)
        return not self.copied or _DIGIT.sub("0", mention.written) == _DIGIT.sub("0", self.known.written)


@dataclass(frozen=True, kw_only=True, slots=True)
class _Phrasing:
    number: int
    places: tuple[_Place, ...]
    gaps: tuple[str, ...]
    """The words before each place, and after the last."""


def plain_words(text: str) -> str:
    """A text without case, spacing and the marks of sentences.

    >>> plain_words("Which dogs are  > 3, please?")
    'which dogs are > 3 please'
    """
    return " ".join(_TOLD.findall(text.casefold()))


class Phrasings:
    """`pairs` and `links` have one entry for each known question."""

    def __init__(self, pairs: Sequence[Pair], links: Sequence[Sequence[Link]]) -> None:
        self._by_start: dict[str, list[_Phrasing]] = {}
        for number, (pair, own) in enumerate(zip(pairs, links, strict=True)):
            places = _find_places(pair, own)
            ends = [None, *(place.known for place in places), None]
            gaps = tuple(_gap(pair.wording, *ends[at : at + 2]) for at in range(len(places) + 1))
            if not any(one.known.overlaps(other.known) for one, other in zip(places, places[1:], strict=False)):
                self._by_start.setdefault(gaps[0], []).append(_Phrasing(number=number, places=places, gaps=gaps))

    def match(self, wording: Wording, mentions: Sequence[Mention]) -> Iterator[tuple[int, dict[Variable, Mention]]]:
        """The number of each known question with these words, and the new values of its variables."""
        for start in dict.fromkeys(_gap(wording, None, one) for one in (*mentions, None)):
            for phrasing in self._by_start.get(start, ()):
                for chosen in _align(phrasing, wording, mentions, ()):
                    taken = zip(phrasing.places, chosen, strict=True)
                    yield phrasing.number, {variable: one for place, one in taken for variable in place.variables}


def _align(
    phrasing: _Phrasing, wording: Wording, mentions: Sequence[Mention], chosen: tuple[Mention, ...]
) -> Iterator[tuple[Mention, ...]]:
    at, last = len(chosen), chosen[-1] if chosen else None
    if at == len(phrasing.places):
        yield from [chosen] * (_gap(wording, last, None) == phrasing.gaps[at])
        return
    for one in mentions:
        follows = last is None or last.end <= one.start
        if follows and phrasing.places[at].takes(one, wording) and _gap(wording, last, one) == phrasing.gaps[at]:
            yield from _align(phrasing, wording, mentions, (*chosen, one))


def _gap(wording: Wording, before: Mention | None, after: Mention | None) -> str:
    gap = wording.between(before, after)
    return plain_words(gap) + "." * (after is not None and gap.endswith((".", ",")))  # .5 is not 5


def _is_typed(stored: str | None, mention: Mention, wording: Wording) -> bool:
    """Whether the question has the stored text letter for letter: Williams is not William, and B+ is not B-."""
    if stored is None or stored.casefold() not in wording.text.casefold():
        return False
    return split_words(stored, names=False) == split_words(mention.written, names=False)


def _find_places(pair: Pair, links: Sequence[Link]) -> tuple[_Place, ...]:
    linked = {link.literal.at for link in links}
    others = [one for one in pair.literals if one.at not in linked]
    places = []
    for mention in sorted({link.mention for link in links}, key=lambda one: one.start):
        own = [link for link in links if link.mention is mention]
        fixed = any(_is_bound(link, pair) or any(_may_follow(other, link) for other in others) for link in own)
        copied = any(
            link.slot.form == "written" or (link.slot.form == "padded" and link.literal.text[0] != "0") for link in own
        )
        variables = frozenset(link.slot.variable for link in own)
        places.append(_Place(known=mention, variables=variables, fixed=fixed, copied=copied))
    return tuple(places)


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
