"""Periods around a stored day, and lengths of time, as SQL and in words.

A period ends before the first day of the next, so that its query also holds for a column with times of day.
"""

from datetime import date, timedelta

from curation.grow.dice import Dice, Unsuited
from curation.grow.profile import Field
from curation.grow.roles import read_day

_MONTHS = "January February March April May June July August September October November December".split()
_QUARTERS = ("first", "second", "third", "fourth")
_UNITS = {"day": 86400, "hour": 3600, "minute": 60, "second": 1}
_DAY = timedelta(days=1)


def draw_period(dice: Dice, field: Field, day: date) -> tuple[str, str]:
    """A condition on a column of dates, and its words: "in March 2024". Raises Unsuited."""
    other = read_day(dice.pick(field.values)) or day
    if not all(1000 <= one.year < 9000 for one in (day, other)):  # placeholders for "always" and "never"
        raise Unsuited
    if other != day and dice.random() < 0.1:
        first, last = sorted((day, other))
        return _test_range(field, first, last + _DAY), f"from {first} through {last}"
    start, end, name = dice.pick((_find_year, _find_year, _find_month, _find_month, _find_quarter, _find_day))(day)
    relation = dice.pick(("in", "in", "in", "before", "after", "since"))
    if relation == "in":
        return _test_range(field, start, end), f"{'on' if end - start == _DAY else 'in'} {name}"
    sign, bound = {"before": ("<", start), "after": (">=", end), "since": (">=", start)}[relation]
    return f"{field.sql} {sign} {_write_day(field, bound)}", f"{relation} {name}"


def round_duration(length: timedelta) -> str:
    """A length in its largest whole unit, as both people and INTERVAL say it. Raises Unsuited below a second.

    >>> round_duration(timedelta(hours=50)), round_duration(timedelta(seconds=70))
    ('2 days', '1 minute')
    """
    for unit, seconds in _UNITS.items():
        if (count := int(length.total_seconds() // seconds)) > 0:
            return f"{count} {unit}{'s' * (count > 1)}"
    raise Unsuited


def _find_year(day: date) -> tuple[date, date, str]:
    return date(day.year, 1, 1), date(day.year + 1, 1, 1), str(day.year)


def _find_quarter(day: date) -> tuple[date, date, str]:
    quarter = (day.month - 1) // 3
    start = date(day.year, 3 * quarter + 1, 1)
    return start, _add_months(start, 3), f"the {_QUARTERS[quarter]} quarter of {day.year}"


def _find_month(day: date) -> tuple[date, date, str]:
    start = day.replace(day=1)
    return start, _add_months(start, 1), f"{_MONTHS[day.month - 1]} {day.year}"


def _find_day(day: date) -> tuple[date, date, str]:
    return day, day + _DAY, str(day)


def _add_months(start: date, count: int) -> date:
    years, month = divmod(start.month - 1 + count, 12)
    return date(start.year + years, month + 1, 1)


def _write_day(field: Field, day: date) -> str:
    return f"{day:%Y%m%d}" if isinstance(field.values[0], int) else f"'{day}'"


def _test_range(field: Field, start: date, end: date) -> str:
    if end - start == _DAY and all(len(str(value)) <= len("2024-01-31") for value in field.values):
        return f"{field.sql} = {_write_day(field, start)}"
    return f"{field.sql} >= {_write_day(field, start)} AND {field.sql} < {_write_day(field, end)}"
