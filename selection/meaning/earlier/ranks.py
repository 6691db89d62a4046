"""Amends which rows a query keeps: an end of an order, and how many rows there."""

import re

from selection.meaning.conflict import Comparison, Conflict
from selection.meaning.cues import ORDINALS, Cue
from selection.meaning.outline import Edits, Extreme, Outline
from selection.meaning.ranks import list_fixed_times, list_unasked, show_aggregate, wants_high

_BOOKKEEPING = re.compile("update|modif")
"""In the name of a time that tells only when a row was written."""
_EVENT = re.compile(r"\w\w[^e]ed$")
"""A text with a name such as hired may be a time."""


def serve_extreme(pair: Comparison, conflict: Conflict) -> Edits:
    """Takes the end of an order that the question asks for, or all rows if it asks for none."""
    query, unasked = pair.query, list_unasked(pair)
    if conflict.part:
        is_high = conflict.part == "highest"
        removals = (_keep_all(query, own) for own in unasked if own.keeps_few and own.is_high == is_high)
        return next(filter(None, removals), {})
    cue = next(cue for cue in pair.cues if cue.start == conflict.places.start)
    if cue.sense not in ("high", "low"):
        return _add_order(pair, cue) if cue.sense in ("late", "early") else {}
    function = "max" if cue.sense == "high" else "min"
    if len(query.extremes) == len(unasked) == 1:  # it takes the first in time
        return {**_keep_all(query, unasked[0]), **show_aggregate(query, function)}
    is_asked = any(query.calls.get(query.output.start) == other.sense for other in pair.list_cues("aggregate"))
    if query.extremes or is_asked:
        return {}
    return show_aggregate(query, function) or _add_order(pair, cue)


def limit_rows(pair: Comparison, conflict: Conflict) -> Edits:
    """Keeps the rows of "the 3 largest", or the one of "the second largest"."""
    if conflict.operands:
        return _limit(pair.query, conflict.operands[0])
    place = conflict.places.start
    if pair.word(place + 1) == "to":  # "second to last"
        return {}
    return _limit(pair.query, f"1 OFFSET {ORDINALS[pair.word(place)] - 1}")


def _add_order(pair: Comparison, cue: Cue) -> Edits:
    """Keeps the row at the cue's end of an order, for a plain query on one table."""
    query = pair.query
    if len(query.tables) != 1 or query.calls or not {"group", "order", "or"}.isdisjoint(query.words):
        return {}
    if (key := _find_key(pair, cue)) is None or len(pair.list_cues("extreme")) > 1:
        return {}
    column, is_high = pair.names.write(key), wants_high(pair, cue, key)
    if fixed := [literal for literal in list_fixed_times(pair) if literal.column == key]:
        table = pair.names.dialect.quoted(pair.names.declared[key][0])
        return {fixed[0].at: f"(SELECT {'MAX' if is_high else 'MIN'}({column}) FROM {table})"}
    end = query.find_end(0, frozenset({"limit"}))
    # Most engines put NULL at one end of an order.
    keyword = "WHERE" if query.find_outer("where") is None else "AND"
    ending = f"{keyword} {column} IS NOT NULL ORDER BY {column} {'DESC' if is_high else 'ASC'} LIMIT 1"
    return dict.fromkeys(range(end, len(query.words)), "") | {end - 1: f"{query.tokens[end - 1].text} {ending}"}


def _find_key(pair: Comparison, cue: Cue) -> str | None:
    """The amount that follows "lowest", or for "last" the table's only time, or the only one that is named."""
    names = pair.names
    [table] = pair.query.tables.values()
    columns = [f"{table}.{name}" for name in names.of_table[table]]
    if cue.sense in ("high", "low"):
        following = set(pair.stems[cue.end : cue.end + 2])
        amounts = [column for column in columns if names.is_number(column) and column not in names.keys]
        keys = [column for column in amounts if following >= {*names.stem_column(column)}]
    else:
        times = [column for column in columns if names.is_time(column) and not _BOOKKEEPING.search(column)]
        events = [column for column in columns if _EVENT.search(column) and not names.is_number(column)]
        keys = [column for column in {*times, *events} if pair.said.issuperset(names.stem_column(column))]
        if not keys and pair.word(0) == "when":
            keys = [column for column in {*times, *events} if column == pair.query.read_column(pair.query.output)]
        keys = keys or times
    return keys[0] if len(keys) == 1 else None


def _keep_all(query: Outline, extreme: Extreme) -> Edits:
    """Removes the outer ORDER BY with its LIMIT."""
    order = query.find_outer("order")
    if order is None or extreme.at < order:
        return {}
    return dict.fromkeys(range(order, len(query.words)), "")


def _limit(query: Outline, rows: str) -> Edits:
    """Keeps so many rows at the query's end of its order. `rows` is what follows LIMIT."""
    last = len(query.words) - 1
    limit = query.find_outer("limit")
    if limit is not None:
        return {last: rows} if limit == last - 1 else {}
    if query.find_outer("order") is not None:
        return {last: f"{query.tokens[last].text} LIMIT {rows}"}
    if len(query.extremes) != 1 or not query.extremes[0].column:
        return {}
    [extreme] = query.extremes
    edits: dict[int, str] = {}
    if extreme.at == query.only_call:
        key = query.write(range(extreme.at + 2, query.find_end(extreme.at + 2)))
        edits = dict.fromkeys(query.output, "") | {extreme.at: key}
    for condition in query.conditions:
        if extreme.at in condition and not query.depths[condition.start] and query.word(extreme.at - 3) == "=":
            key = query.write(range(condition.start, extreme.at - 3))
            edits = dict(query.drop(condition))
    if not edits:
        return {}
    ending = f"ORDER BY {key} {'DESC' if extreme.is_high else 'ASC'} LIMIT {rows}"
    return edits | {last: f"{edits.get(last, query.tokens[last].text)} {ending}".strip()}
