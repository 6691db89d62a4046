"""Amends the list of tables in a reply in the short form, such as FROM person AND team.

On a large database that it has not learned, a model lists tables that it does not need, and leaves out the one that
says how two others are joined. The question's own names of tables decide both.
"""

from collections.abc import Iterator

from rewards.carriers import SqlTask
from rewards.sql.repair import Amendment
from rewards.sql.repair.scopes import Catalog
from rollout.short.expand import BETWEEN_TABLES, expand, find_lists
from rollout.short.learned import read_graph
from rollout.short.replies import find_fault
from rollout.short.tokens import NotShort, Pieces
from selection.lookup.literals import bare
from selection.meaning.outline import Names, stem, stem_name
from selection.wording import Wording


def relist_tables(reply: str, task: SqlTask, names: Names) -> Iterator[Amendment]:
    """Yields the queries that a reply with one list of tables may have meant. Raises QuorumError."""
    try:
        pieces = Pieces(reply, task.dialect).all
        lists = list(find_lists(pieces))
    except NotShort:
        return
    if len(lists) != 1:
        return
    [((start, end), between)] = lists
    starts, ends = [start, *(word.end for word in between)], [*(word.start for word in between), end]
    listed = [reply[first:last].strip() for first, last in zip(starts, ends, strict=True)]
    used = {bare(piece.text) for piece in pieces if not start <= piece.start < end}
    said = set(map(stem, Wording(task.question, task.evidence).words))
    named = {table for table in names.of_table if _is_named(table, said)}

    others: list[tuple[list[str], str]] = []
    for table in listed[1:]:  # the first has the rows that the query shows or counts
        rest = [other for other in listed if other != table]
        if rest and bare(table) not in named and not _is_needed(table, rest, used, names):
            others.append((rest, f"the query joins {table}, from which it needs no column"))
    if fault := find_fault(reply, task, None):
        for table in sorted(named.difference(map(bare, listed))):
            others.append(([*listed, names.dialect.quoted(table)], fault))

    database, dialect = task.databases[0], names.dialect
    catalog = Catalog(schema=dialect.schema(database), dialect=dialect)
    graph = read_graph(None, database, dialect)
    for tables, reason in others:
        amended = reply[:start] + f" {BETWEEN_TABLES} ".join(tables) + reply[end:]
        try:
            yield Amendment(sql=expand(amended, catalog, graph), rules=("tables",), sentence=reason)
        except NotShort:
            continue


def _is_named(name: str, said: set[str]) -> bool:
    words = stem_name(name)
    return bool(words) and said.issuperset(words)


def _is_needed(table: str, rest: list[str], used: set[str], names: Names) -> bool:
    """Whether the reply has the table before a dot, or a column that no other listed table has."""
    elsewhere = {column for other in rest for column in names.of_table.get(bare(other), ())}
    own = set(names.of_table.get(bare(table), ())) - elsewhere
    return bare(table) in used or not own.isdisjoint(used)
