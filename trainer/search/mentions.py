"""The stored texts and the numbers that a question names."""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from trainer.search.tables import MAX_VALUE_WORDS, Field, Tables

_NUMBER = re.compile(r"\d{1,15}(?:,\d{3}){0,4}(?:\.\d{1,15})?")
_SPELLED = {word: number for number, word in enumerate("two three four five six seven eight nine ten".split(), 2)}
"""Not "one", which is seldom a number."""


class StoredText(NamedTuple):
    places: range
    """The words of the question that name it."""
    field: Field
    code: int


class NamedNumber(NamedTuple):
    places: range
    sql: str


def find_texts(words: Sequence[str], tables: Tables) -> Iterator[StoredText]:
    """Each column with each of its texts that some words in a row spell, also in the plural."""
    for start in range(len(words)):
        for end in range(start + 1, min(start + MAX_VALUE_WORDS, len(words)) + 1):
            *first, last = words[start:end]
            for form in dict.fromkeys((last, last.removesuffix("s"))):
                for field, code in tables.by_words.get((*first, form), ()):
                    yield StoredText(range(start, end), field, code)


def find_numbers(words: Sequence[str]) -> Iterator[NamedNumber]:
    """The numbers in digits, and small ones in English words.

    >>> [number.sql for number in find_numbers(("top", "three", "above", "1,200.5"))]
    ['3', '1200.5']
    """
    for place, word in enumerate(words):
        if word in _SPELLED:
            yield NamedNumber(range(place, place + 1), str(_SPELLED[word]))
        elif word.isascii() and _NUMBER.fullmatch(word):
            yield NamedNumber(range(place, place + 1), word.replace(",", ""))
