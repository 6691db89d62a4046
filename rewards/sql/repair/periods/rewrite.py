"""Puts the asked period in the place of a query's own condition on a date, or adds it to a query that has none.

A query stays as it is if it may have reason to differ: it tests several dates or periods, counts from a day of its own,
or finds the period in another column, such as one of years.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime
from typing import Literal

from sqlglot import exp

from rewards.sql.probe import Probe
from rewards.sql.profile import profile_column
from rewards.sql.query import ParseFailure
from rewards.sql.repair.facts import Facts
from rewards.sql.repair.periods.asked import AskedPeriod, read_period
from rewards.sql.repair.periods.columns import DateColumn, choose_column
from rewards.sql.repair.periods.conditions import Verdict, judge_condition
from rewards.sql.repair.periods.days import Period
from rewards.sql.repair.periods.mentions import UNIT, find_mentions, list_counts
from rewards.sql.repair.periods.writing import describe_period, write_condition
from rewards.sql.repair.scopes import Catalog, sources_of
from rewards.sql.repair.text import Text, function_name
from rewards.sql.repair.translation.dates import FUNCTIONS, is_now
from rewards.sql.repair.translation.engines import ENGINES
from rewards.sql.repair.translation.trees import ORDERINGS, find_origin
from rewards.sql.schema import fold
from rewards.words import split_words

_CALENDAR_WORD = re.compile(rf"(?:{UNIT}|date|period|season|weekday|weekend)s?|yr|qtr|dow|[wmqy]td")
_NO_RANGE = re.compile(
    r"\b(?:not?(?! later| earlier| including)|never|without|still|active|valid|overdue|inactive|old|age|tenure"
    r"|grow\w*|grew|increase\w*|decrease\w*|change|difference)\b|n't",
    re.IGNORECASE,
)
"""With these words, the right query may test other days than the named ones: "not seen since May", "valid today"."""
_SHARE = re.compile(r"\b(?:share|percent\w*|proportion|fraction|ratio)\b|%", re.IGNORECASE)
_ELAPSED = frozenset("age ago since recency tenure elapsed".split())
_LINKS = frozenset("the of in on at to and or a last this".split())

Reading = Literal["state", "yearly"]
"""state: all days up to the period's end, as for the staff of 2023. yearly: its days in each year, as for birthdays."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Rewrite:
    sql: str
    """The query with the computed period."""
    without_period: str
    verdict: Verdict
    """On the query's own condition."""
    change: str
    is_guess: bool
    is_added: bool = False
    """The query had no condition on a date."""
    reading: Reading | None = None
    """What else the question may mean, if the query's own condition means just that."""


def find_asked_period(catalog: Catalog, probe: Probe, known: Sequence[tuple[str, str]] = ()) -> AskedPeriod | None:
    """Returns the period of the probe's question, unless something else may define it: the evidence, an earlier turn,
    or one of the user's `known` questions whose query reads the same unit in another way, as for a fiscal quarter.
    Raises DatabaseUnreadable.
    """
    question, evidence, *earlier = f"{probe.question}\n".split("\n")
    today = _read_today(probe)
    asked = read_period(question, today)
    if asked is None or probe.dialect.name not in ENGINES:
        return None
    if _has_calendar_word(evidence) or any(find_mentions(evidence.lower())):
        return None
    is_whole = asked.period.reads_clock and asked.period.first and asked.period.last
    if not is_whole and any(any(find_mentions(turn.lower())) for turn in earlier):
        return None
    for known_question, sql in known:
        taught = read_period(known_question, today)
        if taught and taught.units & asked.units:
            rewrite = rewrite_period(
                sql.strip(), taught, catalog, replace(probe, question=known_question), failed=False
            )
            if rewrite is None or rewrite.verdict != "right":
                return None
    return asked


def rewrite_period(sql: str, asked: AskedPeriod, catalog: Catalog, probe: Probe, *, failed: bool) -> Rewrite | None:
    """Returns None for a query that is to stay as it is. `failed`: it does not run. Raises DatabaseUnreadable."""
    try:
        return _Rewriter(sql, asked, catalog, probe, failed=failed).rewrite()
    except ParseFailure:
        return None


def _read_today(probe: Probe) -> date:
    return datetime.fromtimestamp(probe.query.budget.clock_ms / 1000, UTC).date()


def _has_calendar_word(text: str) -> bool:
    return any(map(_CALENDAR_WORD.fullmatch, split_words(text)))


class _Rewriter:
    def __init__(self, sql: str, asked: AskedPeriod, catalog: Catalog, probe: Probe, *, failed: bool) -> None:
        self._tree = catalog.dialect.parse(sql).copy()
        self._text = Text(sql=sql, dialect=catalog.dialect.name)
        self._asked, self._catalog, self._probe, self._failed = asked, catalog, probe, failed
        self._question = probe.question.partition("\n")[0]
        self._words = set(split_words(asked.words)) - _LINKS
        self._today = _read_today(probe)

    def rewrite(self) -> Rewrite | None:
        tests = [test for test in self._tree.find_all(exp.Predicate, bfs=False) if self._is_about_time(test)]
        if not all(map(_is_plain, tests)) or self._finds_period_elsewhere(tests):
            return None
        return self._replace(tests) if tests else self._add()

    def _replace(self, tests: Sequence[exp.Expr]) -> Rewrite | None:
        groups = _group_tests(tests)
        conditions = {exp.and_(*group) for group in groups}
        columns = [column for test in tests for column in test.find_all(exp.Column)]
        dates = [column for column in columns if self._is_date(column)]
        if len(conditions) > 1 or len(set(dates)) > 1:
            return None
        [condition] = conditions
        if not self._asked.is_clear and not self._shares_number(condition):
            return None

        is_judged = len(dates) == len(columns) and not self._failed
        verdict = self._judge(condition, self._asked.readings) if is_judged else "wrong"
        reading = self._find_reading(condition) if is_judged and verdict == "wrong" else None
        if verdict == "unknown" or (verdict == "wrong" and self._may_mean_other_days(condition)):
            return None
        if verdict == "wrong" and dates and not self._asked.period.reads_clock and self._shares_number(condition):
            verdict = "nearly"  # the translation may have put a fixed bound right
        column = DateColumn(sql=self._text.written(dates[0])) if dates else self._choose_column(tests[0].parent_select)
        return None if column is None else replace(self._write(groups, column, verdict), reading=reading)

    def _judge(self, condition: exp.Expr, periods: Sequence[Period]) -> Verdict:
        return judge_condition(condition, periods, self._today, is_sqlite=self._text.dialect == "sqlite")

    def _find_reading(self, condition: exp.Expr) -> Reading | None:
        period = self._asked.period
        if period.first is None or period.last is None or period.is_yearly:
            return None
        if self._judge(condition, [replace(period, first=None)]) in ("right", "nearly"):
            return "state"
        return "yearly" if self._judge(condition, [replace(period, is_yearly=True)]) == "right" else None

    def _add(self) -> Rewrite | None:
        select = self._tree
        if not isinstance(select, exp.Select) or len(list(select.find_all(exp.Select))) > 1:
            return None
        if not self._asked.is_clear or _NO_RANGE.search(self._question) or any(map(_is_clock, select.walk())):
            return None
        if _SHARE.search(self._question) or (column := self._choose_column(select)) is None:
            return None
        place = exp.true()
        select.where(place, copy=False)
        return replace(self._write([[place]], column, "wrong"), is_added=True)

    def _write(self, groups: Sequence[Sequence[exp.Expr]], column: DateColumn, verdict: Verdict) -> Rewrite:
        places = []
        for first, *others in groups:
            places.append(first.replace(exp.Var(this="1 = 1")))
            for other in others:
                _remove_conjunct(other)
        without_period = self._text.render(self._tree, {})
        period = self._asked.period
        for place in places:
            condition = write_condition(period, column.sql, self._text.dialect, self._today)
            is_bare = isinstance(place.parent, exp.Where | exp.Connector | exp.If | exp.Anonymous)
            place.set("this", condition if is_bare else f"({condition})")
        return Rewrite(
            sql=self._text.render(self._tree, {}),
            without_period=without_period,
            verdict=verdict,
            change=f"computed the period of {column.sql} ({self._asked.words}): {describe_period(period, self._today)}",
            is_guess=column.is_guess,
        )

    def _choose_column(self, select: exp.Select | None) -> DateColumn | None:
        sources = sources_of(select, self._catalog, self._text) if select else []
        return choose_column(sources, self._question, self._catalog, self._probe)

    def _is_date(self, column: exp.Column) -> bool:
        origin = find_origin(column, self._catalog, self._text)
        return origin is not None and profile_column(*origin, self._probe).kind == "date"

    def _is_about_time(self, test: exp.Expr) -> bool:
        """Whether it tests a date, or seeks the period in a column or a text that the database lacks."""
        columns = [column for column in test.find_all(exp.Column) if column.parent_select is test.parent_select]
        if isinstance(test, exp.Is) or not columns:
            return False
        if any(map(self._is_date, columns)):
            return True
        origin = find_origin(columns[0], self._catalog, self._text)
        if origin is None:
            return self._failed and (_has_calendar_word(columns[0].name) or any(map(_is_clock, test.walk())))
        if isinstance(test, ORDERINGS) and test.left is columns[0] and test.right.is_int:
            return self._takes_length_for_amount(columns[0].name, int(test.right.to_py()))
        if not isinstance(test, exp.EQ) or test.left is not columns[0] or not test.right.is_string:
            return False
        table, stored = origin
        words = set(split_words(test.right.name)) - _LINKS
        if not words or not words <= self._words or test.right.name.isdigit() or _has_calendar_word(stored.name):
            return False
        facts = Facts(catalog=self._catalog, keys=(), seen=(), probe=self._probe)
        return self._asked.is_clear and not facts.stores(table, fold(stored.name), test.right.name)

    def _takes_length_for_amount(self, column: str, number: int) -> bool:
        """Such as `total >= 2` for "the past two weeks"."""
        if not self._asked.period.reads_clock or _has_calendar_word(column) or _ELAPSED & set(split_words(column)):
            return False
        is_said_once = list_counts(self._question.lower()).count(number) == 1
        return number > 1 and is_said_once and number in list_counts(self._asked.words)

    def _finds_period_elsewhere(self, tests: Sequence[exp.Expr]) -> bool:
        """Such as `year = 2024`, `paper = 'USA Today'` or a column sales_ytd."""
        inside = {id(node) for test in tests for node in test.walk()}
        for node in self._tree.find_all(exp.Literal, exp.Column, exp.Table):
            if id(node) in inside or (isinstance(node, exp.Column) and self._is_date(node)):
                continue
            is_tested = isinstance(node.find_ancestor(exp.Predicate, exp.Select), exp.Predicate)
            if isinstance(node, exp.Literal) and (not is_tested or len(node.name) < 2):
                continue
            if self._words.intersection(split_words(node.name)):
                return True
            is_calendar = _has_calendar_word(node.name) or "ytd" in node.name.lower()
            if isinstance(node, exp.Column) and is_calendar and (is_tested or not tests):
                return True
        return False

    def _shares_number(self, condition: exp.Expr) -> bool:
        numbers = set(re.findall("[0-9]{4}", self._asked.words))
        return not numbers or any(number in condition.sql() for number in numbers)

    def _may_mean_other_days(self, condition: exp.Expr) -> bool:
        """A single bound can describe a state at that time. An unknown word before a date can be "since", and one
        before a year can be a month.
        """
        is_bound = isinstance(condition, ORDERINGS)
        asked = self._asked
        if not asked.has_cue and not asked.period.reads_clock and (is_bound or asked.words.isdigit()):
            return True
        is_turned = condition.find(exp.Not, exp.NEQ, exp.Or, exp.In) is not None
        return (is_bound or is_turned) and _NO_RANGE.search(self._question) is not None


def _is_clock(node: exp.Expr) -> bool:
    return is_now(node) or isinstance(node, exp.CurrentDate | exp.CurrentTimestamp) or function_name(node) == "now"


def _is_plain(test: exp.Expr) -> bool:
    """Whether it compares one column of a row with constants or the clock, and counts from no day of its own."""
    if test.find(exp.Select, exp.Case) or len(set(test.find_all(exp.Column))) > 1:
        return False
    for call in test.find_all(exp.Func):
        name = function_name(call)
        if name in ("min", "max", "count", "sum", "avg", "time"):
            return False
        if name in FUNCTIONS and any(re.match("[0-9]{4}-", given.name) for given in call.expressions[:-1]):
            return False
    return not any("%H" in literal.name for literal in test.find_all(exp.Literal))


def _group_tests(tests: Sequence[exp.Expr]) -> list[list[exp.Expr]]:
    """Returns the largest conditions that consist of these tests alone. Those of one conjunction form a group."""
    known = {id(test) for test in tests}

    def has_only_tests(node: exp.Expr) -> bool:
        is_logic = isinstance(node, exp.Connector | exp.Not | exp.Paren)
        return id(node) in known or (is_logic and all(map(has_only_tests, node.iter_expressions())))

    groups: dict[int, dict[int, exp.Expr]] = {}
    for node in tests:
        while node.parent is not None and has_only_tests(node.parent):
            node = node.parent
        conjunction = node
        while isinstance(conjunction.parent, exp.And | exp.Paren):
            conjunction = conjunction.parent
        groups.setdefault(id(conjunction), {})[id(node)] = node
    return [list(group.values()) for group in groups.values()]


def _remove_conjunct(node: exp.Expr) -> None:
    both = node.parent
    assert isinstance(both, exp.And)
    both.replace(both.right if node is both.left else both.left)
