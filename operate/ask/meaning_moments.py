"""Moments that follow from the clock, such as `date('now', '-30 days')`, in the spellings of all four engines."""

import re

from sqlglot import exp

from operate.ask.meaning_figures import is_number, split_call, strip_casts

Step = tuple[int | None, str]
"""A move in time: so many of a unit forward, or with None back to the start of that unit."""
UNITS = ("year", "quarter", "month", "week", "day", "hour", "minute", "second")
_SHIFT = re.compile(rf"([+-]?[0-9]{{1,9}}) ({'|'.join(UNITS)})s?")
_STARTS = {"%Y-01-01": "year", "%Y-%m-01": "month"}
"""Formats that give the first day of a period."""
_SQLITE_STARTS = {
    ("'weekday 0'", "'-6 days'"): "week",
    ("'start of month'", "((1 - STRFTIME('%m', 'now')) % 3) || ' months'"): "quarter",
}
_MYSQL_QUARTER = ("date_add", "MAKEDATE(YEAR(NOW()), 1)", "INTERVAL (QUARTER(NOW()) - 1) QUARTER")
_SAME_DAY: Step = (0, "same day")
"""From the start of a month back to the day of the month at which the moves have begun."""


def read_moment(node: exp.Expr, modifiers: tuple[exp.Expr, ...] = ()) -> list[Step] | None:
    """The steps that lead from now to a moment; None if it does not follow from the clock alone."""
    name, given = split_call(node := strip_casts(node))
    if modifiers:
        return _add_steps(read_moment(node), _read_modifiers(modifiers))
    if isinstance(node, exp.CurrentDate | exp.CurrentTimestamp | exp.Localtimestamp) or name in (
        "now",
        "today",
        "curdate",
    ):
        return []
    if node.is_string:
        return [] if node.name.lower() == "now" else None
    if name in ("date", "datetime"):
        return read_moment(given[0], tuple(given[1:])) if given else []
    if name == "date_trunc" and len(given) == 2 and given[0].name.lower() in UNITS:
        return _add_steps(read_moment(given[1]), [(None, given[0].name.lower())])
    if name in ("strftime", "date_format") and len(given) >= 2:
        pattern, moment = given[:2] if given[0].name in _STARTS else given[1::-1]
        start = (None, _STARTS[pattern.name]) if pattern.name in _STARTS else None
        return _add_steps(read_moment(moment, tuple(given[2:])), [start])
    return _read_sum(node)


def _read_sum(node: exp.Expr) -> list[Step] | None:
    """A moment plus or minus an interval."""
    name, given = split_call(node)
    if isinstance(node, exp.Add | exp.Sub):
        name, given = "date_add" if isinstance(node, exp.Add) else "date_sub", [node.this, node.expression]
    if name not in ("date_add", "date_sub") or len(given) != 2:
        return None
    if start := _read_mysql_start(name, *given):
        return start
    steps = _add_steps(read_moment(given[0]), [_read_interval(given[1], -1 if name == "date_sub" else 1)])
    if steps is None or steps[-1] != _SAME_DAY:
        return steps
    # Repair moves by months from the first day and then adds the days again, since SQLite lets a short month overflow.
    return [*steps[:-3], steps[-2]] if steps[-3:-2] == [(None, "month")] else None


def _read_mysql_start(name: str, moment: exp.Expr, interval: exp.Expr) -> list[Step] | None:
    """MySQL has no date_trunc, so a week and a quarter begin after some arithmetic."""
    if not isinstance(interval, exp.Interval) or interval.this is None:
        return None
    if name == "date_sub" and interval.text("unit") == "DAY" and split_call(interval.this) == ("weekday", [moment]):
        return _add_steps(read_moment(moment), [(None, "week")])
    return [(None, "quarter")] if (name, moment.sql(), interval.sql()) == _MYSQL_QUARTER else None


def _read_interval(node: exp.Expr, sign: int) -> Step | None:
    node = strip_casts(node)
    if isinstance(node, exp.Mul) and _read_interval(node.expression, sign) == (1, "day"):
        return _read_days_of_month(node.this)
    if not isinstance(node, exp.Interval) or node.this is None:
        return None
    count, unit = strip_casts(node.this), node.text("unit")
    if isinstance(count, exp.Sub) and sign == 1 and unit.lower() == "day":
        return _read_days_of_month(count)
    written = f"-{count.this.name}" if isinstance(count, exp.Neg) else count.name
    return _read_shift(f"{written} {unit}", sign)


def _read_days_of_month(days: exp.Expr) -> Step | None:
    """`1 - EXTRACT(DAY FROM moment)` leads to the start of the month, and its opposite leads back."""
    if not isinstance(days := strip_casts(days), exp.Sub):
        return None
    for one, day, step in ((days.this, days.expression, (None, "month")), (days.expression, days.this, _SAME_DAY)):
        if is_number(one, 1) and isinstance(day, exp.Extract) and day.this.name.lower() == "day":
            return None if read_moment(day.expression) is None else step
    return None


def _add_steps(steps: list[Step] | None, more: list[Step | None]) -> list[Step] | None:
    known = [step for step in more if step is not None]
    return None if steps is None or len(known) < len(more) else [*steps, *known]


def _read_modifiers(modifiers: tuple[exp.Expr, ...]) -> list[Step | None]:
    steps: list[Step | None] = []
    for place, modifier in enumerate(modifiers):
        if place and (unit := _SQLITE_STARTS.get((modifiers[place - 1].sql(), modifier.sql("sqlite")))):
            steps[-1] = None, unit
        else:
            steps.append(_read_modifier(modifier))
    return steps


def _read_modifier(modifier: exp.Expr) -> Step | None:
    text = modifier.name.lower() if modifier.is_string else ""
    unit = text.removeprefix("start of ")
    return (None, unit) if unit != text and unit in UNITS else _read_shift(text, 1)


def _read_shift(text: str, sign: int) -> Step | None:
    found = _SHIFT.fullmatch(text.strip().lower())
    return (sign * int(found[1]), found[2]) if found else None


def say_moment(steps: list[Step]) -> str:
    if not steps:
        return "today"
    *before, (count, unit) = steps
    if (None, unit) in steps and (named := name_period(unit, steps)):
        return f"the start of {named}"
    if count is None:
        return f"the start of the {unit} of {say_moment(before)}"
    length = f"{abs(count)} {unit}" if abs(count) == 1 else f"{abs(count)} {unit}s"
    if before:
        return f"{length} {'before' if count < 0 else 'after'} {say_moment(before)}"
    noun = "time" if unit in ("hour", "minute", "second") else "day"
    return f"the {noun} {length} {'ago' if count < 0 else 'from now'}"


def name_period(unit: str, steps: list[Step]) -> str:
    """Such as "last month"; '' if people have no name for it."""
    moves = [step for step in steps if step != (None, unit)]
    if unit == "day":
        return "" if moves else "today"
    if not moves:
        return f"this {unit}"
    if moves == [(-1, unit)]:
        return f"last {unit}"
    return f"next {unit}" if moves == [(1, unit)] else ""
