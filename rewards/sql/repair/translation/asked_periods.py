"""Reads from an English question where the periods that it asks about begin and end.

"In 2024" begins and ends with that year, "after 2024" begins where the year ends, and "before 2024" ends where it
begins. Words that are not understood give no bound, and so support no change of a query.
"""

import re
from dataclasses import dataclass, field
from datetime import date

_MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split()
_ORDINALS = {"first": 1, "second": 2, "third": 3, "fourth": 4}
_STEPS = {"last": -1, "previous": -1, "this": 0, "current": 0, "next": 1}
_LENGTHS = {"month": 1, "quarter": 3, "half": 6, "year": 12}
_YEAR = "[12][0-9]{3}"
_DAY = "[0-9]{1,2}(?:st|nd|rd|th)?"
_MONTH = (
    "jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?|oct(?:ober)?"
    "|nov(?:ember)?|dec(?:ember)?"
)
_MENTION = re.compile(
    rf"""(?<![\w/.$])(?:
        (?P<step>{"|".join(_STEPS)})\ (?P<unit>year|month)(?!\ of)
      | (?P<year>{_YEAR})(?:[-/](?P<month>1[0-2]|0?[1-9])(?P<day>[-/][0-9]{{1,2}})?)?
      | (?P<month_first>1[0-2]|0?[1-9])/(?P<year_last>{_YEAR})
      | (?:
            (?P<day_before>{_DAY}\ (?:of\ )?)?(?P<name>{_MONTH})\.?(?P<day_after>\ {_DAY})?
          | q(?P<quarter>[1-4])
          | (?P<ordinal>{"|".join(_ORDINALS)}|[1-4](?:st|nd|rd|th))\ (?P<part>quarter|half)
        )(?:,?\ (?:of\ |in\ )?(?P<of_year>{_YEAR}))?
    )(?![\w/])""",
    re.VERBOSE,
)
_FILLER = re.compile(r"""\b(?:the|years?|months?|of|calendar)\b|['"(),]""")
_LATER = "after|(?:later|newer|greater|more recent(?:ly)?) than|post-?|past|beyond|following"
_EARLIER = "before|(?:earlier|older|less) than|prior to|pre-?"
_START, _END = 0, 1
_CUES = (
    ("start|beginning", _START, _START),
    ("end", _END, _END),
    (f"(?:in|on|during) (?:or|and) (?:{_LATER})|not? (?:{_EARLIER})|since|starting(?: in| with)?", _START, None),
    (f"(?:in|on|during) (?:or|and) (?:{_EARLIER})|not? (?:{_LATER})", None, _END),
    ("(?:not|excluding|except|without)(?: in| including)?", _END, _START),
    (_LATER, _END, None),
    (_EARLIER, None, _START),
    ("until|till|through|up to|by", None, _END),
    ("in|on|during|within|for|from|between|including|to", _START, _END),
)
"""(the words before a period, its edge at which the asked time opens, and that at which it closes). The first that
fits counts."""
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
    for mention in _MENTION.finditer(text):
        before = " ".join(_FILLER.sub(" ", text[read_to : mention.start()]).split())
        read_to = mention.end()
        months = _read_months(mention, year, today)
        if not months:
            last_end = None
            continue
        continues = last_end is not None and _RANGE.fullmatch(before) is not None
        if continues and last_end is not None and last_end <= months.start:
            bounds.closing.discard(last_end)
            bounds.inner.add(last_end)
        opens, closes = _read_edges(before, text[read_to:], stands_alone=continues or bool(mention["step"]))
        edges = months.start, months.stop
        if opens is not None and not (continues and opens == _START and last_end == months.start):
            bounds.opening.add(edges[opens])
        if closes is not None:
            bounds.closing.add(edges[closes])
        last_end = months.stop
    return bounds


def _read_edges(before: str, after: str, *, stands_alone: bool) -> tuple[int | None, int | None]:
    """Returns the edges as in _CUES. `stands_alone`: the period needs no word before it, like "this year"."""
    if _BEGINS.match(after):
        return _START, _START
    if _EXCLUSIVE.match(after):
        return None, _START
    for words, opens, closes in _CUES:
        if re.search(rf"\b(?:{words})$", before):
            return opens, closes
    return (_START, _END) if stands_alone or not before else (None, None)


def _read_months(mention: re.Match[str], usual_year: int, today: date) -> range:
    """Returns the months of a period; none for a single day."""
    if any(mention.group("day", "day_before", "day_after")):
        return range(0)
    if mention["step"]:
        length = _LENGTHS[mention["unit"]]
        start = (count_months(today.year, today.month) // length + _STEPS[mention["step"]]) * length
        return range(start, start + length)

    length, number = 12, 1
    if month := mention["month"] or mention["month_first"]:
        length, number = 1, int(month)
    elif mention["name"]:
        length, number = 1, _MONTHS.index(mention["name"][:3]) + 1
    elif mention["quarter"]:
        length, number = 3, int(mention["quarter"])
    elif ordinal := mention["ordinal"]:
        length, number = _LENGTHS[mention["part"]], _ORDINALS.get(ordinal) or int(ordinal[0])
    year = mention["year"] or mention["year_last"] or mention["of_year"] or usual_year
    start = count_months(int(year)) + (number - 1) * length
    return range(start, start + length)
