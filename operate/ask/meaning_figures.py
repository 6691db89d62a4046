"""Recognises the usual ways to write a figure: totals, shares, growth, and amounts that are stored as text.

Every engine's parser keeps a function under its own name, so the trees are the same for all four.
"""

from collections.abc import Callable
from dataclasses import dataclass

from sqlglot import exp

Tell = Callable[[exp.Expr], str]
"""Puts a part of a query into words."""
_CLEANING = frozenset("replace regexp_replace regexp_substr translate trim ltrim rtrim btrim nullif".split())
_CLEANING_NODES = (exp.Cast, exp.DataType, exp.DataTypeParam, exp.Paren, exp.Trim, exp.Literal, exp.Identifier)


@dataclass(frozen=True, kw_only=True, slots=True)
class Total:
    """A sum or a count, as of `sum(CASE WHEN condition THEN amount END)`."""

    amount: exp.Expr | None
    """None: the rows are counted."""
    condition: exp.Expr | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    """Two totals of the same amount, of which `part` is measured against `base`."""

    part: Total
    base: Total


def split_call(node: exp.Expr) -> tuple[str, list[exp.Expr]]:
    """The name of a function in lower case, and its arguments; '' for any other node."""
    return (node.name.lower(), node.expressions) if isinstance(node, exp.Anonymous) else ("", [])


def strip_casts(node: exp.Expr) -> exp.Expr:
    """Without the brackets and casts around it."""
    while isinstance(node, exp.Cast | exp.Paren):
        node = node.this
    return node


def is_number(node: exp.Expr, number: int) -> bool:
    node = strip_casts(node)
    return isinstance(node, exp.Literal) and node.is_number and node.name.removesuffix(".0") == str(number)


def find_cleaned(node: exp.Expr) -> exp.Column | None:
    """The column that a cast reads as a number or a date, after characters such as `$` were taken out of its text."""
    if isinstance(node, exp.Case) and len(node.args["ifs"]) == 1 and not node.args.get("default"):
        [branch] = node.args["ifs"]
        test, column = branch.this, find_cleaned(branch.args["true"])
        has_digit = isinstance(test, exp.Glob) and test.expression.name == "*[0-9]*"
        return column if has_digit and test.this == column else None
    if not isinstance(node, exp.Cast) or not all(map(_only_cleans, node.walk())):
        return None
    columns = list(node.find_all(exp.Column))
    return columns[0] if len(set(columns)) == 1 else None


def read_total(node: exp.Expr) -> Total | None:
    name, given = split_call(node := _strip_guards(node))
    if isinstance(node, exp.Filter):
        total = read_total(node.this)
        return Total(amount=total.amount, condition=node.expression.this) if total and not total.condition else None
    if name not in ("sum", "total", "count") or len(given) != 1 or isinstance(given[0], exp.Distinct):
        return None

    amount, condition = given[0], None
    has_one_test = isinstance(amount, exp.Case) and len(amount.args["ifs"]) == 1 and amount.this is None
    if has_one_test and find_cleaned(amount) is None:
        otherwise = amount.args.get("default")
        if otherwise is not None and not isinstance(otherwise, exp.Null):
            if name == "count" or not is_number(otherwise, 0):
                return None
        [branch] = amount.args["ifs"]
        amount, condition = branch.args["true"], branch.this

    if isinstance(amount, exp.Star) or is_number(amount, 1):
        return Total(amount=None, condition=condition)
    return None if name == "count" else Total(amount=amount, condition=condition)


def read_share(node: exp.Expr) -> Comparison | None:
    """As in `100.0 * sum(CASE WHEN c THEN x ELSE 0 END) / sum(x)`."""
    ratio = _read_ratio(node)
    return ratio if ratio and ratio.base.condition is None else None


def read_growth(node: exp.Expr) -> Comparison | None:
    """As in `100.0 * sum(CASE WHEN later THEN x END) / sum(CASE WHEN earlier THEN x END) - 100`."""
    if not isinstance(node, exp.Sub) or not is_number(node.expression, 100):
        return None
    ratio = _read_ratio(strip_casts(node.this))
    return ratio if ratio and ratio.base.condition is not None else None


def read_change(node: exp.Expr) -> Comparison | None:
    """As in `sum(CASE WHEN later THEN x ELSE 0 END) - sum(CASE WHEN earlier THEN x ELSE 0 END)`."""
    change = _compare(node.this, node.expression) if isinstance(node, exp.Sub) else None
    return change if change and change.base.condition is not None else None


def split_percentage(node: exp.Expr) -> tuple[exp.Expr, exp.Expr] | None:
    """The a and b of `100 * a / b`, wherever its 100 stands."""
    if isinstance(node, exp.Div) and (part := _divide_by_hundred(node.this)) is not None:
        return part, node.expression
    fraction = _divide_by_hundred(node)
    return (fraction.this, fraction.expression) if isinstance(fraction, exp.Div) else None


def say_figure(node: exp.Expr, tell: Tell) -> str:
    """'' for a node that is none of these figures."""
    if (column := find_cleaned(node)) is not None:
        return tell(column)
    name, given = split_call(node)
    is_divisor = isinstance(node.parent, exp.Div) and node.arg_key == "expression"
    if is_divisor and name == "nullif" and len(given) == 2 and is_number(given[1], 0):
        return f"({tell(given[0])})" if isinstance(given[0], exp.Binary) else tell(given[0])
    if growth := read_growth(node):
        return f"growth in percent of the {say_total(growth.part.amount, tell)} {_say_span(growth, tell)}"
    if change := read_change(node):
        return f"change in the {say_total(change.part.amount, tell)} {_say_span(change, tell)}"
    if (share := read_share(node)) and share.part.condition:
        whole = say_total(share.part.amount, tell) if share.part.amount else "rows"
        return f"percentage of the {whole} for which {tell(share.part.condition)}"
    is_bare = isinstance(node, exp.Filter) or name in ("sum", "total", "count")
    if is_bare and (total := read_total(node)):
        said = say_total(total.amount, tell)
        return f"{said} (where {tell(total.condition)})" if total.condition else said
    return ""


def say_total(amount: exp.Expr | None, tell: Tell) -> str:
    if amount is None:
        return "number of rows"
    words = tell(amount)
    if "total" in words:  # nobody says "total total"
        return f"sum of {words}s" if words.endswith("total") else f"sum of {words}"
    return f"total of {words}" if isinstance(amount, exp.Binary) else f"total {words}"


def _only_cleans(node: exp.Expr) -> bool:
    if isinstance(node, exp.Substring):  # PostgreSQL's way to keep what matches a pattern
        return node.args.get("start") is not None and node.args["start"].is_string
    return isinstance(node, (*_CLEANING_NODES, exp.Column)) or split_call(node)[0] in _CLEANING


def _say_span(pair: Comparison, tell: Tell) -> str:
    earlier, later = pair.base.condition, pair.part.condition
    assert earlier is not None
    assert later is not None
    if isinstance(earlier, exp.EQ) and isinstance(later, exp.EQ) and earlier.this == later.this:
        return f"from {tell(earlier.expression)} to {tell(later.expression)} (by {tell(later.this)})"
    return f"from the rows where {tell(earlier)} to those where {tell(later)}"


def _read_ratio(node: exp.Expr) -> Comparison | None:
    sides = split_percentage(node)
    return _compare(*sides) if sides else None


def _compare(first: exp.Expr, second: exp.Expr) -> Comparison | None:
    part, base = read_total(first), read_total(second)
    if part is None or base is None or part.condition is None or part.amount != base.amount:
        return None
    return Comparison(part=part, base=base)


def _divide_by_hundred(node: exp.Expr) -> exp.Expr | None:
    """The other factor of a product with 100."""
    if not isinstance(node := strip_casts(node), exp.Mul):
        return None
    if is_number(node.this, 100):
        return strip_casts(node.expression)
    return strip_casts(node.this) if is_number(node.expression, 100) else None


def _strip_guards(node: exp.Expr) -> exp.Expr:
    """Also without what only guards against a division by zero, or against a sum of no rows."""
    name, given = split_call(node := strip_casts(node))
    is_guard = name in ("nullif", "coalesce", "ifnull") and len(given) == 2 and is_number(given[1], 0)
    return _strip_guards(given[0]) if is_guard else node
