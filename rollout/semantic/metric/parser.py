"""Reads the metric language, with an LALR parser that lark makes from GRAMMAR."""

from functools import cache
from typing import Any

from lark import Lark, Token, Tree, UnexpectedCharacters, UnexpectedToken

from rollout.semantic.metric import nodes
from rollout.semantic.metric.nodes import MetricError

GRAMMAR = r"""
?query: select | query (UNION | INTERSECT | EXCEPT) select -> compound
select: (measures | rows) [via] [where] relations [per] [having] [order | top] [labels]
measures: many{measure} ["BY" many{field}]
rows: "ROWS" many{item} [DISTINCT]
?via: "VIA" many{step}
?where: "WHERE" any
relations: related*
related: (WITH | WITHOUT) name [where]
?per: "PER" many{field}
?having: "HAVING" any
order: "ORDER" "BY" many{sort}
top: "TOP" NUMBER ["BY" many{sort}]
?labels: "AS" "(" many{name} ")"
sort: key [ASC | DESC]
?step: name | name "." name -> reference
?item: key | name "." "*" -> star
?key: field | measure
field: name "." name ["." name] | name -> bare
measure: "MEASURE" "(" name "." name ")" -> named
    | "MEASURE" "(" name ")" -> labelled
    | "COUNT" "(" name ")" -> count
    | "COUNT" "DISTINCT" "(" name "." name ")" -> count_distinct
    | "COUNT" "DISTINCT" "(" name ")" -> count_bare
?any: all ("OR" all)*
?all: factor ("AND" factor)*
?factor: test | "NOT" factor -> negated | "(" any ")"
test: key OPERATOR operand -> compared
    | key [NOT] LIKE operand
    | key [NOT] BETWEEN operand "AND" operand
    | key [NOT] IN "(" (query | literal ("," literal)*) ")"
    | key "IS" [NOT] NULL
?operand: key | literal | "(" query ")"
literal: NUMBER -> number | TEXT -> text
name: NAME | QUOTED
many{part}: part ("," part)*

UNION: "UNION"
INTERSECT: "INTERSECT"
EXCEPT: "EXCEPT"
DISTINCT: "DISTINCT"
WITH: "WITH"
WITHOUT: "WITHOUT"
ASC: "ASC"
DESC: "DESC"
NOT: "NOT"
LIKE: "LIKE"
BETWEEN: "BETWEEN"
IN: "IN"
NULL: "NULL"
OPERATOR: "!=" | "<=" | ">=" | "=" | "<" | ">"
NAME: /[A-Za-z_][A-Za-z0-9_]*/
QUOTED: /`(?:[^`\x00]|``)+`/
TEXT: /'(?:[^'\x00]|'')*'/
NUMBER: /-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?/
%ignore /[ \t\r\n]+/
"""
CLAUSES = ("VIA", "WHERE", "WITH", "WITHOUT", "PER", "HAVING", "ORDER", "TOP", "AS")
MAX_CHARS = 20_000
MAX_DEPTH = 40
"""Levels of the parse tree. Printer, compiler and sqlglot recurse over it."""
_PLAIN: dict[str, Any] = {
    "compound": nodes.Compound,
    "field": lambda entity, column, period: nodes.Field(entity, column, (period or "").lower()),
    "reference": nodes.Field,
    "bare": lambda name: nodes.Field("", name),
    "count_bare": lambda name: nodes.CountDistinct("", name),
    "star": nodes.Star,
    "named": nodes.Named,
    "labelled": lambda name: nodes.Named("", name),
    "count": nodes.Count,
    "count_distinct": nodes.CountDistinct,
    "negated": nodes.Not,
    "number": nodes.Number,
    "text": lambda text: nodes.Text(text[1:-1].replace("''", "'")),
    "name": lambda text: text[1:-1].replace("``", "`") if text[0] == "`" else text,
    "many": lambda *parts: parts,
    "relations": lambda *parts: parts,
    "any": lambda *parts: nodes.Logic("OR", parts),
    "all": lambda *parts: nodes.Logic("AND", parts),
    "compared": lambda key, operator, operand: nodes.Test(key, operator, (operand,)),
    "related": lambda word, entity, where: nodes.Related(word == "WITH", entity, where),
    "sort": lambda key, direction: (key, direction),
    "measures": lambda items, by: {"rows": False, "items": items, "by": by or ()},
    "rows": lambda items, distinct: {"rows": True, "items": items, "distinct": bool(distinct)},
    "order": lambda keys: {"order": tuple(nodes.Sort(key, word == "DESC") for key, word in keys)},
}


@cache
def _parser() -> Lark:
    return Lark(GRAMMAR, start="query", parser="lalr", lexer="basic")


@cache
def keywords() -> frozenset[str]:
    """The words that a name can only be in backticks."""
    return frozenset(one.pattern.value for one in _parser().terminals if one.pattern.value.isalpha())


def parse(text: str) -> nodes.Query:
    """Raises MetricError.

    >>> parse("COUNT(dog)").items
    (Count(entity='dog'),)
    """
    if len(text) > MAX_CHARS:
        raise MetricError("syntax", f"a query has at most {MAX_CHARS} characters")
    try:
        query: nodes.Query = _built(_parser().parse(text), 0)
    except UnexpectedCharacters as error:
        advice = "; a text is one query, and holds no SQL" if error.char == ";" else ""
        place = f"character {(error.pos_in_stream or 0) + 1}"
        raise MetricError("syntax", f"{error.char!r} at {place} begins nothing in the language{advice}") from error
    except UnexpectedToken as error:
        raise _unexpected(error) from error
    return query


def _unexpected(error: UnexpectedToken) -> MetricError:
    token, accepted = error.token, error.accepts or error.expected
    place = f"at character {(token.start_pos or 0) + 1}"
    if token.type in CLAUSES and "$END" in accepted:
        order = "VIA, WHERE, WITH and WITHOUT, PER, HAVING, ORDER BY or TOP, AS"
        return MetricError("clause order", f"{token} {place} is out of place; the order is {order}")
    plain = {one.name: one.pattern.value for one in _parser().terminals if one.pattern.type == "str"}
    words = {"$END": "the end", "QUOTED": "a name", "OPERATOR": "a comparison"} | plain
    wanted = ", ".join(sorted({words.get(name, f"a {name.lower()}") for name in accepted}))
    found = "the query ends" if token.type == "$END" else f"{str(token)[:40]!r} stands {place}"
    return MetricError("syntax", f"{found}, where one of these is expected: {wanted}")


def _built(tree: Tree[Token] | Token | None, depth: int) -> Any:
    if not isinstance(tree, Tree):
        return None if tree is None else str(tree)
    if depth > MAX_DEPTH:
        raise MetricError("syntax", "the query is nested too deeply")
    parts = [_built(child, depth + 1) for child in tree.children]
    if tree.data == "select":
        body, via, where, related, per, having, order, labels = parts
        lists = {"via": via or (), "related": related, "per": per or (), "labels": labels or ()}
        return nodes.Select(**body, **lists, **order or {}, where=where, having=having)
    if tree.data == "top":
        if not parts[0].isdigit() or len(parts[0]) > 18:
            raise MetricError("syntax", "TOP needs a whole number of rows, of at most 18 digits")
        return {"top": int(parts[0]), "order": tuple(nodes.Sort(key, word != "ASC") for key, word in parts[1] or ())}
    if tree.data == "test":
        key, negated, word, *operands = parts
        test = nodes.Test(key, "IS NULL" if word == "NULL" else word, tuple(operands))
        return nodes.Not(test) if negated else test
    return _PLAIN[tree.data](*parts)
