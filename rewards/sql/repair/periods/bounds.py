"""Reads from an English question where the periods that it asks about begin and end.

"In 2024" begins and ends with that year, "after 2024" begins where the year ends, and "before 2024" ends where it
begins. Words that are not understood give no bound, and so support no change of a query.
"""

import re
from dataclasses import dataclass, field
from datetime import date

from rewards.sql.repair.periods.asked import START, WITHIN, Edges, read_cue, strip_fillers
from rewards.sql.repair.periods.days import Day
from rewards.sql.repair.periods.mentions import Mention, find_mentions

_RANGE = re.compile("|and|or|to|up to|through|until|till|[-–]|(?:and|or) in")
_EXCLUSIVE = re.compile(r"\W*(?:exclusive|excluded|not included)\b")
_BEGINS = re.compile(r" (?:had |has )?(?:beg[aiu]ns?|start(?:s|ed))\b")


@dataclass(kw_only=True, slots=True)
class Bounds:
    """Each bound is the start of a month, as `count_months` gives it."""

    opening: set[int] = field(default_factory=set)
    closing: set[int] = field(default_factory=set)
    inner: set[int] = field(default_factory=set)
    """Ends of periods that a range or a list continues, such as that of 2023 in "2023 and 2024"."""


def count_months(year: int, month: int = 1) -> int:
    return 12 * year + month - 1


def read_bounds(question: str, *, year: int, today: date) -> Bounds:
    """`year` is that of a month or a quarter, if the question names none.

    >>> read_bounds("Orders after May", year=2024, today=date(2026, 1, 1)).opening == {count_months(2024, 6)}
    True
    """
    text = " ".join(question.lower().split())
    bounds = Bounds()
    read_to = 0
    last_end = None
    for mention in find_mentions(text):
        before = strip_fillers(text[read_to : mention.match.start()])
        read_to = mention.match.end()
        months = _read_months(mention, year, today)
        if not months:
            last_end = None
            continue
        continues = last_end is not None and _RANGE.fullmatch(before) is not None
        if continues and last_end is not None and last_end <= months.start:
            bounds.closing.discard(last_end)
            bounds.inner.add(last_end)
        opens, closes = _read_edges(
            before, text[read_to:], stands_alone=continues or "step" in mention.match.groupdict()
        )
        edges = months.start, months.stop
        if opens is not None and not (continues and opens == START and last_end == months.start):
            bounds.opening.add(edges[opens])
        if closes is not None:
            bounds.closing.add(edges[closes])
        last_end = months.stop
    return bounds


def _read_edges(before: str, after: str, *, stands_alone: bool) -> Edges:
    """`stands_alone`: the period needs no word before it, like "this year"."""
    if _BEGINS.match(after):
        return START, START
    if _EXCLUSIVE.match(after):
        return None, START
    return read_cue(before) or (WITHIN if stands_alone or not before else (None, None))


def _read_months(mention: Mention, usual_year: int, today: date) -> range:
    """Returns the months of a stretch; none unless it consists of whole ones."""
    try:
        stretch = mention.read(Day(origin=date(usual_year, 1, 1)))
        start, stop = stretch.start.resolve(today), stretch.stop.resolve(today)
    except ValueError:
        return range(0)
    if start.day != 1 or stop.day != 1:
        return range(0)
    return range(count_months(start.year, start.month), count_months(stop.year, stop.month))
