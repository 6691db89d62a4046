"""Tells the code of SQL from its texts and comments, and from the prose around it.

A customer may be called Price or Max. In code these words are a column and a function, and must stay.
"""

import re
from collections.abc import Iterator
from functools import cache

from curation.pseudonyms.surrogates import WORD

_TABLE = r"(?i:CREATE\s+(?:\w+\s+)?TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?\S+?\s*\()"
_STATEMENT = re.compile(
    rf"\b(?:SELECT\b|select\s(?!(?:the|all|an?|every)\s)|WITH\s+\w+\s+AS\b|INSERT\s+INTO\b|UPDATE\s+\S+\s+SET\b|{_TABLE})"
)
_DEFINITION = re.compile(_TABLE)
_PIECE = re.compile(
    r"""(?P<name>"[^"]*"|`[^`\n]+`)|'(?:[^']|'')*+'?|--.*|/\*(?s:.*?)\*/|(?P<end>;|```|</|\n[ \t]*\n|\Z)"""
)
_COMPARED = re.compile(r"""(?:[=>]|\b(?:LIKE|DEFAULT|WHEN|THEN|ELSE)|\bIN\s*\((?:\s*"[^"]*",)*)\s*\Z""", re.IGNORECASE)
"""What stands before a text that SQLite accepts in double quotes."""

Span = tuple[int, int]


def find_code(text: str, *, whole: bool) -> Iterator[Span]:
    """The places of keywords and names in the statements of a text. `whole`: there is no prose."""
    if whole:
        yield from _split_code(text, 0, stops=False)
        return
    end = 0
    while start := _STATEMENT.search(text, end):
        spans = list(_split_code(text, start.start(), stops=True))
        yield from spans
        end = max(spans[-1][1], start.end())


def find_defined_words(text: str, *, whole: bool) -> Iterator[str]:
    """The words in the code of each CREATE TABLE of a text. `whole`: the text is the definition of a schema."""
    starts = [0] if whole else [found.start() for found in _DEFINITION.finditer(text)]
    for start, end in (span for at in starts for span in _split_code(text, at, stops=not whole)):
        if not (text.startswith('"', start) and _COMPARED.search(text, max(0, start - 200), start)):
            yield from WORD.findall(text, start, end)


@cache
def list_keywords() -> frozenset[str]:
    """In lower case."""
    from sqlglot.tokens import Tokenizer  # slow to import

    more = "by day days do filter first following hour key last minute month no nulls preceding second to week zone"
    return frozenset(" ".join([*Tokenizer.KEYWORDS, more]).lower().split())


def _split_code(text: str, start: int, *, stops: bool) -> Iterator[Span]:
    """A name in quotes is a span of its own. `stops`: at the end of the statement."""
    for piece in _PIECE.finditer(text, start):
        yield start, piece.start()
        if piece["name"]:
            yield piece.span()
        if stops and piece["end"] is not None:
            return
        start = piece.end()
