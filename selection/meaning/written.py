"""Checks what stands right beside a value in the question: a sign, "exactly", "between", "or", or a mark within it."""

import re
from collections.abc import Iterator
from itertools import pairwise

from selection.lookup.literals import Literal
from selection.meaning.conflict import Comparison, Conflict
from selection.wording import Mention

_INEQUALITIES = (">", "<", ">=", "<=")
_SIGN = re.compile(r"(?<![<>!=-])(<=|>=|<|>|=|≤|≥)[\s$€£]*$")
_SPELT = {"≤": "<=", "≥": ">="}
_EXACT = ("exactly", "precisely")
_MAY_BE_THOUSANDS = re.compile(r"-?[1-9][0-9]{0,2}\.[0-9]{2}0")
"""Hardly anybody ends a fraction with a zero in the third place."""


def check_exact_values(pair: Comparison) -> Iterator[Conflict]:
    """Both "fee < 500" and "a fee of exactly 500" say which operator is meant."""
    query = pair.query
    for value in pair.values:
        literals = _list_literals(pair, value)
        if value.kind != "number" or len(literals) != 1:
            continue
        at = literals[0].at - 1
        operator = _read_operator(pair, value, literals[0])
        if operator and query.word(at) in ("=", *_INEQUALITIES) and query.word(at) != operator:
            yield pair.object_to("sign", value.places, f"does not test for {operator} {{}}")


def check_ranges(pair: Comparison) -> Iterator[Conflict]:
    """The words "between 5 and 9" need both ends."""
    query = pair.query
    numbers = sorted((value for value in pair.values if value.kind == "number"), key=lambda value: value.start)
    for low, high in pairwise(numbers):
        if (pair.word(low.start - 1), pair.words[low.end : high.start]) != ("between", ["and"]):
            continue
        literals = _list_literals(pair, low) + _list_literals(pair, high)
        tested = [literal for literal in query.literals if literal.column in {own.column for own in literals}]
        if len(tested) == 1 and not tested[0].is_text and query.word(tested[0].at - 1) in ("=", *_INEQUALITIES):
            places = range(low.start - 1, high.end)
            yield pair.object_to("range", places, "tests only one end of {}")


def check_alternatives(pair: Comparison) -> Iterator[Conflict]:
    """The words "in Malta or Norway" need both texts, if one column holds them. So does "of Malta and Norway"."""
    query = pair.query
    texts = sorted((value for value in pair.values if value.kind == "text"), key=lambda value: value.start)
    for first, second in pairwise(texts):
        literals = _list_literals(pair, first) + _list_literals(pair, second)
        joint = pair.words[first.end : second.start]
        is_list = joint == ["or"] or (joint == ["and"] and pair.word(first.start - 1) == "of")
        if not is_list or len(literals) != 1:
            continue
        [literal] = literals
        stored = tuple(value.stored.get(literal.column, "") for value in (first, second))
        if all(stored) and query.word(literal.at - 1) == "=" and query.conditions and not pair.list_cues("negation"):
            yield pair.object_to("alternative", range(first.start, second.end), "takes only one of {}")


def check_marks(pair: Comparison) -> Iterator[Conflict]:
    """2.500 is 2500 in many countries."""
    for value in pair.values:
        if _MAY_BE_THOUSANDS.fullmatch(value.written) and _list_literals(pair, value):
            yield Conflict(kind="mark", sentence=f"the query reads {value.written!r} as {float(value.value):g}")


def check_dates(pair: Comparison) -> Iterator[Conflict]:
    """30 February is a slip, and nobody knows for which day."""
    for value in pair.values:
        if value.is_impossible:
            yield Conflict(kind="date", sentence=f"there is no day {value.written!r}")


def _list_literals(pair: Comparison, value: Mention) -> list[Literal]:
    return [literal for literal, places in pair.named.items() if places == value.places]


def _read_operator(pair: Comparison, value: Mention, literal: Literal) -> str | None:
    """None if the words before the value leave it open."""
    if pair.list_cues("negation"):
        return None
    if sign := _SIGN.search(pair.wording.between(None, value)):
        return _SPELT.get(sign[1], sign[1])
    if pair.word(value.start - 1) in _EXACT:
        return "="
    # As in "a fee of 500", if nothing else in the question or its evidence could widen that.
    name = pair.names.stem_column(literal.column) if literal.column else ()
    follows_name = bool(name) and pair.word(value.start - 1) == "of" and pair.stems[value.start - 2] == name[-1]
    ends_question = value.end == len(pair.wording.words) and not pair.wording.between(value, None).strip(" ?.\n")
    is_plain = not pair.list_cues("comparison", "bound", "extreme")
    return "=" if follows_name and ends_question and is_plain else None
