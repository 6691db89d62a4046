"""Joins the neighbouring table that has a question's value, its money or the things that it counts."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sqlglot import exp

from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.fields import Field
from selection.meaning.data_checks.filters import list_sought_phrases, search_texts
from selection.meaning.data_checks.measures import find_turnover
from selection.meaning.data_checks.terms import TURNOVER, make_term
from selection.meaning.data_checks.totals import lacks_money


class Link(NamedTuple):
    """A key between a column of the query and one of another table."""

    inner: Field
    outer: Field
    fields: Sequence[Field]
    """All of the other table."""


def join_facts(draft: Draft) -> Iterator[str]:
    """The customers' table has neither their spending nor their orders."""
    if draft.joins or draft.tree.find(exp.Subquery, exp.Exists) or draft.tree.is_star:
        return
    counted = tuple(draft.phrases.list_terms(draft.phrases.counted))
    is_absent = bool(counted) and not any(counted[-1] in field.terms + field.table_terms for field in draft.fields)
    if lacks_money(draft) and not any(field.is_named_total for field in draft.fields):
        links = [link for link in _list_links(draft, to_many=True) if find_turnover(draft, link.fields)]
    elif is_absent and draft.outputs[-1] in draft.list_calls("count") and draft.outputs[-1].find(exp.Star):
        links = [link for link in _list_links(draft, to_many=True) if _identifies(link.fields, counted)]
    else:
        return
    if len(links) == 1:
        draft.join(links[0].inner, links[0].outer)
        yield f"does not read {links[0].outer.table.name}"


def join_summed_total(draft: Draft) -> Iterator[str]:
    """The query adds up money that its tables lack. Repair refuses a join that repeats rows, which fan_out.py mends."""
    calls = draft.list_calls()
    if not calls or calls != draft.list_calls("sum") or draft.list_fields(*calls) or draft.tree.find(exp.Subquery):
        return
    summed = {column.name.lower() for call in calls for column in call.find_all(exp.Column) if not column.table}
    if summed & draft.pair.names.names:
        links = [*_list_links(draft, to_many=True), *_list_links(draft, to_many=False)]
        links = [
            link for link in links if any(one.name.lower() in summed and one.is_named_total for one in link.fields)
        ]
    elif TURNOVER & {*map(make_term, summed)} and not find_turnover(draft, draft.fields):
        links = [link for link in _list_links(draft, to_many=True) if find_turnover(draft, link.fields)]
    else:
        return
    if len(links) == 1:
        draft.join(links[0].inner, links[0].outer)
        yield f"does not read {links[0].outer.table.name}"


def join_named_values(draft: Draft) -> Iterator[str]:
    """Joins the table that holds a named text, so that filters.py can use it. Such a join repeats no row."""
    is_nested = draft.tree.find(exp.Case, exp.Subquery, exp.Exists, exp.Or, exp.Filter)
    if is_nested or draft.tree.is_star or draft.pair.list_cues("negation") or len(draft.pair.names.of_table) == 1:
        return
    for phrase in list_sought_phrases(draft):
        words = draft.pair.words[phrase.start : phrase.stop]
        if search_texts(draft, words):
            continue
        links = [link for link in _list_links(draft, to_many=False) if search_texts(draft, words, link.fields)]
        if len(links) == 1:
            draft.join(links[0].inner, links[0].outer)
            yield f"does not read {links[0].outer.table.name}, which has {draft.phrases.quote(phrase)}"


def _identifies(fields: Sequence[Field], thing: tuple[str, ...]) -> bool:
    return any(field.thing == thing and field.profile.kind == "identifier" for field in fields)


def _list_links(draft: Draft, *, to_many: bool) -> Iterator[Link]:
    for fields in draft.list_other_tables():
        children, parents = (fields, draft.fields) if to_many else (draft.fields, fields)
        keys = [(child, parent) for child in children for parent in parents if draft.contents.refers_to(child, parent)]
        if len(keys) == 1:
            [(child, parent)] = keys
            yield Link(parent, child, fields) if to_many else Link(child, parent, fields)
