"""A question beside one query, and what a check finds between them."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise

from selection.lookup.literals import Literal
from selection.meaning.cues import Cue, find_cues
from selection.meaning.outline import Edits, Outline, stem
from selection.wording import Mention, Wording, text_key


@dataclass(frozen=True, kw_only=True, slots=True)
class Conflict:
    """Something that the question says and the query does not do, or the other way round.

    >>> conflict = Conflict(kind="extreme", word="lowest", sentence="the query does not take the 'lowest'")
    """

    kind: str
    sentence: str
    word: str = ""
    """The stem in the question that the query does not serve."""
    following: str = ""
    """The stem after it."""
    part: str = ""
    """Without a word: the table, column or keyword of the query that the question does not ask for."""
    edits: Edits = field(default_factory=dict)
    """What would end it; none if that is not known."""
    places: range = range(0)
    """Of the question's words that the query fails."""
    name: str = ""
    """For the kind "name": the table or column that the query lacks."""

    @property
    def key(self) -> tuple[str, str, str]:
        """The same for this conflict in other questions."""
        return self.kind, self.word, self.part


class Comparison:
    """`values` are the numbers, dates and stored texts that the question names."""

    def __init__(self, wording: Wording, values: Sequence[Mention], query: Outline) -> None:
        self.wording, self.query, self.names = wording, query, query.names
        self.values = [value for value in values if value.start < wording.asked]
        self.words = wording.words[: wording.asked]
        self.stems = list(map(stem, self.words))
        self.named: dict[Literal, range] = {}
        """The literals that the question names, with the places of their words."""
        for literal in query.literals:
            if places := self._locate(literal):
                self.named[literal] = places
        self.in_texts = {place for value in self.values if value.kind == "text" for place in value.places}
        for literal, places in self.named.items():
            if literal.is_text and any(map(str.isalpha, literal.text)) and literal.column:
                self.in_texts.update(places)
        self.cues = list(find_cues(self.words, self.in_texts))

    def list_cues(self, *kinds: str) -> list[Cue]:
        return [cue for cue in self.cues if cue.kind in kinds]

    def word(self, place: int) -> str:
        """'' outside of the question."""
        return self.words[place] if 0 <= place < len(self.words) else ""

    @cached_property
    def plain(self) -> dict[str, int]:
        """The stems outside of values, each with its first place."""
        in_values = self.in_texts | {place for value in self.values for place in value.places}
        places = [place for place in range(len(self.words)) if place not in in_values]
        return {self.stems[place]: place for place in reversed(places) if not self.wording.is_filler(place)}

    @cached_property
    def text_stems(self) -> frozenset[str]:
        """Those that stand only within texts."""
        return frozenset(self.stems[place] for place in self.in_texts).difference(self.plain)

    @cached_property
    def said(self) -> frozenset[str]:
        """All stems of question and evidence. Two words may be one in a name: "stop time" is stoptime."""
        words = self.wording.words
        return frozenset(map(stem, [*words, *(first + second for first, second in pairwise(words))]))

    def object_to(
        self, kind: str, places: range, failure: str, edits: Edits | None = None, *, name: str = ""
    ) -> Conflict:
        """The query fails these words of the question. `failure` has {} for them."""
        sentence = f"the query {failure.format(repr(self.wording.written(places.start, places.stop)))}"
        return Conflict(
            kind=kind,
            word=self.stems[places.start],
            following=stem(self.word(places.start + 1)),
            sentence=sentence,
            edits=edits or {},
            places=places,
            name=name,
        )

    def _locate(self, literal: Literal) -> range | None:
        for value in self.values:
            if _is_value(literal, value):
                return value.places
        run = text_key(literal.text).split() if literal.is_text else []
        starts = (start for start, word in enumerate(self.words) if run and word == run[0])
        return next((range(at, at + len(run)) for at in starts if self.words[at : at + len(run)] == run), None)


def object_to_part(kind: str, part: str, doing: str) -> Conflict:
    """The query does what the question does not ask for."""
    sentence = f"the query {doing}, which the question does not ask for"
    return Conflict(kind=kind, part=part, sentence=sentence)


def _is_value(literal: Literal, value: Mention) -> bool:
    if value.kind == "text":
        return text_key(literal.text) == value.value
    if value.kind == "number" and literal.text.replace(".", "", 1).isdecimal():
        return float(literal.text) == abs(float(value.value))
    is_date = value.kind != "number" or len(value.value) == 4
    return is_date and literal.is_text and literal.text.startswith(value.value)
