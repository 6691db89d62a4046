"""Amends the conditions of a query: their operators, their values, and whether they are there at all."""

from collections.abc import Iterator

from selection.lookup.literals import Literal
from selection.meaning.conditions import NEAR, UNEQUAL, find_compared_value, find_operator, is_denied, set_operators
from selection.meaning.conflict import Comparison, Conflict
from selection.meaning.cues import Cue
from selection.meaning.outline import Edits
from selection.meaning.spans import is_span_of_query
from selection.wording import Mention


def check_dropped_comparisons(pair: Comparison) -> Iterator[Conflict]:
    """The words "a weight under 5" need a condition with 5."""
    for cue in pair.list_cues("comparison", "bound"):
        value = find_compared_value(pair, cue)
        if value is None or value.places in pair.named.values() or pair.word(value.end + 1) == "ago":
            continue
        if is_span_of_query(value, pair.wording, pair.query.literals):
            continue
        if edits := _add_comparison(pair, cue, value):
            yield pair.object_to("comparison", range(cue.start, cue.end), "does not test for {}", edits)


def set_sign(pair: Comparison, conflict: Conflict) -> Edits:
    """Writes the operator of "< 5" or "exactly 5"."""
    [operator] = conflict.operands
    return {_list_named(pair, conflict.places)[0].at - 1: operator}


def move_border(pair: Comparison, conflict: Conflict) -> Edits:
    """Makes >= of > for "at least 5", and the other way round for "more than 5"."""
    cue = next(cue for cue in pair.cues if cue.start == conflict.places.start)
    value = find_compared_value(pair, cue)
    assert value is not None
    literals = _list_named(pair, value.places)
    operators = {at: literal for literal in literals if (at := find_operator(pair.query, literal)) is not None}
    return set_operators(pair.query, operators, cue.sense)


def add_other_end(pair: Comparison, conflict: Conflict) -> Edits:
    """Writes BETWEEN in place of a test for one end."""
    low, high = conflict.operands
    tested = next(literal for literal in _list_named(pair, conflict.places) if not literal.is_text)
    return {tested.at - 1: "BETWEEN", tested.at: f"{low} AND {high}"}


def add_alternative(pair: Comparison, conflict: Conflict) -> Edits:
    """Writes IN with both texts in place of a test for one."""
    tested = _list_named(pair, conflict.places)[0]
    both = ", ".join(map(pair.names.dialect.quote_text, conflict.operands))
    return {tested.at - 1: "IN", tested.at: f"({both})"}


def remove_negation(pair: Comparison, conflict: Conflict) -> Edits:
    """For a != or a NOT IN that the question does not ask for."""
    if not conflict.part:
        return {}
    query = pair.query
    if unequal := [literal.at - 1 for literal in pair.named if query.word(literal.at - 1) in UNEQUAL]:
        return dict.fromkeys(unequal, "=")
    denials = [at for at, word in enumerate(query.words) if (word, query.word(at + 1)) == ("not", "in")]
    return dict.fromkeys(denials, "")


def remove_condition(pair: Comparison, conflict: Conflict) -> Edits:
    """For one that the question does not ask for."""
    query = pair.query
    unasked = [condition for condition in query.conditions if query.write(condition) in conflict.operands]
    return query.drop(unasked[0]) if unasked else {}


def narrow_pattern(pair: Comparison, conflict: Conflict) -> Edits:
    """Writes the stored text in place of '%Ann%', if one of those that fit is just that name."""
    pattern, *fitting = conflict.operands
    exact = [text for text in fitting if text.casefold() == pattern.strip("%").casefold()]
    if not exact:
        return {}
    at = next(literal.at for literal in pair.named if literal.text == pattern)
    return {at: pair.names.dialect.quote_text(exact[0])}


def _list_named(pair: Comparison, places: range) -> list[Literal]:
    """The literals that the question names within these words."""
    return [literal for literal, own in pair.named.items() if own.start in places and own.stop <= places.stop]


def _add_comparison(pair: Comparison, cue: Cue, value: Mention) -> Edits:
    """For "a weight under 5", if the query is on one table with such a column, and has no number in its place."""
    query, names = pair.query, pair.names
    has_number = any(not literal.is_text and literal.column for literal in query.literals)
    if value.kind != "number" or has_number or len(query.tables) != 1 or is_denied(pair, cue):
        return {}
    [table] = query.tables.values()
    before = set(pair.stems[max(0, min(cue.start, value.start) - NEAR - 1) : cue.start])
    numbers = [column for column in (f"{table}.{name}" for name in names.of_table[table]) if names.is_number(column)]
    named = [column for column in numbers if column not in names.keys and before >= {*names.stem_column(column)}]
    if len(named) != 1 or query.calls.keys() - {query.only_call} or "or" in query.words:
        return {}
    last = query.find_end(0, frozenset({"group", "order", "limit"})) - 1
    keyword = "WHERE" if query.find_outer("where") is None else "AND"
    return {last: f"{query.tokens[last].text} {keyword} {names.write(named[0])} {cue.sense} {value.value}"}
