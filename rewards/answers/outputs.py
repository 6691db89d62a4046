"""Follows the columns of a result back through a syntax tree: to stored cells, or to values that the query writes.

Each node is visited at most twice. Conditions are not evaluated.
"""

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field

from sqlglot import exp

_COUNTING = frozenset("count sum total row_number rank dense_rank percent_rank cume_dist ntile".split())
"""Functions that depend on the rows, whatever their arguments are."""
_COMPUTING = frozenset({"avg", "length", "instr"})
"""Functions whose result is none of their arguments."""
_CHOOSING = frozenset("coalesce ifnull min max greatest least replace concat printf format".split())
"""Functions whose result may be any of their arguments. That of others comes from the first."""
_Step = tuple[exp.Expr, bool]
"""A node, and whether its value reaches the result as it is."""


@dataclass(kw_only=True, slots=True)
class Outputs:
    """Where the values of a result come from."""

    reads: bool = False
    """One of them depends on stored rows."""
    written: set[str] = field(default_factory=set)
    """Literals that can reach the result."""
    columns: set[str] = field(default_factory=set)
    """Names of the stored columns whose cells can reach it, in lower case."""
    labels: set[str] = field(default_factory=set)
    """Literals between which stored rows decide, as in CASE WHEN age > 3 THEN 'yes' ELSE 'no' END."""


class Tracer:
    """Traces the queries of one tree. `stored` has the database's column names in lower case. `is_label` says which
    texts may be the outcomes of a decision.
    """

    def __init__(self, tree: exp.Expr, stored: Collection[str], is_label: Callable[[str], bool]) -> None:
        self._common = {cte.alias.lower(): cte for cte in tree.find_all(exp.CTE)}
        self._stored = {*stored, "*"}
        self._names = {*stored, "rowid", "oid", "_rowid_"} | {
            name.lower()
            for node in tree.find_all(exp.Alias, exp.TableAlias)
            for name in (
                [node.alias] if isinstance(node, exp.Alias) else [one.name for one in node.args.get("columns") or ()]
            )
        }
        self._is_label = is_label

    def literal(self, node: exp.Expr) -> str | None:
        """The text of a literal; None for other nodes. SQLite reads "text" as one where it names no column."""
        if isinstance(node, exp.Literal):
            return node.name
        if isinstance(node, exp.Neg) and isinstance(node.this, exp.Literal):
            return f"-{node.this.name}"
        if isinstance(node, exp.Column) and not node.table and isinstance(node.this, exp.Identifier):
            return node.name if node.this.quoted and node.name.lower() not in self._names else None
        return None

    def trace(self, query: exp.Expr) -> Outputs:
        """The outputs of one query of the tree."""
        found, seen = Outputs(), set[tuple[int, bool]]()
        waiting: list[_Step] = [(query, True)]
        while waiting:
            node, direct = waiting.pop()
            if (id(node), direct) not in seen:
                seen.add((id(node), direct))
                waiting += self._follow(node, direct, found)
        return found

    def _follow(self, node: exp.Expr, direct: bool, found: Outputs) -> list[_Step]:
        """Notes what a node itself gives. Returns the nodes from which its value comes."""
        if (text := self.literal(node)) is not None:
            found.written.update([text] * direct)
            return []
        if isinstance(node, exp.Column | exp.Star):
            return [(one, direct) for one in self._resolve(node, direct, found)]
        if isinstance(node, exp.Select | exp.SetOperation | exp.Subquery):
            if not direct:  # whether it has rows may be all that counts
                found.reads |= any(one.args.get("where") for one in branches(node))
            return [(one, direct) for branch in branches(node) for one in _projections(branch)]
        if direct and (outcomes := _outcomes(node)):
            return self._decide(node, outcomes, found)
        if isinstance(node, exp.Anonymous):
            return self._call(node, direct, found)
        if isinstance(node, exp.Window | exp.Filter):
            return [(node.this, direct)]
        if self._cancels(node):
            return []
        found.reads |= isinstance(node, exp.Exists | exp.Count | exp.Table)
        computes = isinstance(node, exp.Binary | exp.Predicate | exp.Not) and not isinstance(node, exp.DPipe)
        return [(one, direct and not computes) for one in node.iter_expressions()]

    def _resolve(self, node: exp.Expr, direct: bool, found: Outputs) -> list[exp.Expr]:
        """The expressions of subqueries that a column or a star stands for. Notes it if it is a stored one."""
        name = "*" if node.is_star else node.name.lower()
        qualifier = node.table.lower() if isinstance(node, exp.Column) else ""
        meant: list[exp.Expr] = []
        stored = False
        for source in _sources(node.find_ancestor(exp.Select)):
            if qualifier and source.alias_or_name.lower() != qualifier:
                continue
            derived = self._common.get(source.name.lower()) if isinstance(source, exp.Table) else source
            if derived is not None:
                meant += _named(derived, name)
            elif isinstance(source.this, exp.Anonymous) and name not in self._names:
                meant.append(source.this)
            else:
                stored = True
        # A common table that hides a stored one, or reads itself, leads back to the node.
        if not meant or (stored and name in self._stored) or any(one is node for one in meant):
            found.reads = True
            found.columns.update([name] * direct)
        return meant

    def _decide(self, node: exp.Expr, outcomes: list[exp.Expr], found: Outputs) -> list[_Step]:
        texts = {self.literal(one) for one in outcomes}
        labels = {text for text in texts if text is not None and self._is_label(text)}
        select = node.find_ancestor(exp.Select) or node
        if len(labels) == len(texts) > 1 and any(self.literal(one) is None for one in select.find_all(exp.Column)):
            found.labels |= labels
            return [(node, False)]
        return [(one, True) for one in outcomes]

    def _call(self, node: exp.Anonymous, direct: bool, found: Outputs) -> list[_Step]:
        name, arguments = node.name.lower(), node.expressions
        if name == "count" and direct:  # of a subquery with a LIMIT, which then is the count
            limits = (
                source.this.args.get("limit")
                for source in _sources(node.find_ancestor(exp.Select))
                if isinstance(source, exp.Subquery)
            )
            found.written.update(limit.expression.name for limit in limits if isinstance(limit, exp.Limit))
        if name in _COUNTING or name in _COMPUTING:
            found.reads |= name in _COUNTING
            return [(one, False) for one in arguments]
        if name in ("coalesce", "ifnull"):  # the usual way to write that a sum of no rows is 0
            arguments = [one for one in arguments if self.literal(one) != "0"]
        return [(one, direct and (place == 0 or name in _CHOOSING)) for place, one in enumerate(arguments)]

    def _cancels(self, node: exp.Expr) -> bool:
        """Whether a computation has the same value for all operands: x * 0, x - x, x / x."""
        if isinstance(node, exp.Mul):
            return any(self.literal(one) in ("0", "0.0") for one in (node.left, node.right))
        return isinstance(node, exp.Sub | exp.Div) and node.left == node.right


def branches(query: exp.Expr) -> Iterator[exp.Expr]:
    """The SELECTs and VALUES whose rows can be in the result of a query."""
    waiting = [query]
    while waiting:
        node = waiting.pop()
        if isinstance(node, exp.SetOperation):
            waiting += [node.left] if isinstance(node, exp.Except) else [node.right, node.left]
        elif isinstance(node, exp.Subquery | exp.CTE):
            waiting.append(node.this)
        else:
            yield node


def _projections(branch: exp.Expr) -> list[exp.Expr]:
    return branch.expressions if isinstance(branch, exp.Select) else [branch]


def _sources(select: exp.Expr | None) -> list[exp.Expr]:
    if select is None:
        return []
    return [one.this for one in (select.args.get("from_"), *(select.args.get("joins") or ())) if one is not None]


def _named(derived: exp.Expr, name: str) -> list[exp.Expr]:
    """The expressions of a subquery or common table that can be its column of this name."""
    parts = list(branches(derived))
    if name == "*" or not isinstance(parts[0], exp.Select):
        return [one for part in parts for one in _projections(part)]
    first = parts[0].expressions
    names = [one.lower() for one in derived.alias_column_names or [one.alias_or_name for one in first]]
    if name not in names:
        return [one for one in first if one.is_star]
    place = names.index(name)
    return [own[min(place, len(own) - 1)] for own in map(_projections, parts) if own]


def _outcomes(node: exp.Expr) -> list[exp.Expr]:
    """The values between which a CASE or an IIF chooses; none for other nodes."""
    if isinstance(node, exp.Case):
        values = [*(one.args["true"] for one in node.args["ifs"]), node.args.get("default")]
    elif isinstance(node, exp.If):
        values = [node.args["true"], node.args.get("false")]
    else:
        values = node.expressions[1:] if isinstance(node, exp.Anonymous) and node.name.lower() in ("iif", "if") else []
    return [one for one in values if one is not None]
