"""Finds the noun phrases of a question: what it counts, and by what it groups."""

from functools import cached_property

from selection.meaning.conflict import Comparison
from selection.meaning.data_checks.terms import DISTINCT, TRADING, make_term

_ENDS_PHRASE = frozenset("per every vs versus top between during across".split())
_GROUPING = frozenset("by per each every".split())
_DETERMINERS = frozenset("the our a an each every".split())


class Phrases:
    """A phrase is a range of places in the question's words. It may end with a verb, as nothing here knows one."""

    def __init__(self, pair: Comparison) -> None:
        self._pair = pair
        self.terms = [make_term(word) for word in pair.words]
        self.in_cues = {place for cue in pair.cues for place in range(cue.start, cue.end)}
        quantities = [value for value in pair.wording.quantities(day_first=False) if value.start not in pair.in_texts]
        self.numbers = [value for value in quantities if value.kind == "number"]
        """Also those in words, and those such as 150k."""
        self.in_numbers = {place for value in quantities for place in value.places}
        self.said = {term for place, term in enumerate(self.terms) if place not in pair.in_texts}
        """The terms outside of stored texts."""

    def list_terms(self, phrase: range) -> list[str]:
        return self.terms[phrase.start : phrase.stop]

    def quote(self, phrase: range) -> str:
        return repr(self._pair.wording.written(phrase.start, phrase.stop))

    def is_plural(self, place: int) -> bool:
        written = self._pair.wording.written(place, place + 1).lower()
        return written.isascii() and written != self._pair.words[place]

    def read_from(self, start: int) -> range:
        """Returns the phrase that begins at a place. A plural ends it, apart from that of "sales reps"."""
        while self._pair.word(start) in _DETERMINERS:
            start += 1
        end = start
        while self._is_content(end):
            end += 1
            if self.is_plural(end - 1) and not self._goes_on(end):
                break
        return range(start, end)

    @property
    def is_about_trade(self) -> bool:
        return not TRADING.isdisjoint(self.said) or not {"ordered", "purchased"}.isdisjoint(self._pair.words)

    @property
    def asks_for_distinct(self) -> bool:
        return not DISTINCT.isdisjoint(self.said)

    @cached_property
    def counted(self) -> range:
        """What a count would be of: the orders of "how many orders", "the most orders" or "orders by status"."""
        pair = self._pair
        cues = [cue for cue in pair.cues if cue.sense == "count"]
        cues = cues or [cue for cue in pair.cues if pair.word(cue.start) in ("most", "fewest", "total")]
        if not cues:
            bounds = {cue.end for cue in pair.list_cues("comparison")}
            first = self.read_from(next((value.end for value in self.numbers if value.start in bounds), 0))
            return first if first and self.is_plural(first[-1]) else range(0)
        if len(cues) > 1:
            return range(0)
        [cue] = cues
        following = self.read_from(cue.end + 1 if pair.word(cue.end) == "of" else cue.end)
        if not following and pair.word(cue.start) == "count" and cue.start:
            return range(cue.start - 1, cue.start)
        return following if cue.sense == "count" or any(map(self.is_plural, following)) else range(0)

    @cached_property
    def groupings(self) -> list[range]:
        """The phrases after "by", "per" and "each"."""
        starts = [place + 1 for place, word in enumerate(self._pair.words) if word in _GROUPING]
        return [phrase for phrase in dict.fromkeys(map(self.read_from, starts)) if phrase]

    def _goes_on(self, place: int) -> bool:
        return self._is_content(place) and self._pair.word(place - 1) == "sale"

    def _is_content(self, place: int) -> bool:
        pair = self._pair
        if place >= len(pair.words):
            return False
        has_other_job = place in self.in_cues or place in self.in_numbers or pair.words[place] in _ENDS_PHRASE
        return place in pair.in_texts or not (has_other_job or pair.wording.is_filler(place))
