"""Numbers of a question that measure time, which a query may write in another unit: 2 weeks are '-14 days'."""

import re
from collections.abc import Sequence

from selection.lookup.literals import Literal
from selection.wording import Mention, Wording

_HOURS = {"hour": 1, "day": 24, "week": 7 * 24, "fortnight": 14 * 24}
_MONTHS = {"month": 1, "quarter": 3, "year": 12, "decade": 120}
_SPAN = re.compile(r"[-+]?([0-9]{1,9}) +([a-z]+?)s?")
"""As in SQLite's modifiers, and in the intervals of other engines."""


def is_span_of_query(value: Mention, wording: Wording, literals: Sequence[Literal]) -> bool:
    """Whether the number and the word after it are a span of time that the query has too, in whichever unit."""
    asked = _measure(value.value, _read_unit(value, wording))
    spans = (_SPAN.fullmatch(literal.text.lower()) for literal in literals)
    return asked is not None and any(span and _measure(*span.groups()) == asked for span in spans)


def is_in_other_unit(value: Mention, wording: Wording, literals: Sequence[Literal]) -> bool:
    """Whether the query has the number as another span, as a count of days, or as an hour of the afternoon."""
    if is_span_of_query(value, wording, literals):
        return True
    if not value.value.isdecimal():
        return False
    count = int(value.value)
    same = {"week": 7 * count, "year": 365 * count, "month": 30 * count, "pm": count + 12}
    unit = _read_unit(value, wording)
    return unit in same and any(literal.text == str(same[unit]) for literal in literals)


def _read_unit(value: Mention, wording: Wording) -> str:
    return wording.words[value.end] if value.end < len(wording.words) else ""


def _measure(count: str, unit: str) -> tuple[int, int] | None:
    """Months and hours, of which one is 0."""
    if not count.isdecimal() or (unit not in _HOURS and unit not in _MONTHS):
        return None
    return int(count) * _MONTHS.get(unit, 0), int(count) * _HOURS.get(unit, 0)
