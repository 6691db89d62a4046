"""The fragments of a query: the facts about it that the words of a question are to predict.

A part gives its text, its form (the text without its columns, which questions about other tables teach too), and its
single columns, keywords and slots.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from selection.lookup.literals import bare
from selection.lookup.slots import Slot, Variable
from selection.lookup.tree import Column, Item, QueryPart, Select, key_of
from selection.wording import text_key

_SILENT = frozenset({"(", ")", ",", "as", "by", "on", "inner", "select", "from", "and"})

_NAMED = re.compile(r"(?:from |(?:shows|\w+ has) \w+\.)([\w ]+)")


class Facts(NamedTuple):
    """Of a part, with all that is nested in it."""

    fragments: frozenset[str]
    variables: frozenset[Variable]
    form: str
    """Its text with @ for each column, and ... for each SELECT."""
    column: str
    """Its own first one."""


def facts_of(part: QueryPart, kept: dict[str, Facts]) -> Facts:
    """`kept` has the facts of other parts by their keys, and gets the new ones."""
    if (facts := kept.get(part.key)) is not None:
        return facts
    form = " ".join("@" if isinstance(item, Column) else _outline(item) for item in part.items)
    fragments = set(_list_own_fragments(part, form))
    variables = {item.variable for item in part.items if isinstance(item, Slot)}
    for number, select in enumerate(part.inner):
        for inner in select.parts:
            inner_facts = facts_of(inner, kept)
            fragments |= inner_facts.fragments
            fragments.update(_list_nesting_fragments(part, number, inner, inner_facts))
            variables |= inner_facts.variables
    first_column = next(iter(part.columns), "")
    kept[part.key] = facts = Facts(frozenset(fragments), frozenset(variables), form, first_column)
    return facts


def _list_nesting_fragments(outer: QueryPart, number: int, inner: QueryPart, inner_facts: Facts) -> Iterator[str]:
    """What it says that `inner` stands in the SELECT with this number of `outer`."""
    tables = outer.inner[number].tables
    if inner.clause == "where" and len(tables) > 1 and inner_facts.column:
        yield f"{' '.join(sorted(tables))} by {inner_facts.column}"
    if len(outer.inner) > 1 and inner.clause != "from":  # sets alone would not say which of two has what
        yield f"{number} of {outer.clause}: {inner_facts.form}"
    elif inner.clause in ("select", "order"):
        yield f"in {outer.clause}: {inner_facts.form}"
    if outer.clause == "query" and inner.clause == "select":
        for column in inner.columns:
            yield f"shows {column}"


def name_words(fragment: str) -> list[str]:
    """The words in the name of a fragment's table or column; none for other fragments.

    >>> name_words("shows dog.birth_dates"), name_words("order has desc")
    (['birth', 'date'], [])
    """
    match = _NAMED.fullmatch(fragment)
    return text_key(match[1]).split() if match else []


def _outline(item: Item) -> str:
    if isinstance(item, Select):
        return "..."
    return item.outline if isinstance(item, Slot) else key_of(item)


def _list_own_fragments(part: QueryPart, form: str) -> Iterator[str]:
    if part.clause == "query":
        return
    if part.clause == "from":
        names = [key_of(item) for item in part.items if isinstance(item, str)]
        yield from (f"from {name}" for name in names if name not in _SILENT and name != "=")
        joined_tables = {bare(column.table) for column in part.columns.values()}
        yield " ".join(["reads", *sorted(joined_tables)])
        return
    yield f"form {form}"
    yield " ".join(map(_outline, part.items))
    for item in part.items:
        if not isinstance(item, Select) and (key := _outline(item)) not in _SILENT:
            yield f"{part.clause} has {key}"
