"""Comparisons of a date with something that is written in another way: a year, a month, a text or a pattern."""

import re

from sqlglot import exp

from rewards.sql.repair.text import function_name
from rewards.sql.repair.translation.dates import read_format, write_moment
from rewards.sql.repair.translation.editor import Editor
from rewards.sql.repair.translation.trees import find_user, list_compared

_PERIODS = {
    "%Y": re.compile("[12][0-9]{3}|%Y"),
    "%Y-%m": re.compile("(?:[12][0-9]{3}|%Y)-(?:0[1-9]|1[0-2]|%m)"),
}
"""By its format, a year or a month as a literal, or as the format of a call."""
_WHOLE_DAY = re.compile("%Y-(?:%m|[0-9]{2})-(?:%d|[0-9]{2})")
_OF_TEXTS = ("substr", "left", "instr")
_TEXT_AFFINITY = re.compile("CHAR|CLOB|TEXT|^$")
"""The types with which SQLite leaves '2024' a text. With any other it is a number, and less than every date."""


def compare_whole_periods(node: exp.Expr, editor: Editor) -> None:
    """`day > '2024'` means the days after that year. As texts, those of 2024 are greater too."""
    others = list_compared(node)
    strftime = next((own for own in _PERIODS if others and all(_is_period(other, own) for other in others)), None)
    if strftime is None or not (editor.content(node).is_date or _is_date_call(node)):
        return
    span = editor.locate(node)
    _, test = find_user(node)
    if isinstance(test, exp.GT) and _is_closed_by_next_year(test) and (sign := editor.locate_operator(test)):
        editor.replace(sign, ">=", f"read the days between {others[0].name} and the next year as those of that year")
    if span is None or _compares_rightly(node, others[0], editor):
        return
    if (moment := write_moment(node, editor.read(span), editor)) is None:
        return
    period = "year" if strftime == "%Y" else "month"
    change = f"compared the {period} of {editor.written(span)}, and not its day, with a {period}"
    editor.replace(span, editor.engine.format(moment, strftime), change)
    for other in others:
        if other.is_number:
            editor.wrap(editor.locate(other), "'{}'", change)


def _is_closed_by_next_year(test: exp.GT) -> bool:
    """`day > '2024' AND day < '2025'` is a way to say "in 2024" with texts. No whole year lies between the two."""
    conditions = test.parent
    while isinstance(conditions, exp.And) and isinstance(conditions.parent, exp.And):
        conditions = conditions.parent
    if not isinstance(conditions, exp.And) or not test.right.name.isdecimal():
        return False
    ends = [one.right.name for one in conditions.flatten() if isinstance(one, exp.LT) and one.left == test.left]
    return str(int(test.right.name) + 1) in ends


def _is_period(node: exp.Expr, strftime: str) -> bool:
    written = node.name if isinstance(node, exp.Literal) else read_format(node)
    return _PERIODS[strftime].fullmatch(written) is not None


def _compares_rightly(node: exp.Expr, period: exp.Expr, editor: Editor) -> bool:
    """As texts, '2024' comes just before the first day of that year."""
    side, comparison = find_user(node)
    content = editor.content(node)
    if content.kind != "text date" or period.is_number or not isinstance(comparison, exp.Binary):
        return False
    stays_text = "-" in period.name or _TEXT_AFFINITY.search(content.declared) is not None
    return stays_text and side is comparison.left and isinstance(comparison, exp.GTE | exp.LT)


def _is_date_call(node: exp.Expr) -> bool:
    return function_name(node) in ("date", "datetime")


def compare_as_dates(node: exp.Expr, editor: Editor) -> None:
    """For SQLite all dates are texts. A strict engine compares no text with a date."""
    calendar = editor.engine.calendar
    if calendar is None or not editor.engine.is_strict or not editor.failed:
        return
    if not any(_is_typed_date(other, editor) for other in list_compared(node)):
        return
    span = editor.locate(node)
    if span is None:
        return
    change = f"read the text of {editor.written(span)} as a date"
    if _WHOLE_DAY.fullmatch(read_format(node)):
        editor.wrap(span, calendar.date, change)
    elif editor.content(node).kind == "text date":
        editor.wrap(span, calendar.from_text, change)


def _is_typed_date(node: exp.Expr, editor: Editor) -> bool:
    reads_clock = node.find(exp.CurrentDate, exp.CurrentTimestamp) is not None
    return reads_clock or _is_date_call(node) or editor.content(node).kind == "date"


def match_date_as_text(node: exp.Expr, editor: Editor) -> None:
    """`day LIKE '2023%'` and substr(day, 1, 4) need the text of a date."""
    if not editor.engine.is_strict or not editor.failed:
        return
    side, user = find_user(node)
    is_matched = isinstance(user, exp.Like | exp.ILike | exp.Substring) and side is user.this
    is_cut = user is not None and function_name(user) in _OF_TEXTS and side is user.expressions[0]
    if not (is_matched or is_cut) or not (_is_date_call(node) or editor.content(node).kind == "date"):
        return
    if span := editor.locate(node):
        editor.wrap(span, editor.dialect.cast_to_text("{}"), f"read the date {editor.written(span)} as a text")
