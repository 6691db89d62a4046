"""The fragments of a query: the facts about it that the words of a question are to predict.

A part gives its text, its form (the text without its columns, which questions about other tables teach too), and its
single columns, keywords and slots.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from selection.lookup.literals import bare
from selection.lookup.slots import Slot, Variable
from selection.lookup.tree import Column, Item, Part, Select, key_of
from selection.wording import text_key

_SILENT = frozenset({"(", ")", ",", "as", "by", "on", "inner", "select", "from", "and"})

_NAMED = re.compile(r"(?:from |(?:shows|\w+ has) \w+\.)([\w ]+)")


class Facts(NamedTuple):
    """Of a part, with all that is nested in it."""

    fragments: frozenset[str]
    variables: frozenset[Variable]
    form: str
    column: str
    """Its own first one."""


def facts_of(part: Part, kept: dict[str, Facts]) -> Facts:
    """`kept` has the facts of other parts by their keys, and gets the new ones."""
    if (facts := kept.get(part.key)) is None:
        form = " ".join("@" if isinstance(item, Column) else _outline(item) for item in part.items)
        column = next(iter(part.columns), "")
        fragments = set(_own(part, form))
        variables = {item.variable for item in part.items if isinstance(item, Slot)}
        for number, select in enumerate(part.inner):
            for inner in select.parts:
                below = facts_of(inner, kept)
                fragments |= below.fragments
                variables |= below.variables
                if inner.clause == "where" and len(select.tables) > 1 and below.column:
                    fragments.add(f"{' '.join(sorted(select.tables))} by {below.column}")
                if len(part.inner) > 1 and inner.clause != "from":  # sets alone would not say which of two has what
                    fragments.add(f"{number} of {part.clause}: {below.form}")
                elif inner.clause in ("select", "order"):
                    fragments.add(f"in {part.clause}: {below.form}")
                if part.clause == "query" and inner.clause == "select":
                    fragments.update(f"shows {key_of(item)}" for item in inner.items if isinstance(item, Column))
        facts = kept[part.key] = Facts(frozenset(fragments), frozenset(variables), form, column)
    return facts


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


def _own(part: Part, form: str) -> Iterator[str]:
    if part.clause == "query":
        return
    if part.clause == "from":
        names = [key_of(item) for item in part.items if isinstance(item, str)]
        yield from (f"from {name}" for name in names if name not in _SILENT and name != "=")
        yield " ".join(["reads", *sorted({bare(item.table) for item in part.items if isinstance(item, Column)})])
        return
    yield f"form {form}"
    yield " ".join(map(_outline, part.items))
    for item in part.items:
        if not isinstance(item, Select) and (key := _outline(item)) not in _SILENT:
            yield f"{part.clause} has {key}"
