"""A query as a tree of parts that can be exchanged: of each SELECT its outputs, tables, conditions, grouping and order.

Aliases of tables give way to the tables' names, and columns get their table, so that a part means the same in every
query. A table that a SELECT reads twice, or that an inner one reads again and refers to, keeps a numbered alias.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from selection.lookup.literals import bare
from selection.lookup.slots import Slot

CLAUSES = ("select", "from", "where", "group", "order")
MAX_DEPTH = 40
"""Of brackets. A deeper query is not split into parts."""
_STARTS = {name: name for name in CLAUSES} | {"having": "group", "limit": "order"}
_ENDS = frozenset({"union", "intersect", "except", ";"})
_AFTER_TABLE = frozenset("on using join inner left right full cross natural outer , ) ( indexed not".split())
_BEFORE_BRACKET = frozenset(
    "select from where and or not in as on join over exists by when then else having union all except intersect "
    "between distinct using filter".split()
)
_NAME = re.compile(r'[^\W\d]|["`\[]')


class Column(NamedTuple):
    """A column with its table, both as they are written."""

    table: str
    name: str


Item: TypeAlias = "str | Slot | Column | Select"


def key_of(item: Item) -> str:
    """The same text for items that differ only in the case and quotes of names."""
    if isinstance(item, str):
        return item if item[0] == "'" else bare(item)
    return _column_key(item) if isinstance(item, Column) else item.key


@lru_cache(maxsize=10_000)
def _column_key(column: Column) -> str:
    return f"{bare(column.table)}.{bare(column.name)}"


class Part:
    """A clause with its keywords, or one condition of WHERE without them."""

    __slots__ = ("clause", "columns", "inner", "items", "key")

    def __init__(self, clause: str, items: Sequence[Item]) -> None:
        self.clause, self.items = clause, tuple(items)
        keys = list(map(key_of, items))
        self.key = " ".join(keys)
        self.columns = {key: item for key, item in zip(keys, items, strict=True) if isinstance(item, Column)}
        self.inner = tuple(item for item in items if isinstance(item, Select))


class Select:
    """`tables` has the names by which its parts refer to what it reads. The order of conditions is not in `key`."""

    __slots__ = ("key", "parts", "tables")

    def __init__(self, parts: Iterable[Part], tables: frozenset[str]) -> None:
        self.parts = tuple(sorted(parts, key=lambda part: CLAUSES.index(part.clause)))
        self.tables = tables
        conditions = " and ".join(sorted(part.key for part in self.parts if part.clause == "where"))
        keys = [part.key for part in self.parts if part.clause != "where"]
        self.key = " ".join([*keys[:2], f"where {conditions}", *keys[2:]] if conditions else keys)


@dataclass(slots=True)
class _Scope:
    names: dict[str, str] = field(default_factory=dict)
    """The new name of each alias and table."""
    tables: dict[str, str] = field(default_factory=dict)
    """The table of each new name; '' for a subquery."""


def parse_parts(tokens: Sequence[str | Slot], columns: Mapping[str, set[str]]) -> Part:
    """The whole query as one part. `columns` has the columns of each table; without them, columns stay as they are."""
    tokens = [token for token in tokens if token != ";"]
    parser = _Parser(tokens, columns)
    return Part("query", parser.items(0, len(tokens), ()) if parser.balanced else tokens)


class _Parser:
    def __init__(self, tokens: Sequence[str | Slot], columns: Mapping[str, set[str]]) -> None:
        self._tokens, self._columns = tokens, columns
        self._low = [token.lower() if isinstance(token, str) else "?" for token in tokens] + ["", ""]
        self._outputs = {bare(self._low[at + 1]) for at, word in enumerate(self._low) if word == "as"}
        self._renamed: dict[int, tuple[str, ...]] = {}
        self._aliases = 0
        self._closing: dict[int, int] = {}
        opened: list[int] = []
        self.balanced = self._low.count("(") == self._low.count(")")
        for at, word in enumerate(self._low):
            if word == "(":
                opened.append(at)
                self.balanced &= len(opened) <= MAX_DEPTH
            elif word == ")" and opened:
                self._closing[opened.pop()] = at
        self.balanced &= not opened

    def items(self, at: int, end: int, scopes: tuple[_Scope, ...]) -> list[Item]:
        found: list[Item] = []
        while at < end:
            token, word = self._tokens[at], self._low[at]
            if word == "select" and at not in self._renamed:
                select, at = self._select(at, end, scopes)
                found.append(select)
                continue
            if at in self._renamed:
                found += self._renamed[at]
            elif isinstance(token, Slot) or not scopes:
                found.append(token)
            elif self._low[at + 1] == "." and at + 1 not in self._renamed and isinstance(name := self._at(at + 2), str):
                owner = bare(word)
                found.append(Column(next((one.names[owner] for one in scopes if owner in one.names), token), name))
                at += 2
            else:
                found.append(self._qualified(at, token, scopes[0]))
            at += 1
        return found

    def _at(self, at: int) -> str | Slot | None:
        return self._tokens[at] if at < len(self._tokens) else None

    def _qualified(self, at: int, token: str, scope: _Scope) -> Item:
        name = bare(token)
        owners = [new for new, table in scope.tables.items() if name in self._columns.get(table, ())]
        if len(owners) != 1 or name in self._outputs or self._low[at - 1] in ("::", "."):
            return token
        after = self._low[at + 1]
        is_keyword = after in ("(", "by") or after[:1] == "'" or self._low[at - 2] == "extract"
        return token if is_keyword else Column(owners[0], token)

    def _top(self, at: int, end: int) -> Iterator[int]:
        """The places outside of brackets, up to the end of the SELECT."""
        while at < end and self._low[at] != ")" and self._low[at] not in _ENDS:
            yield at
            at = self._closing.get(at, at) + 1

    def _select(self, start: int, end: int, outer: tuple[_Scope, ...]) -> tuple[Select, int]:
        clauses: dict[str, list[int]] = {}
        clause = "select"
        for at in self._top(start, end):
            following = _STARTS.get(self._low[at], clause)
            if CLAUSES.index(following) > CLAUSES.index(clause) and self._low[at - 1 : at + 1] != ["distinct", "from"]:
                clause = following
            clauses.setdefault(clause, []).append(at)
            end = self._closing.get(at, at) + 1
        scope = self._scope(clauses.get("from", []), start, end)
        self._renamed[start] = (str(self._tokens[start]),)
        parts = []
        for clause, places in clauses.items():
            for run in self._conditions(places[1:]) if clause == "where" else [places]:
                items = self.items(run[0], self._closing.get(run[-1], run[-1]) + 1, (scope, *outer))
                either = clause == "where" and any(self._low[at] == "or" for at in run)
                parts.append(Part(clause, ["(", *items, ")"] if either else items))
        return Select(parts, frozenset(map(bare, scope.tables))), end

    def _conditions(self, places: Sequence[int]) -> list[Sequence[int]]:
        if any(self._low[at] in ("or", "case") for at in places):
            return [places]
        runs: list[list[int]] = [[]]
        between = False
        for at in places:
            if self._low[at] == "and" and not between:
                runs.append([])
            else:
                runs[-1].append(at)
                between = self._low[at] == "between" or (between and self._low[at] != "and")
        return [run for run in runs if run]

    def _scope(self, places: Sequence[int], start: int, end: int) -> _Scope:
        low, scope, read = self._low, _Scope(), []
        for at in (at + 1 for at in places if low[at] in ("from", "join", ",") and at + 1 < end):
            last = self._closing.get(at, at + 2 if low[at + 1] == "." else at)
            alias = last + 1 + (low[last + 1 : last + 2] == ["as"])
            if last < end and (low[at] == "(" or (_NAME.match(low[last]) and low[last + 1] != "(")):
                named = alias in places and low[alias] not in _AFTER_TABLE
                read.append((at, last, alias if named else last, "" if low[at] == "(" else bare(low[last])))
        for at, last, alias, table in read:
            old, new = bare(low[alias]), str(self._tokens[last])
            self._renamed |= {place: (str(self._tokens[place]),) for place in range(at, last + 1) if table}
            if alias != last:
                self._renamed |= dict.fromkeys(range(last + 1, alias + 1), ())
                if not table or [one[3] for one in read].count(table) > 1 or self._is_hidden(old, table, start, end):
                    self._aliases += 1
                    new = f"q{self._aliases}"
                    self._renamed[alias] = ("AS", new)
            if table or alias != last:
                scope.names[old], scope.tables[new] = new, table
        return scope

    def _is_hidden(self, alias: str, table: str, start: int, end: int) -> bool:
        """Whether the table's name would mean another reading of it somewhere, in place of the alias."""
        low = self._low
        for at, close in self._closing.items():
            if start < at < end and low[at + 1] == "select":
                inside = [bare(word) for word in low[at:close]]
                uses = [inside[place + 1 : place + 2] == ["."] for place, word in enumerate(inside) if word == alias]
                if table in inside and uses and all(uses):
                    return True
        return any(bare(low[at]) == table and low[at + 1] == "." for at in range(start, end)) and alias != table


def flatten(items: Iterable[Item]) -> Iterator[str | Slot]:
    """The tokens of a query."""
    for item in items:
        if isinstance(item, Select):
            previous = ""
            for part in item.parts:
                if part.clause == "where":
                    yield "AND" if previous == "where" else "WHERE"
                previous = part.clause
                yield from flatten(part.items)
        else:
            yield f"{item.table}.{item.name}" if isinstance(item, Column) else item


def join_tokens(tokens: Iterable[str]) -> str:
    """Tokens as a query, with the usual spaces."""
    written, previous = [], "("
    for token in tokens:
        is_call = token == "(" and previous.isidentifier() and previous.lower() not in _BEFORE_BRACKET
        joined = is_call or previous in ("(", ".", "::") or token in (")", ",", ".", "::", ";")
        written.append(token if joined else f" {token}")
        previous = token
    return "".join(written)
