"""Rewrites the SELECTs of a query that failed: their columns, their tables and their join conditions.

Nothing is executed here. A draft may still fail, and the caller keeps only those that run.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

from sqlglot import exp

from rewards.sql.keys import Key
from rewards.sql.query import ParseFailure
from rewards.sql.repair.columns import Placement, Scope, named_table, place_columns, protect_columns
from rewards.sql.repair.joins import Condition, Joined, connect, write_from
from rewards.sql.repair.keys import is_key
from rewards.sql.repair.scopes import Catalog, Source, outer_sources, own_columns, owners, sources_of
from rewards.sql.repair.text import Draft, Edits, Text, apply_edits, span_of
from rewards.sql.schema import fold

MAX_DRAFTS = 8
"""Most alternatives that are followed at each choice."""
MAX_SOURCES = 12
"""A SELECT with more is left as it is, because the choices among join paths multiply."""


def rewrite_query(sql: str, catalog: Catalog, keys: Sequence[Key]) -> list[Draft]:
    """The rewritten queries, the likeliest first; none if nothing is to be changed or the text cannot be parsed."""
    drafts = [Draft(sql=sql)]
    # Subqueries first: a table that is added to the query around them would make their columns correlated.
    for index in reversed(range(len(selects_of(sql, catalog)))):
        rewritten = {
            new.sql: Draft(sql=new.sql, changes=(*draft.changes, *new.changes))
            for draft in drafts
            for select in selects_of(draft.sql, catalog)[index : index + 1]
            for new in _rewrite_select(select, Text(sql=draft.sql, dialect=catalog.dialect.name), catalog, keys)
        }
        drafts = list(rewritten.values())[:MAX_DRAFTS]
    return [draft for draft in drafts if draft.changes]


def selects_of(sql: str, catalog: Catalog) -> list[exp.Select]:
    """The SELECTs of a query, each before its subqueries; none if the text cannot be parsed."""
    try:
        return list(catalog.dialect.parse(sql).find_all(exp.Select, bfs=False))
    except ParseFailure:
        return []


def _rewrite_select(select: exp.Select, text: Text, catalog: Catalog, keys: Sequence[Key]) -> list[Draft]:
    listed = sources_of(select, catalog, text)
    if not listed or len(listed) > MAX_SOURCES:
        return [Draft(sql=text.sql)]
    named: dict[object, Source] = {}
    for source in listed:
        if source.exists:
            named.setdefault((source.name, source.table) if source.table else source, source)
    outer = tuple(outer_sources(select, catalog, text))
    scope = Scope(select=select, text=text, catalog=catalog, keys=keys, sources=tuple(named.values()), outer=outer)
    return list(islice(_Rewriter(scope, listed).drafts(), MAX_DRAFTS)) or [Draft(sql=text.sql)]


def _conjuncts(condition: exp.Expr | None) -> list[exp.Expr]:
    parts = [] if condition is None else condition.unnest().flatten() if _is_and(condition) else [condition]
    return [part for part in parts if part != exp.true()]  # sqlglot's stand-in for a missing ON


def _is_and(condition: exp.Expr) -> bool:
    return isinstance(condition.unnest(), exp.And)


class _Rewriter:
    """The drafts for one SELECT. `listed` is its FROM clause as written."""

    def __init__(self, scope: Scope, listed: Sequence[Source]) -> None:
        self._scope, self._listed = scope, listed
        joins = [(one, one.join) for one in listed if one.join is not None]
        # The order or the column names of these joins matter, so their text stays and new joins follow it.
        self._fixed = any(
            join.side in ("RIGHT", "FULL") or join.method or join.args.get("using") or join.kind in ("SEMI", "ANTI")
            for _, join in joins
        )
        self._on = (
            [] if self._fixed else [(one, part) for one, join in joins for part in _conjuncts(join.args.get("on"))]
        )
        equalities = [part for _, part in self._on if self._is_equality(part)]
        self._broken = [part for part in equalities if self._is_broken(part)]
        self._doubtful = [part for part in equalities if part not in self._broken and not self._follows_key(part)]
        given_up = {id(column) for part in self._broken for column in part.find_all(exp.Column)}
        self._columns = [column for column in own_columns(scope.select) if id(column) not in given_up]

    def drafts(self) -> Iterator[Draft]:
        """A condition that is valid but follows no key is first replaced, and then kept."""
        for placement in islice(place_columns(self._scope, self._columns), MAX_DRAFTS):
            for dropped in [self._broken + self._doubtful, self._broken][: 1 + bool(self._doubtful)]:
                yield from self._join(placement, dropped)

    def _is_equality(self, part: exp.Expr) -> bool:
        sides = (part.this, part.expression) if isinstance(part, exp.EQ) else (None,)
        return all(isinstance(side, exp.Column) and not self._is_text(side) for side in sides)

    def _is_text(self, column: exp.Column) -> bool:
        return self._scope.text.may_be_text(column) and not owners(column, self._scope.sources)

    def _is_broken(self, equality: exp.Expr) -> bool:
        """A key whose table is only missing from FROM is not broken: it tells which table is meant."""
        left, right = equality.this, equality.expression
        misplaced = self._scope.is_misplaced(left) or self._scope.is_misplaced(right)
        return left == right or (misplaced and not self._is_key(equality, self._scope.keys))

    def _follows_key(self, equality: exp.Expr) -> bool:
        """True as well if a side is no column of a table of this SELECT, since no key can say better."""
        # Beside a broken condition, a part of a longer key may be all that is left of it.
        keys = [key for key in self._scope.keys if len(key.columns) == 1 or not self._broken]
        left, right = self._end(equality.this), self._end(equality.expression)
        return None in (left, right) or left == right or self._is_key(equality, keys)

    def _is_key(self, equality: exp.Expr, keys: Sequence[Key]) -> bool:
        left, right = self._end(equality.this), self._end(equality.expression)
        return left is not None and right is not None and left != right and is_key(keys, left, right)

    def _end(self, column: exp.Column) -> tuple[str, str] | None:
        """The folded table and name of a column; None if it has no one table."""
        found = owners(column, self._scope.sources)
        if found or not self._scope.is_misplaced(column):
            table = found[0].table if len(found) == 1 else None
        else:
            table = named_table(self._scope, column)
        return None if table is None else (fold(table.name), fold(column.name))

    def _reads(self, part: exp.Expr, placement: Placement) -> frozenset[Source]:
        found: set[Source] = set()
        for column in part.find_all(exp.Column):
            span = span_of(column)
            moved = placement.homes.get(span) if span is not None else None
            found.update([moved] if moved is not None else owners(column, self._scope.sources)[:1])
        return frozenset(found & set(placement.sources))

    def _links(self, placement: Placement) -> list[frozenset[Source]]:
        """Sources that need no join condition: WHERE compares them, or the query crosses them on purpose."""
        where = self._scope.select.args.get("where")
        compared = [] if where is None else [one for one in where.find_all(exp.EQ) if self._is_equality(one)]
        links = [self._reads(one, placement) for one in compared if one.parent_select is self._scope.select]
        first = self._scope.sources[:1]
        for one in self._scope.sources:
            without_on = one.join is not None and not _conjuncts(one.join.args.get("on"))
            if self._fixed or (one.join is not None and without_on and (one.join.kind == "CROSS" or one.table is None)):
                links.append(frozenset((*first, one)))
            elif without_on and first[0].table is None:
                links.append(frozenset((*first, one)))
        return links

    def _join(self, placement: Placement, dropped: Sequence[exp.Expr]) -> Iterator[Draft]:
        scope = self._scope
        if not placement.sources:
            return
        hints = {fold(column.name) for part in dropped for column in part.find_all(exp.Column)}
        kept = self._kept(placement, dropped, placement.edits)
        ways = connect(scope, Joined(sources=placement.sources, conditions=kept), self._links(placement), hints)
        for way in islice(ways, MAX_DRAFTS):
            edits = {**protect_columns(scope, self._columns, way.sources), **placement.edits}
            made = way.conditions[len(kept) :]
            changes = (*placement.changes, *self._describe(way.sources, dropped, made))
            if len(changes) > len(placement.changes):
                joined = Joined(sources=way.sources, conditions=(*made, *self._kept(placement, dropped, edits)))
                edits |= self._replace_from(joined, edits)
            yield Draft(sql=apply_edits(scope.text.sql, edits), changes=changes)

    def _kept(self, placement: Placement, dropped: Sequence[exp.Expr], edits: Edits) -> tuple[Condition, ...]:
        conditions = []
        for source, part in self._on:
            if part not in dropped:
                sql = self._scope.text.render(part, edits)
                stays = source in placement.sources and source.join is not None and source.join.side == "LEFT"
                sources = self._reads(part, placement) | ({source} if stays else set())
                conditions.append(Condition(sql=f"({sql})" if isinstance(part, exp.Or) else sql, sources=sources))
        return tuple(conditions)

    def _replace_from(self, joined: Joined, edits: Edits) -> Edits:
        text = self._scope.text
        names = [one.node.args.get("alias") or one.node for one in self._listed if one.node is not None]
        places = [span_of(name.this) for name in names if isinstance(name.this, exp.Identifier)]
        clause = text.from_clause(places[0][0]) if places and places[0] is not None else None
        if clause is None:
            return {}
        if self._fixed:
            return {(clause[1], clause[1]): " " + write_from(self._scope, joined, edits, kept=self._scope.sources)}
        return {clause: write_from(self._scope, joined, edits)}

    def _describe(self, sources: Sequence[Source], dropped: Sequence[exp.Expr], made: Sequence[Condition]) -> list[str]:
        changes = []
        for one in self._listed:
            assert one.node is not None
            if one not in sources:
                changes.append(f"left out the {'repeated' if one.exists else 'unknown'} table {one.node.name}")
            elif one.misnamed and one.table is not None:
                changes.append(f"read the table {one.node.name} as {one.table.name}")
        changes += [f"added the table {one.table.name}" for one in sources if one.node is None and one.table]
        changes += [f"left out the condition {self._scope.text.render(part, {})}" for part in dropped]
        changes += [
            f"joined on {one.sql}{' (an inferred key)' if one.key and one.key.inferred else ''}" for one in made
        ]
        return changes
