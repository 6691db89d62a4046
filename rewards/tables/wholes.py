"""Decides which files of a folder are parts of one table.

The same columns are not enough: two code lists have them too, and so do a file and its copy. Names that differ only in
a year or a counter are strong evidence. Names that differ in words count only if nothing speaks for separate things.
"""

import os
import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations

from rewards.tables.file_names import YEAR, FileName, split_labels, split_shared
from rewards.words import name_stem

SKETCHED = 128
"""So many of the smallest hashes stand for a table's rows."""
_REPEATED_ROWS, _REPEATED_IDS = 0.8, 0.5
_LEAST_COPIED = 3
_LEAST_UNNAMED = 3
"""Fewest files, and columns, of a whole whose parts share no word."""
_MOST_OFFERED = 8
_LABELS = re.compile("(?i)name|label|title|desc|code")
NO_HEADER = re.compile(r"column\d+")


@dataclass(frozen=True, kw_only=True, slots=True)
class Part:
    """The table of one file.

    >>> part = Part(file=file, types={"day": "DATE", "units": "BIGINT"}, rows=2)  # doctest: +SKIP
    """

    file: FileName
    types: dict[str, str]
    """By column, in their order."""
    rows: int

    @property
    def columns(self) -> dict[str, str]:
        """The names by their spelling without case and separators, where that tells them apart."""
        folded = {re.sub(r"[ ._-]", "", name.lower()): name for name in self.types}
        return folded if len(folded) == len(self.types) else {name.lower(): name for name in self.types}


@dataclass(frozen=True, kw_only=True, slots=True)
class Whole:
    """Files that are one table.

    >>> whole = Whole(name="sales", parts=parts, labels=["2023", "2024"])  # doctest: +SKIP
    """

    name: str
    """It may be taken."""
    parts: Sequence[Part]
    labels: Sequence[str] = ()
    """What the name of each file says about its rows; none for shards."""
    hides_parts: bool = True
    """False where the files may as well be separate things, such as population.csv and area.csv."""


Sketch = Callable[[Part, Sequence[str]], Sequence[int]]
"""The SKETCHED smallest hashes of these columns of a part, sorted, with repeats."""


def find_wholes(parts: Sequence[Part], sketch: Sketch) -> list[Whole]:
    """No part is in two of them."""
    shards = _group((part for part in parts if part.file.is_shard), lambda part: part.file.pattern)
    wholes = [Whole(name=own[0].file.folder, parts=own) for group in shards for own in _split_unlike(group)]
    named = [part for part in parts if not part.file.is_shard]
    beside = {os.path.dirname(part.file.path) for part in named}
    wholes = [whole for whole in wholes if len(whole.parts) > 1 or _needs_name(whole, beside)]
    patterns = {part.file.table: part.file.pattern for part in named}
    for group in group_by_columns(named):
        if len({patterns[part.file.table] for part in group}) > 1 and (whole := _unite_by_words(group, parts, sketch)):
            wholes.append(whole)
    united = {part.file.table for whole in wholes for part in whole.parts}
    for group in _group((part for part in named if part.file.table not in united), lambda part: part.file.pattern):
        wholes += _unite_by_labels(group, sketch)
    return wholes


def _needs_name(whole: Whole, beside: set[str]) -> bool:
    """Whether a single shard stands for its folder. `beside` are the folders with other tables."""
    file = whole.parts[0].file
    return file.table.lower() != whole.name.lower() and os.path.dirname(file.path) not in beside


def group_by_columns(parts: Iterable[Part]) -> list[list[Part]]:
    """The groups of several files with the same columns, in any order."""
    return [group for group in _group(parts, lambda part: frozenset(part.columns)) if len(group) > 1]


def _group(parts: Iterable[Part], key: Callable[[Part], Hashable]) -> list[list[Part]]:
    groups: dict[Hashable, list[Part]] = {}
    for part in parts:
        groups.setdefault(key(part), []).append(part)
    return list(groups.values())


def _split_unlike(parts: Sequence[Part]) -> list[Sequence[Part]]:
    """An export gains and loses columns over time, but most of them stay."""
    shared = set.intersection(*(set(part.columns) for part in parts))
    if 2 * len(shared) > max(len(part.columns) for part in parts):
        return [parts]
    return [*_group(parts, lambda part: frozenset(part.columns))]


def _unite_by_labels(parts: Sequence[Part], sketch: Sketch) -> Iterator[Whole]:
    _, labels = split_labels([part.file for part in parts])
    is_dated = all(YEAR.search(label) or not label.isdigit() for label in labels)
    for group in _split_unlike(parts) if is_dated else group_by_columns(parts):
        if len(group) == 1:
            continue
        is_partitioned = any(part.file.partition for part in group)
        is_listed = not is_dated and _has_only_texts(group[0]) and _number_own_rows(group, sketch)
        if is_partitioned or not (is_listed or _repeat_rows(group, sketch)):
            name, labels = split_labels([part.file for part in group])
            yield Whole(name=name, parts=group, labels=labels if any(labels) else ())


def _unite_by_words(group: Sequence[Part], everything: Sequence[Part], sketch: Sketch) -> Whole | None:
    shared, name, labels = split_shared([part.file for part in group])
    tables = {part.file.table for part in group}
    others = [part for part in everything if part.file.table not in tables]
    # What all files of the folder are called, such as shop_ or _rows, names no table.
    shared = [word for word in shared if not others or not all(word in part.file.pattern for part in others)]
    columns = list(group[0].types)
    if len(columns) < 2 or all(map(NO_HEADER.fullmatch, columns)) or _name_things(labels, everything):
        return None
    if not shared:
        words = [word for pattern in {part.file.pattern for part in group} for word in set(pattern) - {"#"}]
        if min(len(group), len(columns)) < _LEAST_UNNAMED or len(words) > len(set(words)):
            return None
        name = group[0].file.folder
    is_list = _has_only_texts(group[0]) or bool(_LABELS.search(columns[1]))
    if is_list and (len(columns) == 2 or _number_own_rows(group, sketch)):
        return None
    if _repeat_rows(group, sketch):
        return None
    return Whole(name=name, parts=group, labels=labels, hides_parts=bool(shared) or len(group) > _MOST_OFFERED)


def _name_things(labels: Sequence[str], everything: Sequence[Part]) -> bool:
    """Whether labels name kinds of things, as orders and refunds do, or one that a column refers to."""
    words = [re.sub(r"[\W\d_]+$", "", label) for label in labels]
    plurals = {word.lower() for word in words if name_stem(word) != re.sub(r"[\W_]", "", word.lower())}
    ids = {name_stem(word) + ending for word in words if word for ending in ("id", "key", "code")}
    is_referred = any(name_stem(column) in ids for part in everything for column in part.types)
    return is_referred or (len(plurals) > 1 and 2 * len(plurals) > len(set(words)))


def _has_only_texts(part: Part) -> bool:
    return all(kind in ("VARCHAR", "BOOLEAN") for kind in list(part.types.values())[1:])


def _number_own_rows(parts: Sequence[Part], sketch: Sketch) -> bool:
    """Whether the first column is a key of each file, and has the same values in two of them."""
    first = next(iter(parts[0].columns))
    ids = [sketch(part, [part.columns[first]]) for part in parts]
    is_key = all(len(set(own)) == len(own) for own in ids)
    return is_key and any(_overlap(*pair) >= _REPEATED_IDS for pair in combinations(ids, 2))


def _repeat_rows(parts: Sequence[Part], sketch: Sketch) -> bool:
    """Whether a file is a copy, an extract or a later state of another one. Rows that repeat within a file show
    nothing.
    """
    shared = sorted(set.intersection(*(set(part.columns) for part in parts)))
    rows = [sketch(part, [part.columns[name] for name in shared]) for part in parts]
    telling = [own for own in rows if len(set(own)) >= max(_LEAST_COPIED, _REPEATED_ROWS * len(own))]
    return any(_overlap(*pair) >= _REPEATED_ROWS for pair in combinations(telling, 2))


def _overlap(one: Sequence[int], other: Sequence[int]) -> float:
    """The share of the smaller table's hashes that the other has too, in the range that both sketches cover."""
    end = min((own[-1] for own in (one, other) if len(own) == SKETCHED), default=2**64)
    first, second = ({value for value in own if value <= end} for own in (one, other))
    return len(first & second) / max(1, min(len(first), len(second)))
