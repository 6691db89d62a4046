"""Says in one English sentence what a query returns. It is made from the query's tree, so it tells what the query does,
also where that is not what was asked. A part that has no words here is quoted as SQL.
"""

from collections.abc import Callable, Sequence
from typing import Any

from sqlglot import exp

from curation.grow.english import make_plural
from rewards.sql.dialect import dialect_named
from rewards.sql.query import ParseFailure
from rewards.words import spoken

MAX_CHARS = 400
"""A longer sentence says less of its subqueries, the innermost first."""
_AGGREGATES = {"sum": "total", "total": "total", "avg": "average", "min": "lowest", "max": "highest"}
_PERIODS = {"%Y": "year", "%m": "month", "%d": "day", "%Y-%m": "month", "%Y-%m-%d": "day", "%H": "hour"}
_PARTS: dict[type[exp.Expr], str] = {
    exp.Select: "expressions distinct from_ joins where group having qualify order limit offset with_",
    exp.SetOperation: "this expression distinct order limit offset",
    exp.Subquery: "this alias",
    exp.Table: "this db catalog alias",
    exp.Distinct: "expressions",
    exp.Group: "expressions",
    exp.Limit: "expression",
    exp.Fetch: "",
    exp.Star: "",
}
"""The parts of each kind of node that the sentence tells."""
_BETWEEN: dict[type[exp.Expr], str] = {
    exp.EQ: "is",
    exp.Is: "is",
    exp.NEQ: "is not",
    exp.GT: "is above",
    exp.GTE: "is at least",
    exp.LT: "is below",
    exp.LTE: "is at most",
    exp.Like: "is like",
    exp.ILike: "is like",
    exp.And: "and",
    exp.Or: "or",
    exp.Add: "plus",
    exp.Sub: "minus",
    exp.Mul: "times",
    exp.Div: "divided by",
    exp.Union: "together with",
    exp.Intersect: "that are also among",
    exp.Except: "without",
}


def describe_query(sql: str, dialect: str) -> str:
    """'' for a query that cannot be parsed, or that has a clause for which there are no words.

    >>> describe_query("SELECT count(*) FROM orders WHERE status = 'open'", "sqlite")
    "the number of orders whose status is 'open'"
    """
    try:
        tree = dialect_named(dialect).parse(sql)
        if not all(map(_is_told, tree.walk())):
            return ""
        told = (_Teller(dialect, depth).tell(tree) for depth in (4, 3, 2, 1))
        return next((one for one in told if len(one) <= MAX_CHARS), None) or _Teller(dialect, 1).tell(tree)
    except (ParseFailure, RecursionError):
        return ""


def _is_told(node: exp.Expr) -> bool:
    """Whether the sentence would say all that this node does. None is better than one that says something else."""
    if isinstance(node, exp.Join) and (
        node.side not in ("", "LEFT") or node.kind not in ("", "INNER", "OUTER", "CROSS")
    ):
        return False
    known = next((parts for kind, parts in _PARTS.items() if isinstance(node, kind)), None)
    return known is None or {name for name, value in node.args.items() if value} <= set(known.split())


def _list(parts: Sequence[str]) -> str:
    return " and ".join(filter(None, (", ".join(parts[:-1]), *parts[-1:])))


class _Teller:
    """`depth`: the levels of SELECT that are told."""

    def __init__(self, dialect: str, depth: int) -> None:
        self._dialect, self._depth = dialect, depth
        self._by_kind: dict[type[exp.Expr], Callable[[Any], str]] = {
            exp.Select: self._select,
            exp.Column: self._column,
            exp.Not: self._not,
            exp.Star: lambda node: "all columns",
            exp.Null: lambda node: "missing",
            exp.Alias: lambda node: self.tell(node.this),
            exp.Cast: lambda node: self.tell(node.this),
            exp.Paren: lambda node: f"({self.tell(node.this)})",
            exp.Subquery: lambda node: f"({self.tell(node.this)})",
            exp.Exists: lambda node: f"there is any of ({self.tell(node.this)})",
            exp.Distinct: lambda node: f"different {_list([self.tell(one) for one in node.expressions])}",
            exp.In: lambda node: f"{self.tell(node.this)} is among {self._among(node)}",
            exp.Between: lambda node: "{} is between {} and {}".format(
                *(self.tell(node.args[part]) for part in ("this", "low", "high"))
            ),
        }

    def tell(self, node: exp.Expr) -> str:
        if type(node) in _BETWEEN:
            verb = _BETWEEN[type(node)]
            verb = verb.replace("is", "is not") if node.args.get("negate") else verb
            return f"{self.tell(node.this)} {verb} {self.tell(node.expression)}{self._order(node)}"
        if type(node) in self._by_kind:
            return self._by_kind[type(node)](node)
        return self._call(node) if isinstance(node, exp.Func) else node.sql(self._dialect, comments=False)

    def _select(self, select: exp.Select) -> str:
        if not (outputs := [self.tell(one) for one in select.expressions]):  # PostgreSQL allows that
            return select.sql(self._dialect, comments=False)
        rows = self._rows(select)
        if outputs == ["number of rows"] and rows:
            said = f"the number of {rows}"
        else:
            article = "the different " if select.args.get("distinct") else "the "
            asks = all(isinstance(one.unalias(), exp.Predicate) for one in select.expressions)
            bare = isinstance(select.expressions[0].unalias(), exp.Literal) or outputs[0].startswith(("all ", "("))
            article = "whether the " if asks else "" if bare else article
            said = f"{article}{_list(outputs)}" + (f"{', for' if asks else ' of'} the {rows}" if rows else "")
        if select.parent_select is not None and _depth_of(select) > self._depth:
            return f"{said} ..."
        if where := select.args.get("where"):
            first = where.this
            while isinstance(first, exp.Binary | exp.In | exp.Between | exp.Not):
                first = first.this
            said += f" {'whose' if isinstance(first, exp.Column) else 'where'} {self.tell(where.this)}"
        if group := select.args.get("group"):
            said += f", for each {_list([self._key(one, select) for one in group.expressions]) or 'group'}"
        for clause in filter(None, map(select.args.get, ("having", "qualify"))):
            said += f", if the {self.tell(clause.this)}"
        named = [f"{spoken(one.alias)} is ({self.tell(one.this)})" for one in select.ctes]
        return said + self._order(select) + (f", where {_list(named)}" if named else "")

    def _rows(self, select: exp.Select) -> str:
        """What FROM reads. Equal columns of a join go without saying, and any other condition is told."""
        first = select.args.get("from_")
        joined, combined = list[str](), list[str]()
        for join in select.args.get("joins") or ():
            on = join.args.get("on")
            parts = (on.flatten() if isinstance(on, exp.And) else [on]) if on and on != exp.true() else []
            more = [self.tell(one) for one in parts if not _joins_columns(one)]
            told = self._source(join.this) + " (if any)" * bool(join.side) + (f" where {_list(more)}" if more else "")
            is_joined = any(map(_joins_columns, parts)) or join.args.get("using") or join.method
            (joined if is_joined else combined).append(told)
        said = self._source(first.this) if first else ""
        return (
            said + f" joined to {_list(joined)}" * bool(joined) + f" combined with {_list(combined)}" * bool(combined)
        )

    def _source(self, node: exp.Expr) -> str:
        return (
            make_plural(spoken(node.name))
            if isinstance(node, exp.Table) and node.name
            else f"rows of {self.tell(node)}"
        )

    def _order(self, query: exp.Expr) -> str:
        order, limit, offset = (query.args.get(name) for name in ("order", "limit", "offset"))
        count = limit and limit.expression
        keys = [(self._key(one.this, query), one.args.get("desc")) for one in (order.expressions if order else ())]
        ends = _list([f"the {'highest' if falling else 'lowest'} {key}" for key, falling in keys])
        skipped = f", after skipping {self.tell(offset.expression)}" if offset else ""
        if not count:
            return (f", with {ends} first" if keys else "") + skipped
        many = "one" if self.tell(count) == "1" else self.tell(count)
        return f", only the {many} with {ends}{skipped}" if keys else f", only the first {many}{skipped}"

    def _key(self, key: exp.Expr, query: exp.Expr) -> str:
        """A number in GROUP BY or ORDER BY is the place of an output."""
        if key.is_int and isinstance(query, exp.Select) and 0 < int(key.name) <= len(query.expressions):
            return self.tell(query.expressions[int(key.name) - 1])
        return self.tell(key)

    def _column(self, column: exp.Column) -> str:
        """With its table's name if the SELECT has several tables, and the name does not say so already."""
        name, select = "all columns" if column.is_star else spoken(column.name), column.parent_select
        if select is None or not select.args.get("joins") or not column.table:
            return name
        tables = [one for one in select.find_all(exp.Table) if one.parent_select is select]
        own = next((one for one in tables if one.alias_or_name.casefold() == column.table.casefold()), None)
        if own is None:
            return name
        owner = spoken(own.name if sum(one.name == own.name for one in tables) == 1 else own.alias_or_name)
        return f"{name} of {owner}" if column.is_star else name if name.startswith(owner) else f"{owner} {name}"

    def _not(self, node: exp.Not) -> str:
        inner = node.this
        if isinstance(inner, exp.In | exp.Is | exp.Like | exp.ILike | exp.Between):
            subject = self.tell(inner.this)
            return f"{subject} is not{self.tell(inner).removeprefix(f'{subject} is')}"
        return (
            f"there is none of ({self.tell(inner.this)})"
            if isinstance(inner, exp.Exists)
            else f"not {self.tell(inner)}"
        )

    def _among(self, node: exp.In) -> str:
        query = node.args.get("query") or node.args.get("field")
        return self.tell(query) if query else _list([self.tell(one) for one in node.expressions])

    def _call(self, call: exp.Expr) -> str:
        anonymous = isinstance(call, exp.Anonymous)
        name, given = (call.name, call.expressions) if anonymous else (call.key, list(call.iter_expressions()))
        name = name.lower()
        if name == "count":
            counted = self.tell(given[0]) if given and not isinstance(given[0], exp.Star | exp.Literal) else ""
            return f"number of {counted} values" if counted else "number of rows"
        if name in _AGGREGATES and len(given) == 1:
            return f"{_AGGREGATES[name]} {self.tell(given[0])}"
        if name == "strftime" and len(given) == 2 and given[0].name in _PERIODS:
            return f"{_PERIODS[given[0].name]} of {self.tell(given[1])}"
        return f"{name}({', '.join(map(self.tell, given))})" if anonymous else call.sql(self._dialect, comments=False)


def _joins_columns(condition: exp.Expr) -> bool:
    left, right = condition.args.get("this"), condition.args.get("expression")
    if not (isinstance(condition, exp.EQ) and isinstance(left, exp.Column) and isinstance(right, exp.Column)):
        return False
    return not left.table or left.table != right.table


def _depth_of(select: exp.Expr | None) -> int:
    return 0 if select is None else 1 + _depth_of(select.parent_select)
