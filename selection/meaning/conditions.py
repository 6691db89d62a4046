"""Checks the conditions of a query: the direction of a comparison, a negation, and how a value was read."""

import re
from collections.abc import Iterator
from itertools import pairwise

from selection.lookup.literals import Literal
from selection.meaning.conflict import Comparison, Conflict, object_to_part
from selection.meaning.cues import Cue
from selection.meaning.outline import Edits, Outline
from selection.meaning.spans import is_span_of_query
from selection.wording import Mention, text_key

NEAR = 3
"""Most words between a comparison and its value."""
OPPOSITES = {">": "<", "<": ">", ">=": "<=", "<=": ">="}
_DENIED = {"=": "!=", "==": "!=", ">": "<=", "<": ">=", ">=": "<", "<=": ">", "like": "NOT LIKE", "ilike": "NOT ILIKE"}
_OF_TIME = frozenset("since until before after prior earlier later".split())
UNEQUAL = ("!=", "<>")
_FALSE = frozenset({"0", "false", "'n'", "'no'", "'f'", "'0'", "'false'"})
_MAY_DENY = re.compile(r"(?:un|in|dis)\w{4,}|\w+less|other|another|different|same|but|else|only|lack\w*|miss\w*")
_SCALED = re.compile(r"-?([0-9.]+)(?:[A-Za-z]+| [A-Za-z]+)")


def check_comparisons(pair: Comparison) -> Iterator[Conflict]:
    """The words "less than 500" need < 500."""
    query = pair.query
    signs = [at for at, word in enumerate(query.words) if word in OPPOSITES]
    cues = pair.list_cues("comparison", "bound")
    for cue in cues:
        places = range(cue.start, cue.end)
        if (value := find_compared_value(pair, cue)) is None:
            # As in "longer than the Nile".
            is_plain = pair.word(cue.end - 1) == "than" and len(cues) == 1 and not _is_about_age(pair, cue)
            if is_plain and len(signs) == 1 and query.words[signs[0]][0] != cue.sense[0]:
                yield pair.object_to("comparison", places, "does not test for {}", {signs[0]: cue.sense})
            continue
        if pair.word(value.end + 1) == "ago":
            yield from _check_time_ago(pair, cue, value)
            continue
        if is_span_of_query(value, pair.wording, query.literals):  # "over the last 30 days" compares nothing with 30
            continue
        literals = [literal for literal, named in pair.named.items() if named == value.places]
        operators = {at: literal for literal in literals if (at := find_operator(query, literal)) is not None}
        if not operators or is_denied(pair, cue) or (_is_about_age(pair, cue) and len(value.value) >= 4):
            continue
        if all(query.words[at][0] != cue.sense[0] for at in operators):
            yield pair.object_to(
                "comparison", places, "does not test for {}", set_operators(query, operators, cue.sense)
            )
        elif all(query.words[at] != cue.sense and _is_whole(query, at, value) for at in operators):
            yield pair.object_to("border", places, "treats the value itself otherwise than {} does")


def _check_time_ago(pair: Comparison, cue: Cue, value: Mention) -> Iterator[Conflict]:
    """Both "before 3 days ago" and "more than 3 days ago" need a time below the one that the query works out."""
    query = pair.query
    is_of_time = not _OF_TIME.isdisjoint(pair.words[cue.start : cue.end])
    sign = cue.sense if is_of_time else OPPOSITES[cue.sense]
    span = re.compile(rf"-{re.escape(value.value)} {re.escape(pair.word(value.end))}s?")
    edits = {}
    for literal in query.literals:
        if span.fullmatch(literal.text):
            opening = next((at for at in range(literal.at, 0, -1) if query.depths[at] < query.depths[literal.at]), 0)
            operator = opening - 2  # before the function's name
            if query.word(operator) in OPPOSITES and query.word(operator)[0] != sign[0]:
                edits[operator] = sign
    if edits and not is_denied(pair, cue):
        yield pair.object_to("comparison", range(cue.start, cue.end), "does not test for {}", edits)


def check_negations(pair: Comparison) -> Iterator[Conflict]:
    """The word "not" needs a negation in the query, and != on a value of the question needs such a word."""
    query, cues = pair.query, pair.list_cues("negation")
    if cues and not _has_negation(query):
        cue = cues[0]
        is_choice = pair.word(cue.start - 1) == "or"  # "whether or not"
        if not is_choice and pair.stems[cue.start] not in query.name_stems:
            yield pair.object_to("negation", range(cue.start, cue.end), "does not follow the {}", _deny(pair, cue))
    if cues or "!" in pair.wording.text or any(map(_MAY_DENY.fullmatch, pair.wording.words)):
        return
    if any(query.word(literal.at - 1) in UNEQUAL for literal in pair.named):
        yield object_to_part("negation", "not", "leaves a value out")
    elif ("not", "in") in pairwise(query.words):
        yield object_to_part("negation", "not", "leaves rows out")


def check_values(pair: Comparison) -> Iterator[Conflict]:
    """2k is not 2, -5 is not 5, and a misspelt name is the stored one."""
    query = pair.query
    for value in pair.values:
        edits: dict[int, str] = {}
        for literal in query.literals:
            if (text := _read_again(query, literal, value)) is not None:
                edits[literal.at] = text
        is_served = value.kind == "number" and any(literal.text == value.value for literal in query.literals)
        if edits and not is_served:
            yield Conflict(kind="value", sentence=f"the query misreads {value.written!r}", edits=edits)


def find_compared_value(pair: Comparison, cue: Cue) -> Mention | None:
    """The number or date that a comparison is about."""
    quantities = [value for value in pair.values if value.kind != "text"]
    if cue.kind == "bound":
        near = [value for value in quantities if 0 <= cue.start - value.end < NEAR]
        return max(near, key=lambda value: value.start, default=None)
    near = [value for value in quantities if 0 <= value.start - cue.end < NEAR]
    return min(near, key=lambda value: value.start, default=None)


def _is_about_age(pair: Comparison, cue: Cue) -> bool:
    """Who is older has a lower year of birth."""
    return not {"older", "younger"}.isdisjoint(pair.words[cue.start : cue.end])


def is_denied(pair: Comparison, cue: Cue) -> bool:
    """After a negation, a comparison may be turned or not."""
    return any(0 <= cue.start - negation.end <= 2 * NEAR for negation in pair.list_cues("negation"))


def find_operator(query: Outline, literal: Literal) -> int | None:
    at = literal.at - 1
    while query.word(at) in ("-", "("):
        at -= 1
    return at if query.word(at) in _DENIED else None


def _is_whole(query: Outline, operator: int, value: Mention) -> bool:
    """Whether the literal is just the value. "After 2021" may rightly be >= '2021-12-31 23:59'."""
    return query.word(operator + 1).strip("'\"") == value.value


def set_operators(query: Outline, operators: dict[int, Literal], sign: str) -> Edits:
    edits = {}
    for at, literal in operators.items():
        edits[at] = sign
        if literal.is_pattern:  # '2021%' stands for a whole period
            start = literal.text.rstrip("%-")
            edits[literal.at] = query.names.dialect.quote_text(f"{start}z" if sign in (">", "<=") else start)
    return edits


def _has_negation(query: Outline) -> bool:
    for at, word in enumerate(query.words):
        following = query.word(at + 1)
        if (
            word in (*UNEQUAL, "except")
            or (word == "not" and following != "null")
            or (word, following) == ("is", "null")
        ):
            return True
        if word in ("=", "is") and following in _FALSE:
            return True
    return False


def _deny(pair: Comparison, cue: Cue) -> Edits:
    """Denies the condition on the first value after the cue. After a verb, it denies that there is any such row."""
    query = pair.query
    later = {literal: places for literal, places in pair.named.items() if places.start >= cue.end}
    if not later:
        return {}
    first = min(later.values(), key=lambda places: places.start)
    literals = [literal for literal, places in later.items() if places == first]
    if cue.sense == "verb" or pair.word(cue.end).endswith("ed"):
        for condition in query.conditions:
            sets = [at for at in condition if query.words[at] == "in" and query.word(at + 2) == "select"]
            if sets and literals[0].at in condition and not query.depths[condition.start]:
                return {sets[0]: "NOT IN"}
    if cue.sense == "verb" and query.read_column(query.output) and query.words.count("select") == 1:
        where = query.find_outer("where")
        if where is not None and len(query.conditions) == 1 and query.conditions[0].stop == len(query.words):
            others = f"{query.write(query.output)} NOT IN ({query.write(range(len(query.words)))})"
            removed = [*range(query.output.start), *query.conditions[0]]
            return dict.fromkeys(removed, "") | {0: "SELECT DISTINCT", where: f"WHERE {others}"}
    operators = [at for literal in literals if (at := find_operator(query, literal)) is not None]
    edits = {at: _DENIED[query.words[at]] for at in operators}
    for at in operators:
        if query.word(at) == "=" and (single := _find_single_row(query, at)) is not None:
            edits[single] = "IN"  # the subquery now finds many rows
    return edits


def _find_single_row(query: Outline, inside: int) -> int | None:
    """The = before the subquery around a place, unless that gives an aggregate."""
    opening = next((at for at in range(inside, 0, -1) if query.depths[at] < query.depths[inside]), 0)
    is_subquery = (query.word(opening - 1), query.word(opening + 1)) == ("=", "select")
    return opening - 1 if is_subquery and opening + 2 not in query.calls else None


def _read_again(query: Outline, literal: Literal, value: Mention) -> str | None:
    """What a literal should be, if it has a value as that was typed and not as it is meant."""
    if value.kind == "text":
        typed = text_key(value.written)
        if typed == value.value or text_key(literal.text) != typed or literal.column not in value.stored:
            return None
        core = literal.text.strip("%")
        return query.names.dialect.quote_text(literal.text.replace(core, value.stored[literal.column]))
    if value.kind != "number" or literal.is_text or query.word(literal.at - 1) not in _DENIED:
        return None
    scaled = _SCALED.fullmatch(value.written)
    is_misread = f"-{literal.text}" == value.value or (scaled is not None and scaled[1] == literal.text)
    return value.value if is_misread else None
