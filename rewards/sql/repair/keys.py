"""Paths over the graph of keys (rewards/sql/keys.py), as a repair follows them."""

from collections.abc import Collection, Sequence

from rewards.sql.keys import Key
from rewards.sql.schema import fold

MAX_PATHS = 16
"""Most paths of one length that are followed to one table."""


def is_key(keys: Sequence[Key], left: tuple[str, str], right: tuple[str, str]) -> bool:
    """Whether one of two folded (table, column) pairs refers to the other, or both refer to the same column."""
    links = [((key.child, fold(own)), (key.parent, fold(other))) for key in keys for own, other in key.columns]
    targets = [{column, *(parent for child, parent in links if child == column)} for column in (left, right)]
    return bool(targets[0] & targets[1])


def shortest_paths(keys: Sequence[Key], start: str, goals: Collection[str]) -> list[tuple[Key, ...]]:
    """All paths of the fewest keys, at least one, from a table to any of the goals; none if no goal can be reached."""
    paths: dict[str, list[tuple[Key, ...]]] = {start: [()]}
    seen = {start}
    while paths:
        longer: dict[str, list[tuple[Key, ...]]] = {}
        for table, known in paths.items():
            for key in keys:
                end = key.other(table)
                if table in (key.child, key.parent) and (end not in seen or end == table == start):
                    longer.setdefault(end, []).extend((*path, key) for path in known[:MAX_PATHS])
        if reached := [path for table, found in longer.items() if table in goals for path in found]:
            return reached
        paths = {table: found for table, found in longer.items() if table not in seen}
        seen |= set(paths)
    return []
