"""Asks the rules for further candidates. No rule removes a candidate, or decides between two."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from rewards.sql.repair import Amendment
from selection.ballots import Ballot, Entry
from selection.carried import Carried
from selection.inquiry import Inquiry
from selection.late_values import SAMPLING_LINKERS, find_stored_texts


def amend_ballots(
    ballots: Sequence[Ballot], inquiry: Inquiry, carried: Carried, *, changes_meaning: bool
) -> Iterator[Entry]:
    """Yields an entry for each amendment. Without `changes_meaning`, the rules only supply stored texts.

    Raises DatabaseUnreadable.
    """
    firsts = {ballot.place: ballot for ballot in reversed(ballots)}
    by_query: dict[tuple[str, bool], list[Amendment]] = {}
    for place, ballot in sorted(firsts.items()):
        key = ballot.entry.sql, ballot.entry.known is None
        if key not in by_query:
            by_query[key] = list(_list_amendments(ballot, inquiry, carried, changes_meaning=changes_meaning))
        for amendment in by_query[key]:
            yield replace(ballot.entry, sql=amendment.sql, amends=place, amendment=amendment)


def _list_amendments(
    ballot: Ballot, inquiry: Inquiry, carried: Carried, *, changes_meaning: bool
) -> Iterator[Amendment]:
    entry, review = ballot.entry, inquiry.review
    if carried.repair and entry.known is None and ballot.candidate.trivial:
        has_partial_hints = carried.prompt.linking in SAMPLING_LINKERS
        yield from find_stored_texts(ballot.plain_sql, inquiry.task, inquiry.probe, has_partial_hints=has_partial_hints)
    if not changes_meaning or review is None:
        return
    if amendment := review.amend(entry.sql):
        yield amendment
    if carried.prompt.language == "short" and carried.weights is None:
        from selection.table_lists import relist_tables

        yield from relist_tables(entry.reply, inquiry.task, review.names)
