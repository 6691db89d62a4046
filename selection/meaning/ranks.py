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
_MAY_AVERAGE = frozenset("average avg mean per typical usual".split())
_ASKS_FOR_ROWS = frozenset("which who list name".split())
_LEAVING_OUT = frozenset("< > != <> not except".split())
_DISTINCT = frozenset("different distinct unique".split())
_DOING = {"count": "counts rows", "avg": "takes an average"}


def check_extremes(pair: Comparison) -> Iterator[Conflict]:
    """A word like "lowest" needs min or an ascending order, and a query that keeps one end needs such a word."""
    query, cues = pair.query, pair.list_cues("extreme")
    unasked = list_unasked(pair)
    binding = [cue for cue in cues if not _is_part_of_name(pair, cue) and not _is_period(pair, cue)]
    orders = [*query.extremes, *query.tie_breakers]
    unserved = [cue for cue in binding if not any(_agrees(pair, cue, extreme) for extreme in orders)]
    for cue in unserved:
        opposites = [extreme for extreme in unasked if _fits_column(pair, cue, extreme.column)]
        edits = {at: text for extreme in opposites for at, text in query.turn(extreme).items()}
        # A known question excuses only its own way to fail an extreme: "the last prize" may be written as a fixed year.
        kind = "fixed time" if cue.sense in ("late", "early") and list_fixed_times(pair) else "extreme"
        yield pair.object_to(
            "opposite" if opposites else kind, range(cue.start, cue.end), "does not take the {}", edits
        )
    if unserved or any(map(_MAY_RANK.fullmatch, pair.wording.words)):
        return
    for extreme in unasked:
        if extreme.keeps_few:
            end = "highest" if extreme.is_high else "lowest"
            yield object_to_part("extreme", end, f"keeps only the {end}")


def list_unasked(pair: Comparison) -> list[Extreme]:
    """The query's extremes that no word of the question asks for."""
    cues = pair.list_cues("extreme")
    return [extreme for extreme in pair.query.extremes if not any(_agrees(pair, cue, extreme) for cue in cues)]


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
            yield pair.object_to("rows", places, "does not keep the {}")

    for place, word in enumerate(pair.words):
        if word not in ORDINALS or place in pair.in_texts or not query.extremes:
            continue
        skips = "offset" in query.words or any(query.word(literal.at - 3) == "limit" for literal in query.literals)
        # As in "the highest below the highest". Without the inequality, that is the highest again.
        nests = len(query.extremes) > max(1, len(ends)) and not _LEAVING_OUT.isdisjoint(query.words)
        if not skips and not nests and str(ORDINALS[word]) not in numbers:
            yield pair.object_to("rows", range(place, place + 1), "does not take the {}")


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
            edits = show_aggregate(query, cue.sense) if is_free else {}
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


def wants_high(pair: Comparison, cue: Cue, column: str) -> bool:
    if cue.sense in ("old", "young"):  # the oldest has the highest age, and the lowest date
        return (cue.sense == "old") != pair.names.is_time(column)
    return cue.sense in ("high", "late")


def _fits_column(pair: Comparison, cue: Cue, column: str) -> bool:
    """The lowest value is not the earliest, but the highest year is the latest."""
    if cue.sense not in ("high", "low") or not pair.names.is_time(column) or pair.names.is_number(column):
        return True
    return not pair.said.isdisjoint(pair.names.stem_column(column))


def _agrees(pair: Comparison, cue: Cue, extreme: Extreme) -> bool:
    return _fits_column(pair, cue, extreme.column) and wants_high(pair, cue, extreme.column) == extreme.is_high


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


def list_fixed_times(pair: Comparison) -> list[Literal]:
    """The times that the query tests for, though the question does not name them."""
    query = pair.query
    equal = [literal for literal in query.literals if query.word(literal.at - 1) == "="]
    return [literal for literal in equal if pair.names.is_time(literal.column) and literal not in pair.named]


def show_aggregate(query: Outline, function: str) -> Edits:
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
