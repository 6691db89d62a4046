"""Prefix trees of token sequences: a beginning that several sequences share is computed once.

Sorted like words in a dictionary, sequences are the leaves of their tree in depth-first order. Each adds the tokens
that it does not share with the one before it. Everything here is pure and deterministic.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from rollout.prefixes import common_length

Tokens = tuple[int, ...]


def tree_size(texts: Sequence[Tokens]) -> int:
    """Number of tokens in the tree of these sequences."""
    return sum(map(len, texts)) - sum(common_length(*pair) for pair in pairwise(sorted(texts)))


@dataclass(frozen=True, kw_only=True, slots=True)
class PrefixTree:
    """N tokens in depth-first order.

    >>> tree = prefix_tree([(7, 8, 9), (7, 5)])
    >>> tree.tokens, tree.parents, tree.paths
    ([7, 5, 8, 9], [-1, 0, 0, 2], [[0, 2, 3], [0, 1]])
    """

    tokens: list[int]
    positions: list[int]
    """[N]: the number of tokens before each, in its sequences."""
    parents: list[int]
    """[N]: the place of the token before each; -1 for a first token."""
    paths: list[list[int]]
    """For each sequence, in the given order, the places of its tokens."""


def prefix_tree(texts: Sequence[Tokens]) -> PrefixTree:
    tree = PrefixTree(tokens=[], positions=[], parents=[], paths=[[] for _ in texts])
    before: Tokens = ()
    path: list[int] = []
    for index in sorted(range(len(texts)), key=texts.__getitem__):
        text = texts[index]
        shared, start = common_length(before, text), len(tree.tokens)
        path = [*path[:shared], *range(start, start + len(text) - shared)]
        tree.tokens.extend(text[shared:])
        tree.positions.extend(range(shared, len(text)))
        tree.parents.extend([-1, *path][shared : len(text)])
        tree.paths[index], before = path, text
    return tree


def subtrees(texts: Sequence[Tokens], *, budget: int) -> list[list[int]]:
    """Divides sequences of at most `budget` tokens into parts whose trees have at most `budget` tokens.

    A tree that is too large is cut as near to its root as possible, because what lies above a cut is computed twice.
    The largest parts come first, and small ones fill the room that they leave.
    """
    order = sorted(range(len(texts)), key=texts.__getitem__)
    leaves = _Leaves([texts[index] for index in order])
    parts: list[list[int]] = []
    rooms: list[int] = []
    for span in sorted(leaves.cut(budget), key=lambda span: -leaves.size(*span)):
        size = leaves.size(*span)
        place = next((place for place, room in enumerate(rooms) if size <= room), len(rooms))
        if place == len(rooms):
            parts.append([])
            rooms.append(budget)
        parts[place] += order[span[0] : span[1]]
        rooms[place] -= size
    return [sorted(part) for part in parts]


class _Leaves:
    """Sorted sequences. A span [start, end) of them is a tree of its own."""

    def __init__(self, texts: Sequence[Tokens]) -> None:
        self._shared = [0, *(common_length(*pair) for pair in pairwise(texts))][: len(texts)]
        self._added = [0]
        for text, shared in zip(texts, self._shared, strict=True):
            self._added.append(self._added[-1] + len(text) - shared)

    def size(self, start: int, end: int) -> int:
        return self._shared[start] + self._added[end] - self._added[start]

    def cut(self, budget: int) -> list[tuple[int, int]]:
        """Spans that fit. Neighbours are joined in the order of how much they share, the most first."""
        ends = {start: start + 1 for start in range(len(self._shared))}
        starts = {end: start for start, end in ends.items()}
        for seam in sorted(range(1, len(self._shared)), key=lambda seam: -self._shared[seam]):
            start, end = starts[seam], ends[seam]
            if self._shared[seam] and self.size(start, end) <= budget:
                del starts[seam], ends[seam]
                ends[start], starts[end] = end, start
        return sorted(ends.items())
