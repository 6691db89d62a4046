"""Adds up each row once, where a join repeats it: an invoice's total stands beside each of its lines."""

from collections.abc import Iterator

from sqlglot import exp

from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.fields import Field
from selection.meaning.data_checks.measures import find_turnover, write_measure


def add_rows_once(draft: Draft) -> Iterator[str]:
    """Drops the lines if nothing needs them, or else adds up their own money. Without either, the fault stays."""
    for join, parent, child in _list_links(draft):
        calls = draft.list_calls("sum", "avg")
        summed = draft.list_fields(*calls)
        totals = [field for field in summed if field.is_named_total and _is_booked(draft, field)]
        if not totals or any(field.source != parent.source for field in summed) or not draft.contents.repeats(child):
            continue
        is_read = sum(field.source == child.source for field in draft.list_fields(draft.tree)) > 1
        is_needed = is_read or draft.phrases.said.issuperset(child.table_terms) or draft.list_calls("count")
        own_fields = [field for field in draft.fields if field.source == child.source]
        if not is_needed and (join.this.alias_or_name.lower() == child.source or join is draft.joins[0]):
            _drop_table(draft, join, child.source)
        elif (
            len({*totals}) == 1 and not draft.list_calls("avg") and len(money := find_turnover(draft, own_fields)) == 2
        ):
            for column in [column for call in calls for column in call.find_all(exp.Column)]:
                if draft.resolve(column) in totals:
                    draft.replace(column, write_measure(money))
        yield f"takes {totals[0].name} again for each row of {child.table.name}"


def _is_booked(draft: Draft, total: Field) -> bool:
    """Whether it belongs to an event. The amount of a tariff is due for each of its contracts."""
    beside = (field for field in draft.fields if field.source == total.source)
    return "total" in total.terms or any(field.profile.kind == "date" for field in beside)


def _list_links(draft: Draft) -> Iterator[tuple[exp.Join, Field, Field]]:
    """Each join of one row to many, with the primary key and the column that refers to it."""
    for join in draft.joins:
        test = join.args.get("on")
        sides = draft.list_fields(test) if isinstance(test, exp.EQ) else []
        if len(sides) == 2 and sides[0].is_primary_key != sides[1].is_primary_key:
            child, parent = sorted(sides, key=lambda field: field.is_primary_key)
            yield join, parent, child


def _drop_table(draft: Draft, join: exp.Join, source: str) -> None:
    if join.this.alias_or_name.lower() != source:
        draft.tree.from_(join.this.copy(), copy=False)
    join.pop()
    draft.fields = [field for field in draft.fields if field.source != source]
