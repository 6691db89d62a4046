"""Checks what a query makes of its rows: which end of an order it takes, how many rows, and which aggregate."""

import re
from collections.abc import Iterator

from selection.lookup.literals import Literal
from selection.meaning.conflict import Comparison, Conflict, object_to_part
from selection.meaning.cues import ORDINALS, Cue
from selection.meaning.outline import Edits, Extreme, Outline, stem_name
from selection.wording import MONTHS

_PERIODS = frozenset("year month week day quarter half hour night weekend".split())
_MAY_RANK = re.compile(
    r"\w{2,}est|top|best|worst|recent\w*|current\w*|second|third|next|previous|any|one|ago|since|max\w*|min\w*"
    r"|more|less|fewer|(?:high|low|great|larg|small|bigg|long|short|old|young|cheap|earli|lat)er|popular|common\w*"
)
"""Words that may ask for either end of an order, or that need one on the way."""
_BOOKKEEPING = re.compile("update|modif")
"""In the name of a time that tells only when a row was written."""
_EVENT = re.compile(r"\w\w[^e]ed$")
"""A text with a name such as hired may be a time."""
_MAY_AVERAGE = frozenset("average avg mean per typical usual".split())
_ASKS_FOR_ROWS = frozenset("which who list name".split())
_LEAVING_OUT = frozenset("< > != <> not except".split())
_DISTINCT = frozenset("different distinct unique".split())
_DOING = {"count": "counts rows", "avg": "takes an average"}


def check_extremes(pair: Comparison) -> Iterator[Conflict]:
    """A word like "lowest" needs min or an ascending order, and a query that keeps one end needs such a word."""
    query, cues = pair.query, pair.list_cues("extreme")
    unasked = [extreme for extreme in query.extremes if not any(_agrees(pair, cue, extreme) for cue in cues)]
    binding = [cue for cue in cues if not _is_part_of_name(pair, cue) and not _is_period(pair, cue)]
    orders = [*query.extremes, *query.tie_breakers]
    unserved = [cue for cue in binding if not any(_agrees(pair, cue, extreme) for extreme in orders)]
    for cue in unserved:
        edits = _serve_extreme(pair, cue, unasked)
        yield pair.object_to(
            _name_failure(pair, cue, unasked), range(cue.start, cue.end), "does not take the {}", edits
        )
    if unserved or any(map(_MAY_RANK.fullmatch, pair.wording.words)):
        return
    for extreme in unasked:
        if extreme.keeps_few:
            end = "highest" if extreme.is_high else "lowest"
            yield object_to_part("extreme", end, f"keeps only the {end}")


def check_count_of_rows(pair: Comparison) -> Iterator[Conflict]:
    """Both "top 5" and "the 5 largest" need a 5, and "the second largest" must skip a row."""
    query = pair.query
    ends = [cue for cue in pair.list_cues("extreme") if not _is_period(pair, cue)]
    before = {cue.end for cue in ends} | {place + 1 for place, word in enumerate(pair.words) if word == "top"}
    if ends:  # "which three states have the most"
        before.update(place + 1 for place, word in enumerate(pair.words) if word in ("which", "what"))
    after = {cue.start for cue in ends}
    numbers = {literal.text for literal in query.literals}
    for value in pair.values:
        is_count = value.kind == "number" and value.value.isdecimal() and 1 < int(value.value) < 1000
        if is_count and (value.start in before or value.end in after) and value.value not in numbers:
            places = range(value.start - 1, value.end) if value.start in before else range(value.start, value.end + 1)
            yield pair.object_to("rows", places, "does not keep the {}", _limit(query, value.value))

    for place, word in enumerate(pair.words):
        if word not in ORDINALS or place in pair.in_texts or not query.extremes:
            continue
        skips = "offset" in query.words or any(query.word(literal.at - 3) == "limit" for literal in query.literals)
        # As in "the highest below the highest". Without the inequality, that is the highest again.
        nests = len(query.extremes) > max(1, len(ends)) and not _LEAVING_OUT.isdisjoint(query.words)
        if not skips and not nests and str(ORDINALS[word]) not in numbers:
            edits = _limit(query, f"1 OFFSET {ORDINALS[word] - 1}") if pair.word(place + 1) != "to" else {}
            yield pair.object_to("rows", range(place, place + 1), "does not take the {}", edits)


def check_aggregates(pair: Comparison) -> Iterator[Conflict]:
    """The word "average" needs avg, and avg needs such a word. Likewise for sums and counts."""
    query = pair.query
    called, shown = set(query.calls.values()), query.read_column(query.output)
    is_served = {
        "avg": "avg" in called or "/" in query.words,
        "sum": bool(called & {"sum", "count"}) or "+" in query.words,
        "count": not shown or "count" in called or query.names.is_number(shown) or bool(query.extremes),
    }
    cues = [cue for cue in pair.list_cues("aggregate") if not _is_part_of_name(pair, cue)]
    for cue in cues:
        if cue.sense == "count" and pair.word(cue.start) != "number" and (test := _find_test_for_any(query)):
            yield pair.object_to("aggregate", range(cue.start, cue.end), "does not work out {}", test)
        elif not is_served[cue.sense] or (cue.start == 0 and pair.word(0) == "count" and not called):
            is_free = len(cues) == 1 and not pair.list_cues("extreme") and _ASKS_FOR_ROWS.isdisjoint(pair.words)
            edits = _aggregate(query, cue.sense) if is_free else {}
            yield pair.object_to("aggregate", range(cue.start, cue.end), "does not work out {}", edits)

    call = "" if query.only_call is None else query.calls[query.only_call]
    if call == "avg" and not cues and not _MAY_AVERAGE & {*pair.wording.words}:
        yield object_to_part("aggregate", call, _DOING[call])
    if call == "count" and not cues and pair.word(0) in _ASKS_FOR_ROWS:
        yield object_to_part("aggregate", call, _DOING[call])
    if call in ("min", "max") and _asks_for_table(pair):
        yield pair.object_to("aggregate", range(2), "shows only an amount for {}")
    if call == "count" and not {"distinct", "group"} & {*query.words}:
        for place in (pair.plain[word] for word in pair.plain if pair.words[pair.plain[word]] in _DISTINCT):
            yield pair.object_to("aggregate", range(place, place + 1), "does not count only {} ones")


def _asks_for_table(pair: Comparison) -> bool:
    """As "Which pilot has" does."""
    if pair.word(0) != "which" or len(pair.words) < 3 or not pair.wording.is_filler(2):
        return False
    subject, query = (pair.stems[1],), pair.query
    is_column = any(pair.names.stem_column(column) == subject for column in query.columns.values())
    return subject in map(stem_name, query.tables.values()) and not is_column


def _find_test_for_any(query: Outline) -> Edits:
    """Removes the > 0 of an output that only says whether there is a row."""
    ending = query.output[-2:]
    is_test = query.calls.get(query.output.start) == "count" and [query.words[at] for at in ending] == [">", "0"]
    return dict.fromkeys(ending, "") if is_test else {}


def _wants_high(pair: Comparison, cue: Cue, column: str) -> bool:
    if cue.sense in ("old", "young"):  # the oldest has the highest age, and the lowest date
        return (cue.sense == "old") != pair.names.is_time(column)
    return cue.sense in ("high", "late")


def _fits_column(pair: Comparison, cue: Cue, column: str) -> bool:
    """The lowest value is not the earliest, but the highest year is the latest."""
    if cue.sense not in ("high", "low") or not pair.names.is_time(column) or pair.names.is_number(column):
        return True
    return not pair.said.isdisjoint(pair.names.stem_column(column))


def _agrees(pair: Comparison, cue: Cue, extreme: Extreme) -> bool:
    return _fits_column(pair, cue, extreme.column) and _wants_high(pair, cue, extreme.column) == extreme.is_high


def _is_part_of_name(pair: Comparison, cue: Cue) -> bool:
    """As "last" is of last_name, and "total" of a column of the query."""
    word = pair.stems[cue.start]
    if word in pair.query.name_stems or pair.word(cue.end) == "name" or pair.word(cue.end) in ("and", "or"):
        return True
    run = tuple(pair.stems[cue.start : cue.start + 2])
    return any(stem_name(name)[:2] == run for name in pair.names.names)


def _is_period(pair: Comparison, cue: Cue) -> bool:
    """As in "last year", "last March" and "the first 3 months"."""
    if cue.sense == "late" and pair.word(cue.end) in MONTHS:
        return True
    return cue.sense in ("late", "early") and not _PERIODS.isdisjoint(pair.words[cue.end : cue.end + 2])


def _name_failure(pair: Comparison, cue: Cue, unasked: list[Extreme]) -> str:
    """A known question excuses only its own way to fail an extreme: "the last prize" may be written as a fixed year."""
    if any(_fits_column(pair, cue, extreme.column) for extreme in unasked):
        return "opposite"
    return "fixed time" if cue.sense in ("late", "early") and _find_fixed_times(pair) else "extreme"


def _find_fixed_times(pair: Comparison) -> list[Literal]:
    """The times that the query tests for, though the question does not name them."""
    query = pair.query
    equal = [literal for literal in query.literals if query.word(literal.at - 1) == "="]
    return [literal for literal in equal if pair.names.is_time(literal.column) and literal not in pair.named]


def _add_order(pair: Comparison, cue: Cue) -> Edits:
    """Keeps the row at the cue's end of an order, for a plain query on one table."""
    query = pair.query
    if len(query.tables) != 1 or query.calls or not {"group", "order", "or"}.isdisjoint(query.words):
        return {}
    if (key := _find_key(pair, cue)) is None or len(pair.list_cues("extreme")) > 1:
        return {}
    column, is_high = pair.names.write(key), _wants_high(pair, cue, key)
    if fixed := [literal for literal in _find_fixed_times(pair) if literal.column == key]:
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


def _serve_extreme(pair: Comparison, cue: Cue, unasked: list[Extreme]) -> Edits:
    query = pair.query
    if fitting := [extreme for extreme in unasked if _fits_column(pair, cue, extreme.column)]:
        return {at: text for extreme in fitting for at, text in query.turn(extreme).items()}
    if cue.sense not in ("high", "low"):
        return _add_order(pair, cue) if cue.sense in ("late", "early") else {}
    function = "max" if cue.sense == "high" else "min"
    if len(query.extremes) == len(unasked) == 1:  # it takes the first in time
        return {**_keep_all(query, unasked[0]), **_aggregate(query, function)}
    is_asked = any(pair.query.calls.get(query.output.start) == other.sense for other in pair.list_cues("aggregate"))
    if query.extremes or is_asked:
        return {}
    return _aggregate(query, function) or _add_order(pair, cue)


def _aggregate(query: Outline, function: str) -> Edits:
    """Shows this aggregate of the query's only output."""
    output = query.output
    if query.only_call is not None:
        return {} if "count" in (function, query.calls[query.only_call]) else {query.only_call: function.upper()}
    if not (column := query.read_column(output)) or query.find_outer("group") is not None:
        return {}
    if function != "count" and (not query.names.is_number(column) or column in query.names.keys):
        return {}
    start = output.start - 1 if query.word(output.start - 1) == "distinct" and function == "count" else output.start
    places = range(start, output.stop)
    return dict.fromkeys(places, "") | {start: f"{function.upper()}({query.write(places)})"}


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
