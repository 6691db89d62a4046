"""The periods of a time dimension, such as orders.day.month, as SQL of each engine.

A grain has up to three forms. `month` is a text that sorts by time, such as 2026-01. `month_start` is the beginning of
the period, and `month_number` its number. A week begins on Monday, and its text is that date.
"""

from functools import cache

from sqlglot import exp

from rewards.sql.dialect import dialect_named
from rollout.semantic.model import GRAINS, Kind

_NUMBERED = {"year": "%Y", "month": "%m", "day": "%d", "hour": "%H"}
_FORMATS = {"year": "%Y", "month": "%Y-%m", "day": "%Y-%m-%d", "hour": "%Y-%m-%d %H"}
_POSTGRES_FORMATS = {"year": "YYYY", "quarter": 'YYYY-"Q"Q', "month": "YYYY-MM", "day": "YYYY-MM-DD"}
_SQLITE_QUARTER = "(strftime('%m', c) + 2) / 3"
_SQLITE_MONDAY = "date(c, '-6 days', 'weekday 1')"
_STANDARD = {f"{grain}_start": [f"date_trunc('{grain}', c)"] for grain in GRAINS} | {
    f"{grain}_number": [f"EXTRACT({grain} FROM c)", f"date_part('{grain}', c)"] for grain in (*_NUMBERED, "quarter")
}
_FORMS: dict[str, dict[str, list[str]]] = {
    "sqlite": {
        **{grain: [f"strftime('{text}', c)"] for grain, text in _FORMATS.items()},
        **{f"{grain}_number": [f"CAST(strftime('{text}', c) AS INTEGER)"] for grain, text in _NUMBERED.items()},
        "week": [_SQLITE_MONDAY, "date(c, 'weekday 0', '-6 days')"],
        "quarter": [f"strftime('%Y', c) || '-Q' || ({_SQLITE_QUARTER})"],
        "quarter_number": [f"CAST({_SQLITE_QUARTER} AS INTEGER)"],
        "hour_start": ["strftime('%Y-%m-%d %H:00:00', c)"],
        "day_start": ["date(c)"],
        "week_start": [_SQLITE_MONDAY],
        "month_start": ["date(c, 'start of month')", "strftime('%Y-%m-01', c)"],
        "quarter_start": ["date(c, 'start of month', '-' || ((strftime('%m', c) - 1) % 3) || ' months')"],
        "year_start": ["date(c, 'start of year')"],
    },
    "duckdb": {
        **_STANDARD,
        **{f"{grain}_number": [*_STANDARD[f"{grain}_number"], f"{grain}(c)"] for grain in (*_NUMBERED, "quarter")},
        **{grain: [f"strftime(c, '{text}')", f"strftime('{text}', c)"] for grain, text in _FORMATS.items()},
        "week": ["strftime(date_trunc('week', c), '%Y-%m-%d')"],
        "quarter": ["strftime(c, '%Y') || '-Q' || quarter(c)"],
    },
    "postgres": {
        **_STANDARD,
        **{grain: [f"to_char(c, '{text}')"] for grain, text in _POSTGRES_FORMATS.items()},
        "hour": ["to_char(c, 'YYYY-MM-DD HH24')"],
        "week": ["to_char(date_trunc('week', c), 'YYYY-MM-DD')"],
    },
}
"""By engine and period, the expressions of a column c that mean it. The first one is written, and all are read."""
PERIODS = frozenset(_FORMS["sqlite"])


def grain_of(period: str) -> str:
    """The grain that the model must list for a period."""
    return period.partition("_")[0]


def kind_of_period(period: str) -> Kind:
    """What the values of a period are."""
    kinds: dict[str, Kind] = {"": "text", "start": "time", "number": "number"}
    return kinds[period.partition("_")[2]]


def write_period(period: str, column: exp.Expr, dialect: str) -> exp.Expr:
    """The expression for a period of a column."""
    return _replace_columns(_parse(_FORMS[dialect][period][0], dialect), column)


def read_period(node: exp.Expr, dialect: str) -> tuple[exp.Column, str] | None:
    """The column and the period that an expression stands for; None if it is none."""
    columns = list(node.find_all(exp.Column))
    if not columns or node is columns[0] or any(one != columns[0] for one in columns):
        return None
    period = _index_forms(dialect).get(_spell(node, dialect))
    return (columns[0], period) if period else None


@cache
def _index_forms(dialect: str) -> dict[str, str]:
    forms = reversed(_FORMS[dialect].items())  # of two periods with one form, the first
    return {_spell(_parse(text, dialect), dialect): period for period, texts in forms for text in texts}


@cache
def _parse(text: str, dialect: str) -> exp.Expr:
    found: exp.Expr = dialect_named(dialect).parse(f"SELECT {text}").expressions[0]
    return found


def _replace_columns(tree: exp.Expr, column: exp.Expr) -> exp.Expr:
    return tree.transform(lambda node: column.copy() if isinstance(node, exp.Column) else node)


def _spell(node: exp.Expr, dialect: str) -> str:
    """The name of a grain may be in any letter case. A format may not: %m is the month, and %M the minute."""
    tree = _replace_columns(node, exp.column("c"))
    for word in tree.find_all(exp.Literal, exp.Var):
        if word.name.lower() in GRAINS:
            word.set("this", word.name.lower())
    return tree.sql(dialect=dialect, comments=False)
