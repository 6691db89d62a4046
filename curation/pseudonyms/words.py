"""Finds names and number plates. Neither has a form that tells it from other text, so only the values of their columns
are looked for.
"""

import re
from collections.abc import Iterator, Sequence

from curation.personal_data import Finding, Kind
from curation.pseudonyms.surrogates import WORD, bare, normalised

_PLATE = re.compile(r"(?<![^\W_])[A-Za-z]{3}[ -]?[0-9][0-9A-Za-z][0-9]{2}(?![^\W_])")
"""The old form, ABC-1234, and that of Mercosul, ABC1D23."""
_WITHIN_NAME = re.compile(r"[ .\xa0-]{1,3}|, |''?|\u2019")


class Words:
    """`kinds` are those that the text's column is known to hold."""

    def __init__(self) -> None:
        self._plates: set[str] = set()
        self._names: set[str] = set()
        self._longest: dict[str, int] = {}
        """Words of the longest name, by its first word."""

    def learn(self, text: str, kinds: Sequence[Kind]) -> None:
        if "plate" in kinds:
            self._plates.update(map(bare, _PLATE.findall(text)))
        if "name" in kinds and (name := normalised("name", text)):
            self._names.add(name)
            words = name.split()
            self._longest[words[0]] = max(len(words), self._longest.get(words[0], 0))

    def find(self, text: str, kinds: Sequence[Kind]) -> Iterator[Finding]:
        """Findings may overlap."""
        for match in _PLATE.finditer(text) if self._plates else ():
            if bare(match[0]) in self._plates:
                yield Finding(kind="plate", start=match.start(), end=match.end())
        words = list(WORD.finditer(text)) if self._names else []
        if "name" in kinds and words:
            yield Finding(kind="name", start=words[0].start(), end=words[-1].end())
            return
        for place, first in enumerate(words):
            end = first.start()
            for last in words[place : place + self._longest.get(normalised("name", first[0]), 0)]:
                if last is not first and not _WITHIN_NAME.fullmatch(text, end, last.start()):
                    break
                end = last.end()
                # Rosa and Vitória are also words, and a name of one word may be that of a column.
                meant = last is not first or first[0].istitle() or text[first.start() - 1 : first.start()] in ("'", "%")
                if meant and normalised("name", text[first.start() : end]) in self._names:
                    yield Finding(kind="name", start=first.start(), end=end)
