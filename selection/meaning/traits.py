"""A question as a set of terms, and a query as a set of traits, so that precedents.py can count which go together."""

import re
from collections.abc import Container, Iterator
from itertools import pairwise
from typing import NamedTuple

from selection.lookup.literals import bare
from selection.lookup.slots import Slot
from selection.lookup.tree import Column, Item, QueryPart, Select, key_of
from selection.meaning.cues import find_cues
from selection.meaning.outline import stem
from selection.wording import Wording

SHOWS = "shows "
"""Before a part that stands in the output."""
_OPENING = re.compile(
    r"\b(?P<how>how(?: many| much| often| long)?)\b"
    r"|\b(?P<what>what)\b"
    r"|(?:^|[,.;:?] *|\b(?:me|us|know|tell|in|to|at|on|for|of) )(?P<which>when|where|which|who)\b"
    r"|(?:^|, |\b(?:me|us|know|tell) )(?P<whether>whether|if|is|are|was|were|has|have|had|do|does|did)\b(?! you)",
    re.IGNORECASE,
)
_WITH_FOCUS = ("", "what", "which", "how many")
_ARTICLES = ("the", "a", "an")
_LOGICAL = ("each", "but", "out", "or", "up")
"""Fillers that may change a query, as in "all but" and "20 and up"."""
_VALUE = "#"
_SILENT = frozenset("( ) , . as by on in and asc inner join select from =".split())
_ALIAS = re.compile(r"q[0-9]+")
_LETTERS = re.compile(r"[^\W\d_]+")


class Term(NamedTuple):
    """A word, a pair of words, the opening ("when", "how many"), or the focus: the first word for what is sought."""

    kind: str
    text: str


class Traits(NamedTuple):
    output: frozenset[str]
    """The columns and functions that the query shows."""
    tables: frozenset[str]
    parts: frozenset[str]
    """Those, and its other columns, operators and keywords, and the words of its constants."""


def list_terms(wording: Wording, values: Container[int]) -> dict[Term, range]:
    """Each with the places of its words. Those at the places `values` are all one word.

    >>> terms = list_terms(Wording("How many dogs bit Rex?"), {4})
    >>> [term.text for term in terms if term.kind != "pair"]
    ['dog', 'bit', 'how many', 'dog']
    """
    asked = range(wording.asked)
    is_value = [place in values or wording.words[place].isdigit() for place in asked]
    stems = [_VALUE if is_value[place] else stem(wording.words[place]) for place in asked]
    plain = [place for place in asked if not is_value[place] and not _is_empty(wording, place)]

    terms = {Term("word", stems[place]): range(place, place + 1) for place in plain}
    for first, second in pairwise(place for place in asked if stems[place] not in _ARTICLES):
        if not (is_value[first] and is_value[second]):
            terms[Term("pair", f"{stems[first]} {stems[second]}")] = range(first, second + 1)

    opening, places = _find_opening(wording, values)
    if opening:
        terms[Term("opening", opening)] = places
    cues = [cue for cue in find_cues(wording.words[: wording.asked], values) if cue.kind == "extreme"]
    in_cues = {place for cue in cues for place in range(cue.start, cue.end)}
    sought = next((place for place in plain if place >= places.stop and place not in in_cues), None)
    if opening in _WITH_FOCUS and sought is not None:
        terms[Term("focus", stems[sought])] = range(places.start, sought + 1)
    return terms


def _find_opening(wording: Wording, values: Container[int]) -> tuple[str, range]:
    """'' for a request such as "List the dogs". All that is answered with yes or no opens with "whether"."""
    for match in _OPENING.finditer(wording.text):
        name = match.lastgroup or ""
        start, end = wording.places_between(*match.span(name))
        if end <= wording.asked and start not in values:
            return name if name == "whether" else match[name].lower(), range(start, end)
    return "", range(0)


def _is_empty(wording: Wording, place: int) -> bool:
    return wording.is_filler(place) and wording.words[place] not in _LOGICAL


def read_traits(query: QueryPart) -> Traits:
    """The same whatever its aliases are, and nearly so whatever its values are."""
    output = frozenset(_list_shown(query))
    tables = frozenset(table for select in _list_selects(query) for table in select.tables if not _is_alias(table))
    parts = {*tables, *(SHOWS + name for name in output)}
    for select in _list_selects(query):
        for part in select.parts:
            parts.update(_list_words(part))
            if part.clause == "order" and "desc" not in map(key_of, part.items):
                parts.add("ascending")
    return Traits(output, tables, frozenset(parts))


def _is_alias(table: str) -> bool:
    return _ALIAS.fullmatch(bare(table)) is not None


def _list_selects(part: QueryPart) -> Iterator[Select]:
    for select in part.inner:
        yield select
        for inner in select.parts:
            yield from _list_selects(inner)


def _list_shown(part: QueryPart) -> Iterator[str]:
    for select in part.inner:
        output = select.parts[0]
        yield from (word.rpartition(".")[2] for word in _list_words(output) if word != "distinct")
        yield from _list_shown(output)


def _list_words(part: QueryPart) -> Iterator[str]:
    for before, item in pairwise(["(", *part.items]):
        is_new_name = isinstance(before, str) and before.lower() == "as"
        if not is_new_name and (word := _spell(item)) and word not in _SILENT:
            yield word


def _spell(item: Item) -> str:
    """'' for a subquery, and for a value without words around it."""
    if isinstance(item, Select):
        return ""
    if isinstance(item, Column):
        return bare(item.name) if _is_alias(item.table) else key_of(item)
    if isinstance(item, Slot):
        return " ".join(_LETTERS.findall(f"{item.before} {item.after}".lower()))
    if item.startswith("'"):
        return " ".join(_LETTERS.findall(item.lower()))
    return "" if item[0].isdigit() else bare(item)
