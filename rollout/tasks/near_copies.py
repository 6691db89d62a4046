"""Finds questions that are nearly the same, so that none is tested where its copy was learned."""

import re
from collections import Counter
from collections.abc import Iterable, Sequence

GRAM = 13
"""Length of the pieces by which questions are compared, in characters."""
NEAR = 0.8
"""Share of common pieces (Jaccard) from which two questions are near copies."""


def normalised(question: str) -> str:
    """The words of a question without case, punctuation and repeated spaces.

    >>> normalised("How many  dogs are older than 3?")
    'how many dogs are older than 3'
    """
    return " ".join(re.findall(r"\w+(?:[.,]\d+)?", question.casefold()))


def find_near_copies(texts: Sequence[str], known: Iterable[str]) -> list[bool]:
    """For each text, whether it shares at least NEAR of its pieces with one of the known texts.

    Two such texts also share one of their rarest pieces, so only these are looked up: a text with n pieces needs
    (1 - NEAR) * n + 1 of them.
    """
    others = [_pieces(text) for text in known]
    own = [_pieces(text) for text in texts]
    frequency = Counter(piece for pieces in (*others, *own) for piece in pieces)

    def rarest(pieces: frozenset[str]) -> list[str]:
        ordered = sorted(pieces, key=lambda piece: (frequency[piece], piece))
        return ordered[: int((1 - NEAR) * len(pieces) + 1e-9) + 1]

    places: dict[str, list[int]] = {}
    for place, pieces in enumerate(others):
        for piece in rarest(pieces):
            places.setdefault(piece, []).append(place)
    found = []
    for pieces in own:
        candidates = {place for piece in rarest(pieces) for place in places.get(piece, ())}
        found.append(any(len(pieces & others[at]) >= NEAR * len(pieces | others[at]) for at in candidates))
    return found


def _pieces(text: str) -> frozenset[str]:
    return frozenset(text[at : at + GRAM] for at in range(max(1, len(text) - GRAM + 1)))
