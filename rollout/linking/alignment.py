"""Which word of a question each column, table and stored value explains, and the features that follow from that.

Names compete for a word: in "the song name", `song_name` explains "name" better than `name` does. And a table is
needed if it explains a word that the best table does not. The words around a match tell whether it is asked for, or
is a condition.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

Numbers = NDArray[np.float32]
Places = NDArray[np.int64]

_CUES = tuple(
    re.compile(cue)
    for cue in (
        "with|without|whose|that|who|where|when|has|have|had|having",
        "by|order|ordered|sorted|sort|ascending|descending",
        "of",
        "and|also",
        "each|per|every|different",
        "many|number|count",
        "average|mean|total|sum|maximum|minimum",
        r"most|least|fewest|top|\w{3,}est",
        "than|above|below|over|under|between|before|after|more|less|greater",
        r"\d+",
        "what|list|show|find|give|return|tell",
        "which",
        "their|its|his|her",
        "in|from|for|at|on|named|called",
        "is|are|was|were",
        "not|no|never",
    )
)
_OPENING = 3
"""The first cues end the part of a question that says what is asked for."""
_CONTEXT = 2 * len(_CUES) + _OPENING + 2
ALIGNED = 9 + 8 + 5 + 2 * _CONTEXT
"""Features of a column: of its matches, of its table's, of the tables named near it, and of the words around."""
_TINY = 1e-6


@dataclass(frozen=True, kw_only=True, slots=True)
class Alignment:
    """A text against one database."""

    words: Sequence[str]
    strength: Numbers
    """[3, columns, words]: how well the column's name, its table's name, and one of its values explain a word. A
    whole name of one word has 1, and a longer one more."""

    def by_table(self, table: Places) -> Numbers:
        """[3, tables, words]. `table` has the rising number of each column's table."""
        return np.maximum.reduceat(self.strength, np.flatnonzero(np.diff(table, prepend=-1)), axis=1)


def match_names(shares: Numbers, likeness: Numbers) -> Numbers:
    """[names, words], as `Alignment.strength`. `shares` [names, vocabulary]: each word's share of a name. `likeness`
    [vocabulary, words].
    """
    used = np.flatnonzero(likeness.any(axis=1))
    shares, likeness = shares[:, used], likeness[used]
    near, member = _spread(likeness, range(-2, 3)), np.sign(shares)
    covered = shares @ np.maximum(near, 0.7 * likeness.max(axis=1, keepdims=True))
    return (np.minimum(member @ likeness, 1) * covered * (0.8 + 0.2 * member @ near)).astype(np.float32)


def describe_alignment(found: Alignment, table: Places, distance: Numbers) -> Numbers:
    """[columns, ALIGNED]. `distance` [tables, tables]: the fewest joins between two tables."""
    strength, tables = found.strength, found.by_table(table)
    explained = tables.max(axis=0)
    won = np.minimum(strength, 1) * (strength / (explained.max(axis=0) + _TINY)) ** 2
    unique = won * strength / (explained.sum(axis=0) + _TINY)
    matches = np.concatenate([one.max(axis=2) for one in (strength, won, unique)]).T
    named = won[1].max(axis=0, keepdims=True)
    near = [won[0] * _spread(names, side) for names in (won[1], named) for side in (range(1, 6), range(-2, 0))]
    first = won[1] * (1 - _earlier(named))
    around = np.minimum(won[:2] @ _context(found.words), 1)
    places = np.stack([one.max(axis=1) for one in (*near, first)], axis=1)
    return np.hstack([matches, _cover(tables, distance)[table], places, *around], dtype=np.float32)


def _cover(tables: Numbers, distance: Numbers) -> Numbers:
    """[tables, 8]: what each table explains, alone and beside the best ones, and whether it lies between these."""
    explained = np.maximum(tables.max(axis=0), 1.1 * tables[1])
    whole = explained.sum(axis=1)
    best = int(whole.argmax())
    gain = np.maximum(explained - explained[best], 0).sum(axis=1)
    second = int((gain * 0.9 ** np.minimum(distance[best], 4)).argmax())
    between = distance[best] + distance[second] <= min(distance[best, second], len(distance))
    runner_up = np.sort(explained, axis=0)[-2] if len(explained) > 1 else 0
    found = (
        whole / (explained.max(axis=0).sum() + _TINY),
        (whole / (whole[best] + _TINY)) ** 4,
        np.log1p(gain),
        (gain / (gain.max() + 0.1)) ** 2,
        np.maximum(explained - explained[[best, second]].max(axis=0), 0).max(axis=1),
        np.maximum(explained - runner_up, 0).max(axis=1),
        between * min(gain[second], 1),
        1 / (1 + distance[best]),
    )
    return np.stack(found, axis=1, dtype=np.float32)


def _context(words: Sequence[str]) -> Numbers:
    """[words, _CONTEXT]: the cues just before and after each word, those anywhere before it, and its place."""
    cues = np.array([_cues_of(word) for word in words], dtype=np.float32).T
    before = np.max([weight * _spread(cues, [-gap]) for gap, weight in ((1, 1), (2, 0.7), (3, 0.3))], axis=0)
    after = np.maximum(_spread(cues, [1]), 0.5 * _spread(cues, [2]))
    place = np.linspace(0, 1, len(words))
    return np.vstack([before, after, 1 - _earlier(cues[:_OPENING]), place, 1 - place], dtype=np.float32).T


@lru_cache(maxsize=8192)
def _cues_of(word: str) -> tuple[bool, ...]:
    return tuple(bool(cue.fullmatch(word)) for cue in _CUES)


def _spread(rows: Numbers, gaps: Sequence[int]) -> Numbers:
    """For each word, the largest entry of those that stand one of `gaps` behind it."""
    found = np.zeros_like(rows)
    for gap in gaps:
        here, there = slice(max(-gap, 0), -gap if gap > 0 else None), slice(max(gap, 0), gap if gap < 0 else None)
        np.maximum(found[:, here], rows[:, there], out=found[:, here])
    return found


def _earlier(rows: Numbers) -> Numbers:
    """For each word, the largest entry before it."""
    return _spread(np.maximum.accumulate(rows, axis=1), [-1])
