"""Gives the texts of a query the spelling that the database stores: the same letters in another case, and no spaces
around them. A text that its column contains as it is written stays.

Spaces are never added. Where stored texts are padded, published gold queries find nothing either, and an answer that
finds the rows would be scored as wrong.
"""

from collections.abc import Iterator

from sqlglot import exp

from rewards.quoting import quote_text
from rewards.sql.probe import Probe
from rewards.sql.query import ParseFailure
from rewards.sql.repair.scopes import Catalog, outer_sources, owners, sources_of
from rewards.sql.repair.text import Draft, Text, apply_edits, span_of
from rewards.sql.schema import fold

MAX_TEXTS = 16
"""Most texts of one query that are looked up. Each lookup reads a column."""


def respell(draft: Draft, catalog: Catalog, probe: Probe) -> Draft | None:
    """The query with the stored spellings; None if no text has another. Raises DatabaseUnreadable."""
    try:
        tree = catalog.dialect.parse(draft.sql)
    except ParseFailure:
        return None
    text = Text(sql=draft.sql, dialect=catalog.dialect.name)
    compared = list(_compared_texts(tree, catalog, text))[:MAX_TEXTS]
    found = probe.run([_lookup(table, column, literal.name) for table, column, literal in compared])
    edits, changes = {}, []
    for (_, _, literal), lookup in zip(compared, found, strict=True):
        stored, span = [value for value, *_ in lookup.rows if isinstance(value, str)], span_of(literal)
        if stored and literal.name not in stored and span is not None:
            edits[span] = quote_text(stored[0])
            changes.append(f"spelled {text.written(literal)} as the database does: {edits[span]}")
    return Draft(sql=apply_edits(draft.sql, edits), changes=(*draft.changes, *changes)) if edits else None


def _compared_texts(tree: exp.Expr, catalog: Catalog, text: Text) -> Iterator[tuple[str, str, exp.Expr]]:
    """Table and column, quoted, with each text to which = or IN compares the column."""
    for comparison in tree.find_all(exp.EQ, exp.In, bfs=False):
        select = comparison.parent_select
        if select is None:
            continue
        levels = sources_of(select, catalog, text), outer_sources(select, catalog, text)
        sides = list(comparison.iter_expressions())
        columns = [side for side in sides if isinstance(side, exp.Column) and owners(side, [*levels[0], *levels[1]])]
        if len(columns) != 1 or (table := owners(columns[0], [*levels[0], *levels[1]])[0].table) is None:
            continue
        names = [one.name for one in table.columns if fold(one.name) == fold(columns[0].name)]
        for side in sides:
            is_text = side.is_string or (isinstance(side, exp.Column) and text.may_be_text(side))
            if names and is_text and side is not columns[0]:
                yield catalog.dialect.quoted(table.name), catalog.dialect.quoted(names[0]), side


def _lookup(table: str, column: str, written: str) -> str:
    """A query for the spellings of a text in a column, the most frequent first."""
    bare = written.strip()
    # SQLite's lower() knows only ASCII, so the usual cases of other letters are listed.
    forms = dict.fromkeys((bare, bare.lower(), bare.upper(), bare.title(), bare.capitalize()))
    lowered = ", ".join(f"lower({quote_text(form)})" for form in forms)
    return (
        f"SELECT {column} FROM {table} WHERE lower(CAST({column} AS TEXT)) IN ({lowered}) "
        f"GROUP BY {column} ORDER BY count(*) DESC, {column}"
    )
