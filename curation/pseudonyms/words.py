"""Finds names and number plates. Neither has a form that tells it from other text, so only the values of their columns
are looked for.
"""

import re
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence

from curation.personal_data import Finding, Kind
from curation.pseudonyms.sql_text import Span, find_code, find_defined_words, list_keywords
from curation.pseudonyms.surrogates import WORD, bare, normalised

_PLATE = re.compile(r"(?<![^\W_])[A-Za-z]{3}[ -]?[0-9][0-9A-Za-z][0-9]{2}(?![^\W_])")
"""The old form, ABC-1234, and that of Mercosul, ABC1D23."""
_WITHIN_NAME = re.compile(r"[ .\xa0-]{1,3}|, |''?|\u2019")
_QUOTED_WORD = re.compile(rf"""(?<=['"%]){WORD.pattern}(?=\\?['"%])""")


class Identifier(Finding):
    """A person's name as an alias in SQL, where its pseudonym must be one word."""


class Doubt(Finding):
    """What may be personal data, and is left as it is."""


class Words:
    """`kinds` are those that the text's column is known to hold."""

    def __init__(self) -> None:
        self._plates: set[str] = set()
        self._names: set[str] = set()
        self._longest: dict[str, int] = {}
        """Words of the longest name, by its first word."""
        self._lower: set[str] = set()
        """Names that are stored without a capital."""
        self._schema: dict[str, str] = {}
        """The words of the names of tables and columns, each as it is written."""
        self._quoted: set[str] = set()
        """The words that the current record has as values."""

    @property
    def shared(self) -> list[str]:
        """The words that name both a person and a part of a schema."""
        return sorted(self._schema[name] for name in self._names & self._schema.keys())

    def learn_schema(self, words: Iterable[str]) -> None:
        self._schema.update((normalised("name", word), word) for word in words)

    def begin_record(self, values: Iterable[object]) -> None:
        """A question may have a name in lower case. Its query or its answer shows that it is one."""
        if self._names:
            self._quoted = {normalised("name", word) for word in _QUOTED_WORD.findall(repr(list(values)))}

    def learn(self, text: str, kinds: Sequence[Kind]) -> None:
        if "(" in text:
            self.learn_schema(find_defined_words(text, whole=False))
        if "plate" in kinds:
            self._plates.update(map(bare, _PLATE.findall(text)))
        if "name" in kinds and (name := normalised("name", text)):
            self._names.add(name)
            if text.islower():
                self._lower.add(name)
            words = name.split()
            self._longest[words[0]] = max(len(words), self._longest.get(words[0], 0))

    def find(self, text: str, kinds: Sequence[Kind], *, code: bool = False) -> Iterator[Finding]:
        """Findings may overlap. `code`: the whole text is SQL."""
        for match in _PLATE.finditer(text) if self._plates else ():
            if bare(match[0]) in self._plates:
                yield Finding(kind="plate", start=match.start(), end=match.end())
        words = list(WORD.finditer(text)) if self._names else []
        if "name" in kinds and words:
            yield Finding(kind="name", start=words[0].start(), end=words[-1].end())
            return
        spans: list[Span] | None = None
        for place, first in enumerate(words):
            name, end = normalised("name", first[0]), first.end()
            for last in words[place + 1 : place + self._longest.get(name, 0)]:
                if not _WITHIN_NAME.fullmatch(text, end, last.start()):
                    break
                end = last.end()
                if normalised("name", text[first.start() : end]) in self._names:
                    yield Finding(kind="name", start=first.start(), end=end)
            if name in self._names:
                spans = list(find_code(text, whole=code)) if spans is None else spans
                at = bisect_right(spans, (first.start(), len(text))) - 1
                in_code = at >= 0 and first.end() <= spans[at][1]
                found = self._judge_code(first, name, spans[at]) if in_code else self._judge_prose(first, name)
                if found is not None:
                    yield found(kind="name", start=first.start(), end=first.end())

    def _judge_code(self, word: re.Match[str], name: str, span: Span) -> type[Finding] | None:
        """What a name of one word is among keywords and the names of a schema."""
        text = word.string
        if name in self._schema:
            return None
        if text.startswith(('"', "`"), span[0]):
            return Finding
        if word[0].islower() and name not in self._lower and name not in self._quoted:
            return None
        if word[0] == text and not text.islower():
            return Finding
        return None if name in list_keywords() or text.startswith("(", word.end()) else Identifier

    def _judge_prose(self, word: re.Match[str], name: str) -> type[Finding] | None:
        """Rosa and Vitória are also words. In lower case, something must show that the person is meant."""
        before, after = word.string[max(0, word.start() - 2) : word.start()], word.string[word.end() : word.end() + 1]
        if after == "(" and name in ("max", "min", "count", "sum"):
            return None
        if name in self._schema and (re.search(r"\w\.$|[_`]$", before) or re.match(r"[_`]", after)):
            return None
        if not word[0].islower() or before.endswith(("'", "%")) or word[0] == word.string or name in self._quoted:
            return Finding
        if name in self._schema:
            return None
        return Finding if name in self._lower else Doubt
