"""Which words of a question are new to the known questions and to the names of a database."""

import re
from collections import Counter
from collections.abc import Collection, Sequence
from math import log

from rewards.sql.schema import DatabaseSchema
from rewards.words import spoken
from selection.lookup.carriers import KnownQuestion
from selection.lookup.mentions import MAX_CHARS, text_key

STEM = 6
"""Words that begin with so many equal letters count as the same."""
MOST_COUNTED = 3
_LETTERS = re.compile(r"[^\W\d_]{3,}")
_FILLERS = frozenset(
    text_key(
        "about all also and any are been but called can could did display does each find for from get give had has "
        "have how indicate into its know let like list many much name named need out please provide show "
        "state tell than that the their them there these they this those want was were what when where which "
        "who whom whose will with would you"
    ).split()
)
"""English words that say nothing about the subject. A small set of questions may lack any of them."""


def _stems(text: str) -> set[str]:
    return {word[:STEM] for word in text_key(text).split() if _LETTERS.fullmatch(word) and word not in _FILLERS}


class Vocabulary:
    """Without known questions, no word is unknown."""

    def __init__(self, known: Sequence[KnownQuestion], schema: DatabaseSchema) -> None:
        names = [name for table in schema.tables for name in (table.name, *(one.name for one in table.columns))]
        named = _stems(" ".join([*names, *map(spoken, names)]))
        asked = [_stems(f"{one.question} {one.evidence}") for one in known]
        uses = Counter(stem for stems in asked for stem in stems)
        self._stems = named | uses.keys() if known else None
        # A word that one question alone has would be unknown without this question (Good and Turing).
        self._counts = [
            sum(uses[stem] == 1 for stem in stems - named - _stems(f"{one.evidence} {one.sql}"))
            for one, stems in zip(known, asked, strict=True)
        ]

    def find_unknown(self, question: str, evidence: str, values: Collection[str]) -> tuple[str, ...]:
        """The words as they were typed. Those of the evidence and of `values` are explained there."""
        if self._stems is None:
            return ()
        explained = _stems(" ".join([evidence[:MAX_CHARS], *values]))
        words = dict.fromkeys(_LETTERS.findall(question[:MAX_CHARS]))
        return tuple(word for word in words if _stems(word) - explained - self._stems)

    def measure_surprise(self, unknown: int) -> float:
        """Minus the log of the share of known questions that have at least so many new words."""
        reached = sum(count >= min(unknown, MOST_COUNTED) for count in self._counts)
        return log((len(self._counts) + 1) / (reached + 1))
