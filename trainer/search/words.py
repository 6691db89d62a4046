"""The words of questions, names and stored values, as the search compares them."""

import re
from functools import lru_cache
from unicodedata import combining, normalize

from rollout.semantic.model import spoken

STEM_LETTERS = 5
_WORD = re.compile(r"\d+(?:[.,]\d+)*|[^\W\d_]+")


def split_words(text: str) -> tuple[str, ...]:
    """The words and numbers of a text in their order, without case and accents.

    >>> split_words("São Paulo's 1,200 U-boats")
    ('sao', 'paulo', 's', '1,200', 'u', 'boats')
    """
    if not text.isascii():
        text = "".join(letter for letter in normalize("NFKD", text) if not combining(letter))
    return tuple(_WORD.findall(text.casefold()))


@lru_cache(maxsize=2**16)
def stem(word: str) -> str:
    """What the forms of a word have in common. Comparatives and superlatives stay apart, since they ask for different
    queries.

    >>> [stem(word) for word in ("cities", "borders", "bordering", "populous", "population", "largest", "larger")]
    ['city', 'borde', 'borde', 'popul', 'popul', 'largest', 'larger']
    """
    if word.endswith("est") or word in ("larger", "higher", "longer", "smaller", "shorter", "greater", "younger"):
        return word
    return re.sub(r"(?<=..[^su])s$", "", re.sub(r"(?<=..)ies$", "y", word))[:STEM_LETTERS]


def stems_of_name(name: str) -> frozenset[str]:
    """The stems of the name of a table or column.

    >>> sorted(stems_of_name("unitPrices"))
    ['price', 'unit']
    """
    return frozenset(map(stem, split_words(spoken(name))))
