"""The conditions that the hint of prompt.linking=cells shows, as far as the search would not find them itself.

They name a cell in part or in another spelling, such as by a surname. The policy can copy them from its prompt.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from rollout.linking.cells import CellMatch
from selection.wording import text_key
from trainer.search.mentions import Mentions
from trainer.search.tables import Field, Tables


class Hinted(NamedTuple):
    places: range
    """The words of the question that name the cells."""
    field: Field
    test: str
    """What follows the column in the condition."""
    mask: NDArray[np.bool_]
    is_equality: bool


def locate_hints(matches: Sequence[CellMatch], mentions: Mentions, tables: Tables) -> Iterator[Hinted]:
    """Finds the words and the rows of each match. Numbers are left to `Mentions`, which also reads their signs."""
    for match in matches:
        field = tables.find_field(match.column.stored)
        places = _find_run(text_key(match.said).split(), mentions.words[: mentions.asked])
        if field is None or not places or not isinstance(match.value, str):
            continue
        is_equality = match.sign == "="
        if is_equality and any(text.field is field and text.places == places for text in mentions.texts):
            continue
        codes = [code for code in np.unique(field.codes) if _holds(match, tables.values[code])]
        test = match.write_test(tables.dialect.quote_text)
        yield Hinted(places, field, test, np.isin(field.codes, codes), is_equality)


def _holds(match: CellMatch, cell: object) -> bool:
    """Where an engine's LIKE minds the case, the engine's check of the query decides."""
    if match.sign == "=":
        return cell == match.value
    return isinstance(cell, str) and str(match.value).lower() in cell.lower()


def _find_run(run: list[str], words: list[str]) -> range:
    """Returns the first places of the run, or none."""
    starts = (start for start in range(len(words)) if words[start : start + len(run)] == run)
    return next((range(start, start + len(run)) for start in starts), range(0))
