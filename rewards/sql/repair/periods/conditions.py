"""Finds out whether a condition on a date accepts the asked period, by trying it on days around the period's ends.

The trial runs in this process, in an empty SQLite database. So it takes only comparisons, arithmetic and SQLite's date
functions, none of which can take long. A condition in the words of another engine gets no verdict.
"""

import json
import sqlite3
from collections.abc import Sequence
from contextlib import closing
from datetime import date, timedelta
from typing import Literal

from sqlglot import exp

from rewards.sql.repair.periods.days import Period
from rewards.sql.repair.text import function_name
from rewards.sql.repair.translation.dates import FUNCTIONS, is_now
from rewards.sql.repair.translation.trees import ARITHMETIC, COMPARISONS

Verdict = Literal["right", "nearly", "wrong", "unknown"]
"""nearly: it errs only on days in the future, or on dates with a time of day. A column may have neither."""
OTHER_TODAY = date(2031, 8, 13)
"""A second clock exposes a condition that is right only today, such as a fixed year for "last year"."""
MOST_NODES = 200
_DISTANCES = (*range(9), 15, 31, 62, 93, 183, 364, 365, 366, 731, 3653)
_CALLS = (*FUNCTIONS, "substr", "substring")
_NODES = (
    *ARITHMETIC,
    *COMPARISONS,
    *(exp.And, exp.Or, exp.Not, exp.Paren, exp.Between, exp.In, exp.Like, exp.DPipe, exp.Cast, exp.DataType),
    *(exp.Column, exp.Identifier, exp.Literal, exp.CurrentDate, exp.CurrentTimestamp, exp.Substring),
)


def judge_condition(condition: exp.Expr, readings: Sequence[Period], today: date, *, is_sqlite: bool) -> Verdict:
    """All columns of `condition` stand for the one date."""
    nodes = list(condition.walk())
    if len(nodes) > MOST_NODES or not all(isinstance(node, _NODES) or function_name(node) in _CALLS for node in nodes):
        return "unknown"
    if not is_sqlite and any(map(_differs_from_sqlite, nodes)):
        return "unknown"
    try:
        verdicts = {_judge_on(condition, readings, clock) for clock in (today, OTHER_TODAY)}
    except sqlite3.Error:
        return "unknown"
    if "wrong" in verdicts:
        return "wrong"
    return "nearly" if "nearly" in verdicts else "right"


def _differs_from_sqlite(node: exp.Expr) -> bool:
    if isinstance(node, exp.Cast):
        return not node.to.is_type(*exp.DataType.INTEGER_TYPES)
    if function_name(node) == "strftime":
        return not (node.expressions and node.expressions[0].is_string)
    return isinstance(node, exp.CurrentDate | exp.Column) and isinstance(node.parent, ARITHMETIC)


def _judge_on(condition: exp.Expr, readings: Sequence[Period], today: date) -> Verdict:
    ends = {today} | {day.resolve(today) for reading in readings for day in (reading.first, reading.last) if day}
    days = frozenset(end + timedelta(sign * distance) for end in ends for distance in _DISTANCES for sign in (-1, 1))
    plain, timed = (_select_days(condition, days, today, time) for time in ("", " 13:00:00"))
    asked = [reading.select(days, today) for reading in readings]
    if plain in asked and timed in asked:
        return "right"
    errs_only_ahead = any(own <= plain and all(day > today for day in plain - own) for own in asked)
    return "nearly" if errs_only_ahead or timed in asked else "wrong"


def _select_days(condition: exp.Expr, days: frozenset[date], today: date, time: str) -> frozenset[date]:
    def bind(node: exp.Expr) -> exp.Expr:
        if isinstance(node, exp.Column):
            return exp.column("value")
        if isinstance(node, exp.CurrentDate):
            return exp.Literal.string(today)
        is_clock = is_now(node) or isinstance(node, exp.CurrentTimestamp)
        return exp.Literal.string(f"{today} 12:00:00") if is_clock else node

    sql = f"SELECT date(value) FROM json_each(?) WHERE {condition.transform(bind).sql('sqlite', comments=False)}"
    with closing(sqlite3.connect(":memory:")) as connection:
        rows = connection.execute(sql, [json.dumps([f"{day}{time}" for day in days])])
        return frozenset(date.fromisoformat(day) for (day,) in rows)
