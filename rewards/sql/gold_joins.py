"""The joins that gold queries make. A database often declares no key for them, or several."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from sqlglot import exp

from rewards.sql.completion import LEADING_SPACE
from rewards.sql.dialect import Dialect
from rewards.sql.keys import Key, declared_keys
from rewards.sql.query import ParseFailure
from rewards.sql.repair.scopes import Catalog, Source, owners, sources_of
from rewards.sql.repair.text import Text
from rewards.sql.schema import DatabaseSchema, fold

Place = tuple[str, str]
"""A table and one of its columns, folded."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Equality:
    """A condition that every row of a SELECT meets, and that equates columns of two different tables."""

    node: exp.EQ
    left: Place
    right: Place


def conjuncts(condition: exp.Expr | None) -> list[exp.Expr]:
    """The parts that AND joins, outside of brackets."""
    if isinstance(condition, exp.And):
        return [*conjuncts(condition.this), *conjuncts(condition.expression)]
    return [] if condition is None else [condition]


def join_equalities(select: exp.Select, sources: Sequence[Source]) -> Iterator[Equality]:
    """Those of ON and WHERE, in the order of the text."""
    where = select.args.get("where")
    conditions = [*(join.args.get("on") for join in select.args.get("joins") or ()), where and where.this]
    for part in (part for condition in conditions for part in conjuncts(condition)):
        if isinstance(part, exp.EQ):
            left, right = _place(part.this, sources), _place(part.expression, sources)
            if left and right and left[0] != right[0]:
                yield Equality(node=part, left=left, right=right)


def seen_keys(sqls: Iterable[str], schema: DatabaseSchema, dialect: Dialect) -> tuple[Key, ...]:
    """The joins of these queries, the most used first. All equalities between two tables of a SELECT are one key. A
    query that cannot be parsed has none.

    >>> seen_keys(["SELECT 1 FROM dog AS d JOIN owner ON d.owner_id = owner.id"], schema, dialect)  # doctest: +SKIP
    (Key(child='dog', parent='owner', columns=(('owner_id', 'id'),), inferred=False),)
    """
    catalog, counts = Catalog(schema=schema, dialect=dialect), Counter[frozenset[tuple[Place, Place]]]()
    for sql in sqls:
        counts.update(_joins_of(sql.lstrip(LEADING_SPACE), catalog))
    declared = {_pairs_of(key): key for key in declared_keys(schema)}
    return tuple(declared.get(pairs) or _key_of(pairs, schema) for pairs, _ in counts.most_common())


def _place(node: exp.Expr, sources: Sequence[Source]) -> Place | None:
    found = owners(node, sources) if isinstance(node, exp.Column) else []
    table = found[0].table if len(found) == 1 else None
    if table is None or all(fold(column.name) != fold(node.name) for column in table.columns):  # such as rowid
        return None
    return fold(table.name), fold(node.name)


def _joins_of(sql: str, catalog: Catalog) -> Iterator[frozenset[tuple[Place, Place]]]:
    try:
        tree = catalog.dialect.parse(sql)
    except ParseFailure:
        return
    for select in tree.find_all(exp.Select):
        sources = sources_of(select, catalog, Text(sql=sql, dialect=catalog.dialect.name))
        tables = Counter(fold(one.table.name) for one in sources if one.table is not None)
        by_tables: dict[tuple[str, str], set[tuple[Place, Place]]] = {}
        for one in join_equalities(select, sources):
            left, right = sorted((one.left, one.right))
            if tables[left[0]] == tables[right[0]] == 1:  # the joins of a table in two roles are not one key
                by_tables.setdefault((left[0], right[0]), set()).add((left, right))
        yield from map(frozenset, by_tables.values())


def _pairs_of(key: Key) -> frozenset[tuple[Place, Place]]:
    ends = (((key.child, fold(own)), (key.parent, fold(other))) for own, other in key.columns)
    return frozenset((min(pair), max(pair)) for pair in ends)


def _key_of(pairs: frozenset[tuple[Place, Place]], schema: DatabaseSchema) -> Key:
    """The parent is the table whose primary key is joined, if there is one."""
    columns = {(fold(table.name), fold(one.name)): one for table in schema.tables for one in table.columns}
    ends = sorted(pairs)
    table = ends[0][0][0]
    if {left for left, _ in ends} == {place for place, one in columns.items() if place[0] == table and one.primary_key}:
        ends = [(right, left) for left, right in ends]
    joined = tuple((columns[own].name, columns[other].name) for own, other in ends)
    return Key(child=ends[0][0][0], parent=ends[0][1][0], columns=joined)
