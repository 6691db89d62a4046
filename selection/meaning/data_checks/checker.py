"""Applies the checks to one query, in their order."""

from collections.abc import Callable, Iterator

from rewards.sql.query import ParseFailure
from selection.meaning.conflict import Comparison, Conflict
from selection.meaning.data_checks import (
    averages,
    counts,
    fan_out,
    filters,
    groups,
    joins,
    measures,
    rankings,
    thresholds,
    totals,
)
from selection.meaning.data_checks.contents import Contents
from selection.meaning.data_checks.draft import Draft, open_draft

CHECKS: tuple[tuple[str, Callable[[Draft], Iterator[str]]], ...] = (
    ("measure", joins.join_summed_total),
    ("measure", joins.join_facts),
    ("measure", totals.add_up_money),
    ("measure", totals.share_money),
    ("dropped", joins.join_named_values),
    ("unstored", filters.quote_ranges),
    ("unstored", filters.complete_names),
    ("dropped", filters.add_dropped_values),
    ("threshold", thresholds.compare_with_zero),
    ("threshold", thresholds.copy_number),
    ("measure", totals.add_up_rows),
    ("group", groups.show_subject),
    ("group", groups.group_as_asked),
    ("group", groups.compare_sides),
    ("group", groups.add_second_group),
    ("ranking", rankings.rank_by_frequency),
    ("measure", measures.stop_multiplying_totals),
    ("measure", measures.take_asked_measure),
    ("measure", measures.add_listed_measures),
    ("ranking", rankings.rank_totals),
    ("threshold", thresholds.compare_totals),
    ("count", counts.count_asked_things),
    ("fan-out", fan_out.add_rows_once),
    ("average", averages.average_over_things),
    ("ranking", rankings.skip_missing_item),
    ("ranking", rankings.show_amounts),
    ("group", groups.list_once),
    ("threshold", thresholds.count_by_totals),
)
"""Each sees the query as those before it have left it, and finds nothing in a query that it has mended."""


def check_against_data(pair: Comparison, contents: Contents) -> list[Conflict]:
    """Returns the conflicts of a query. The edits of each have all mends. Raises DatabaseUnreadable."""
    has_evidence = len(pair.wording.words) > pair.wording.asked
    draft = None if has_evidence else open_draft(pair, contents)
    if draft is None:
        return []
    try:
        faults = {fault: kind for kind, check in CHECKS for fault in check(draft)}
    except ParseFailure:  # a mend may exceed the parser's limits, as by a list of long texts
        return []
    if not faults:
        return []
    mended = draft.write(draft.tree)
    if {*faults.values()} == {"count"} and contents.have_same_rows(pair.query.sql, mended):
        return []  # a thing that is repeated in its table need not be among the counted rows
    edits = dict.fromkeys(range(len(pair.query.tokens)), "") | {0: mended}
    return [Conflict(kind=kind, sentence=f"the query {fault}", edits=edits) for fault, kind in faults.items()]
