"""Chooses the date column for a period that a query lacks."""

from collections.abc import Sequence
from dataclasses import dataclass

from rewards.sql.probe import Probe
from rewards.sql.profile import profile_column
from rewards.sql.repair.scopes import Catalog, Source
from rewards.words import split_words

STEM_CHARS = 4
"""Enough to match "shipped" with ship_date."""
_SAME = {"born": "birth", "dob": "birth", "paid": "payment", "pay": "payment", "sold": "sale", "ended": "end"}
_GENERAL = frozenset("date time day at on of in dt last".split())
_ONLY_IF_NAMED = frozenset(("birt", "upda", "modi"))
"""Stems of the dates that a question about "last year" does not mean unless it says so."""


@dataclass(frozen=True, kw_only=True, slots=True)
class DateColumn:
    sql: str
    is_guess: bool = False
    """Another column fits the question as well."""


def choose_column(sources: Sequence[Source], question: str, catalog: Catalog, probe: Probe) -> DateColumn | None:
    """Returns the date that the question names, or else the first. If the sources have none, it is one of a table to
    which they refer, which the repair then joins. Raises DatabaseUnreadable.
    """
    own = _choose_among(sources, question, probe, qualify=len(sources) > 1)
    if own is not None:
        return own
    names = dict.fromkeys(key.other_table for source in sources if source.table for key in source.table.foreign_keys)
    parents = [catalog.source(table, sources) for name in names if (table := catalog.table(name))]
    return _choose_among(parents, question, probe, qualify=True)


def _choose_among(sources: Sequence[Source], question: str, probe: Probe, *, qualify: bool) -> DateColumn | None:
    asked = _list_stems(question)
    referred = {key.other_table for source in sources if source.table for key in source.table.foreign_keys}
    ranks: dict[str, tuple[int, int, bool]] = {}
    for source in sources:
        if (table := source.table) is None:
            continue
        for column in table.columns:
            stems = _list_stems(column.name)
            if (stems & _ONLY_IF_NAMED) - asked or profile_column(table, column, probe).kind != "date":
                continue
            name = probe.dialect.quoted(column.name)
            named = stems & asked
            # "Orders shipped" names order_date only by its table. Events refer to their customers, and not the reverse.
            rank = len(named - _list_stems(table.name)), len(named), table.name not in referred
            ranks[f"{source.written}.{name}" if qualify else name] = rank
    best = [sql for sql, rank in ranks.items() if rank == max(ranks.values())]
    return DateColumn(sql=best[0], is_guess=len(best) > 1) if best else None


def _list_stems(text: str) -> set[str]:
    return {_SAME.get(word, word)[:STEM_CHARS] for word in split_words(text)} - _GENERAL
