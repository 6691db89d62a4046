"""Decides which files of a folder, or sheets of a workbook, are parts of one table.

The same columns are not enough: a copy has them too, and so do a budget and the actual sales. Names say which files to
compare, and their rows decide (evidence.py). Copies and sums of other files stay apart. Where the rows allow both parts
and separate things, the whole is doubtful, and a result that combines its files is refused.
"""

import os
import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

import duckdb

from rewards.tables.evidence import Evidence, Part
from rewards.tables.file_names import YEAR, split_labels, split_shared
from rewards.tables.forms import TOTAL
from rewards.words import name_stem

_LEAST_UNNAMED = 3
"""Fewest files, and columns, of a whole whose parts share no word and have other tables beside them."""
_MOST_OFFERED = 8
_MOST_COPIES = 8
NO_HEADER = re.compile(r"column\d+")
REPEATED, SAME_THINGS, NO_SIGN = "repeat each other's rows", "describe the same things", "may hold different things"


@dataclass(frozen=True, kw_only=True, slots=True)
class Whole:
    """Files that are one table, or may be.

    >>> whole = Whole(name="sales", parts=parts, labels=["2023", "2024"])  # doctest: +SKIP
    """

    name: str
    """It may be taken."""
    parts: Sequence[Part]
    labels: Sequence[str] = ()
    """What the name of each file says about its rows; none for shards."""
    hides_parts: bool = True
    """False where a question may as well be about one file."""
    doubt: str = ""
    """Why its files may be no parts. It continues "the files"."""
    key: Sequence[str] = ()
    """Where they repeat rows: the folded columns by which a row is known again."""


def find_wholes(connection: duckdb.DuckDBPyConnection, parts: Sequence[Part]) -> list[Whole]:
    """A part is in one whole at most, and in one doubtful whole, which comes first."""
    free = [part for part in parts if part.unite is not False]
    shards = _group((part for part in free if part.file.is_shard), lambda part: part.file.pattern)
    wholes = [Whole(name=own[0].file.folder, parts=own) for group in shards for own in _split_unlike(group)]
    beside = {os.path.dirname(part.file.path) for part in parts if not part.file.is_shard}
    wholes = [whole for whole in wholes if len(whole.parts) > 1 or _needs_name(whole, beside)]
    named = [part for part in free if not part.file.is_shard]
    series = [whole for family in _group(named, _get_pattern) for whole in _judge_series(connection, family)]
    for group in group_by_columns(named):
        if len(_group(group, _get_pattern)) == 1:
            continue
        tables = _list_tables(group)
        inner = [whole for whole in series if _list_tables(whole.parts) & tables]
        whole = _judge_named(connection, group, inner, parts)
        if whole is None:
            continue
        # A series inside a doubtful whole is a table of its own, unless it would pass for the whole.
        is_replaced = [not whole.doubt or whole.hides_parts or one.doubt or one.name == whole.name for one in inner]
        replaced = [one for one, gives_way in zip(inner, is_replaced, strict=True) if gives_way]
        series = [
            one for one in series if one not in replaced or not _list_tables(one.parts) & _list_tables(whole.parts)
        ]
        wholes.append(whole)
    return [_name_workbook(whole, parts) for whole in (*wholes, *series)]


def _get_pattern(part: Part) -> tuple[str, ...]:
    return part.file.pattern


def _list_tables(parts: Iterable[Part]) -> set[str]:
    return {part.file.table for part in parts}


def _name_workbook(whole: Whole, parts: Sequence[Part]) -> Whole:
    """A whole has the name of its workbook if that has no other table, but for a sheet of its sums."""
    paths = {part.file.path for part in whole.parts}
    others = [part for part in parts if part.file.path in paths and part not in whole.parts]
    is_alone = all(part.columns.keys() == whole.parts[0].columns.keys() for part in others) and len(others) < 2
    if len(paths) == 1 and whole.parts[0].file.sheet is not None and is_alone:
        return replace(whole, name=whole.parts[0].file.folder)
    return whole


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


def _doubt(whole: Whole, why: str, evidence: Evidence) -> Whole:
    key = evidence.key if why == REPEATED else ()
    return replace(whole, doubt=why, key=key, hides_parts=len(whole.parts) > _MOST_OFFERED)


def _judge_series(connection: duckdb.DuckDBPyConnection, family: Sequence[Part]) -> Iterator[Whole]:
    """For files whose names differ only in periods or counters. Each period may list the same things again, and
    begin its ids again. A bare counter may also number the versions of one table.
    """
    _, labels = split_labels([part.file for part in family])
    is_dated = all(YEAR.search(label) or not label.isdigit() for label in labels)
    for group in _split_unlike(family) if is_dated else group_by_columns(family):
        if len(group) == 1:
            continue
        name, labels = split_labels([part.file for part in group])
        whole = Whole(name=name, parts=group, labels=labels if any(labels) else ())
        evidence = Evidence(connection, group)
        is_counted = all(re.fullmatch("[1-9]?[0-9]?", label) for label in labels)
        if any(part.unite or part.file.partition for part in group):
            yield whole
        elif evidence.repeats_rows():
            yield _doubt(whole, REPEATED, evidence)
        elif (
            evidence.repeats_days() or (is_counted and evidence.describe_same_things())
        ) and not evidence.has_own_label():
            yield _doubt(whole, SAME_THINGS, evidence)
        else:
            yield whole


def _judge_named(
    connection: duckdb.DuckDBPyConnection, group: Sequence[Part], series: Sequence[Whole], everything: Sequence[Part]
) -> Whole | None:
    """For files with the same columns whose names differ in words. `series` are the wholes among them."""
    columns = list(group[0].types)
    in_series = _list_tables(part for whole in series for part in whole.parts)
    # A setting in a series that needs it is about that series.
    is_told = any(part.unite for part in group) and not any(_needs_setting(connection, whole) for whole in series)
    if not is_told and (len(columns) < 2 or all(map(NO_HEADER.fullmatch, columns))):
        return None
    parts, sums = _drop_derived(connection, group, in_series, keeps_copies=is_told)
    if len(_group(parts, _get_pattern)) == 1:
        return None
    shared, name, labels = _split_names(parts, everything)
    whole = Whole(name=name, parts=parts, labels=labels, hides_parts=bool(shared) or len(parts) > _MOST_OFFERED)
    if is_told:
        return replace(whole, hides_parts=True)
    evidence = Evidence(connection, parts)
    is_all = len(group) == len(everything) or _is_workbook(group, everything)
    if not shared and not is_all and (min(len(parts), len(columns)) < _LEAST_UNNAMED or evidence.is_list()):
        return None
    why = _find_doubt(evidence, whole, everything, has_stem=bool(shared), has_sums=sums)
    if not why:
        return whole
    # One file has the whole's name, as orders.csv does beside orders_cleaned.csv, so a question finds that file.
    is_named = "" in labels and name.lower() in map(str.lower, _list_tables(parts))
    is_unrelated = not shared and evidence.is_list() and why != REPEATED and parts[0].file.sheet is None
    return None if is_named or is_unrelated else _doubt(whole, why, evidence)


def _needs_setting(connection: duckdb.DuckDBPyConnection, series: Whole) -> bool:
    if not any(part.unite for part in series.parts):
        return False
    return any(whole.doubt for whole in _judge_series(connection, [replace(part, unite=None) for part in series.parts]))


def _is_workbook(group: Sequence[Part], everything: Sequence[Part]) -> bool:
    """Whether these are all the sheets of one workbook."""
    return [part for part in everything if part.file.path == group[0].file.path] == list(group)


def _find_doubt(evidence: Evidence, whole: Whole, everything: Sequence[Part], *, has_stem: bool, has_sums: bool) -> str:
    """Why files whose names differ in words may be no parts; '' if they are. `has_sums`: a file sums them up."""
    if has_sums:
        return ""
    if evidence.repeats_rows():
        return REPEATED
    if evidence.has_own_label():
        return ""
    if evidence.describe_same_things():
        return SAME_THINGS
    if (
        "" in whole.labels
        or _name_things(whole.labels, everything)
        or evidence.differ_in_grain()
        or evidence.find_sums()
    ):
        return NO_SIGN
    is_plausible = (has_stem or len(whole.parts) >= _LEAST_UNNAMED) and not evidence.is_list()
    has_series = len(_group(whole.parts, _get_pattern)) < len(whole.parts)
    return "" if evidence.follow_each_other() or (is_plausible and (has_stem or not has_series)) else NO_SIGN


def _drop_derived(
    connection: duckdb.DuckDBPyConnection, group: Sequence[Part], in_series: set[str], *, keeps_copies: bool
) -> tuple[list[Part], bool]:
    """The files without those that copy or sum up the others, and whether one is a sum that says so by its name."""
    parts = list(group)
    labels = dict(zip((part.file.table for part in parts), split_shared([part.file for part in parts])[2], strict=True))
    for part in Evidence(connection, parts).find_sums():
        rest = [other for other in parts if other is not part]
        label = labels[part.file.table]
        # Among regions, one may equal the sum of the others by chance. A revenue is the sum of other measures.
        is_called_total = not label or TOTAL.search(label) is not None
        if part.file.table not in in_series and (is_called_total or len(_group(rest, _get_pattern)) == 1):
            return rest, is_called_total
    for _ in range(0 if keeps_copies else _MOST_COPIES):
        copy = Evidence(connection, parts).find_copy(spared=in_series)
        if copy is None:
            break
        parts.remove(copy)
    return parts, False


def _split_names(parts: Sequence[Part], everything: Sequence[Part]) -> tuple[list[str], str, list[str]]:
    """`split_shared`, without the words that name no table: those of all files, such as shop_, or of a workbook."""
    shared, name, labels = split_shared([part.file for part in parts])
    others = [part for part in everything if part.columns.keys() != parts[0].columns.keys()]
    shared = [word for word in shared if not others or not all(word in part.file.pattern for part in others)]
    if len({part.file.path for part in parts}) == 1:
        shared = [word for word in shared if all(word in (part.file.sheet or "").lower() for part in parts)]
    return shared, name if shared else parts[0].file.folder, labels


def _name_things(labels: Sequence[str], everything: Sequence[Part]) -> bool:
    """Whether labels may name kinds of things, as orders and refunds do, or one that a column refers to."""
    words = [re.sub(r"[\W\d_]+$", "", label) for label in labels]
    plurals = {word.lower() for word in words if name_stem(word) != re.sub(r"[\W_]", "", word.lower())}
    ids = {name_stem(word) + ending for word in words if word for ending in ("id", "key", "code")}
    is_referred = any(name_stem(column) in ids for part in everything for column in part.types)
    return is_referred or (len(plurals) > 1 and len(plurals) == len(set(words)))


def find_main_sheets(parts: Sequence[Part]) -> Iterator[Part]:
    """The sheets beside which their workbook has only remarks or small lists, in two columns of other names."""
    for sheets in _group((part for part in parts if part.file.sheet is not None), lambda part: part.file.path):
        main, *others = sorted(sheets, key=lambda part: (-len(part.types), _has_only_texts(part)))
        is_larger = len(main.types) > 2 or all(map(_has_only_texts, others))
        if is_larger and all(len(one.types) <= 2 and one.columns.keys().isdisjoint(main.columns) for one in others):
            yield main


def _has_only_texts(part: Part) -> bool:
    return set(part.types.values()) == {"VARCHAR"}
