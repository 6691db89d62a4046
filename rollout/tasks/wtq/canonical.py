"""A substitute for `targetCanon`, the number or date of an answer, for copies that lack the tagged training file.

The published values come from a tagger. These rules were developed on the answers of pristine-seen-tables.
"""

import re
from contextlib import suppress
from datetime import datetime
from decimal import Decimal

_QUANTITY = re.compile(
    r"[#$£€]?(?P<number>[-+]?(?:(?:[0-9]{1,3}(?:,[0-9]{3})+|[0-9]+)(?:\.[0-9]+)?|\.[0-9]+))"
    r"(?:%|st|nd|rd|th| (?P<word>[a-z]+)| [A-Z])?"
)
"""A word with a capital makes a name, such as 2012 Olympics."""
_WITH_MONTH_NAME = ("%B %d %Y", "%d %B %Y", "%B %Y", "%B %d", "%d %B", "%B")
_DATE_FORMATS = (*_WITH_MONTH_NAME, *(layout.replace("%B", "%b") for layout in _WITH_MONTH_NAME), "%m/%d/%Y")
_DATE_SHAPE = re.compile(r"(?:\d+ )?[A-Za-z]{3,9}(?: \d+){0,2}|\d+/\d+/\d+")
_LEAP_YEAR = 2000
_POWERS = {"thousand": 3, "million": 6, "billion": 9}


def guess_canonical(item: str) -> str:
    """Returns the number or the date that an item of an answer states, or else the item.

    >>> [guess_canonical(item) for item in ("1,200 feet", "3rd", "Feb. 29", "May 1999", "2012 Olympics")]
    ['1200', '3', 'xxxx-02-29', '1999-05-xx', '2012 Olympics']
    """
    if date := _write_date(re.sub(r"[.,] ", " ", item)):
        return date
    quantity = _QUANTITY.fullmatch(item)
    if quantity is None:
        return item
    number = Decimal(quantity["number"].replace(",", ""))
    return f"{number.scaleb(_POWERS.get(quantity['word'], 0)):f}"


def _write_date(text: str) -> str | None:
    if not _DATE_SHAPE.fullmatch(text):  # trying every format on every answer takes seconds
        return None
    for layout in _DATE_FORMATS:
        day = "%d" if "%d" in layout else "xx"
        with suppress(ValueError):
            if "%Y" in layout:
                return datetime.strptime(text, layout).strftime(f"%Y-%m-{day}")
            return datetime.strptime(f"{text} {_LEAP_YEAR}", f"{layout} %Y").strftime(f"xxxx-%m-{day}")
    return None
