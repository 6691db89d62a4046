"""English words that fit any database. A question of only such words names no table or column, and is about the
database all the same: "What were our sales last year?"
"""

import re
from typing import TYPE_CHECKING

from rewards.sql.dialect import dialect_named
from selection.lookup.vocabulary import LEAST_LETTERS, STEM
from selection.wording import MONTHS, Wording, text_key

if TYPE_CHECKING:
    from selection.answer import VotedAnswer


def _list_stems(words: str) -> frozenset[str]:
    return frozenset(word[:STEM] for word in text_key(words).split())


OPERATIONS = _list_stems(
    "not without except only both either every other same different distinct unique top bottom first last latest "
    "earliest newest oldest recent most least more less fewer fewest highest lowest largest smallest biggest "
    "greatest higher lower larger smaller bigger greater over under above below between before after since during "
    "total sum average mean minimum maximum min max count number percentage percent share ratio difference per "
    "sort sorted order ordered rank ranked ascending descending group grouped double check verify confirm"
)
"""What a query does."""
_CONTENTS = _list_stems(
    "row record entry line item table data dataset database file sheet spreadsheet transaction "
    "revenue sale sell sold selling seller turnover income earn earned earning profit margin loss takings proceeds "
    "cost expense expenditure spend spent spending paid payment purchase bought money amount price value quantity "
    "volume unit"
)
"""What any table has, and the measures of any business, which its columns call by other names."""
_PERIODS = _list_stems(
    "year quarter month week day hour weekday weekend yearly annual annually quarterly monthly weekly daily today "
    f"yesterday ago past previous prior current next half date time period ytd {' '.join(MONTHS)} "
    "jan feb mar apr jun jul aug sep sept oct nov dec monday tuesday wednesday thursday friday saturday sunday"
)
_MANNERS = _list_stems(
    "overall altogether combined gross net far now whole entire best worst growth grow grew trend change increase "
    "decrease compare compared versus breakdown break down make made generate generated contain hold until through "
    "within second third fourth one two three four five six ten twelve big large"
)
"""Words that go with a measure, and say nothing alone."""
_OWN = frozenset(("we", "our"))
_ASKS_FOR_AMOUNT = re.compile(r"\bhow (?:many|much)\b(?: (\w+))?")
_GROUPED_BY = re.compile(r"\b(?:by|per) (\w+)")
_IMPLIED = {
    _list_stems("salary wage payroll employee staff"): _list_stems("employee staff worker people headcount earn"),
    _list_stems("item sku stock product quantity"): _list_stems("item product goods"),
}
_AGGREGATES = frozenset(("count", "sum", "avg", "total"))


def is_everyday(word: str) -> bool:
    """Whether a word of `Wording.words` fits any database."""
    return any(word[:STEM] in stems for stems in (OPERATIONS, _CONTENTS, _PERIODS, _MANNERS))


def list_implied_stems(name_stems: set[str]) -> set[str]:
    """Returns the things that a database has by its names: a table of salaries has employees."""
    return {stem for signs, implied in _IMPLIED.items() if signs & name_stems for stem in implied}


def fits_any_database(question: str, answer: "VotedAnswer") -> bool:
    """Whether a question that names nothing in the database may still be about it.

    It has only everyday words, and asks for a measure or an amount. Or it asks how much "we" did in other words, and
    the guess works out an amount. A period alone is not enough, as in "What day is it?".
    """
    wording = Wording(question)
    stems = {
        word[:STEM]
        for place, word in enumerate(wording.words)
        if len(word) >= LEAST_LETTERS and word.isalpha() and not wording.is_filler(place)
    }
    others = stems - OPERATIONS - _CONTENTS - _PERIODS - _MANNERS
    amount = _ASKS_FOR_AMOUNT.search(" ".join(wording.words))
    counted = (amount[1] or "")[:STEM] if amount else ""
    names_content = not stems.isdisjoint(_CONTENTS)
    is_own = not _OWN.isdisjoint(wording.words)
    if not others:
        asks_for_amount = amount is not None and counted not in _PERIODS  # not "How many days has a year?"
        return names_content or asks_for_amount or is_own
    # One word may be the asker's own for a measure, but not for the things that are counted.
    has_synonym = len(others) == 1 and counted not in others
    is_breakdown = any(word[:STEM] in others for word in _GROUPED_BY.findall(" ".join(wording.words)))
    is_about_us = is_own or (is_breakdown and len(answer.execution.columns) > 1)
    return is_about_us and has_synonym and (names_content or amount is not None) and _works_out_amount(answer)


def _works_out_amount(answer: "VotedAnswer") -> bool:
    tokens = dialect_named(answer.dialect).lex(answer.plain_sql) or ()
    has_aggregate = any(token.kind == "word" and token.text.lower() in _AGGREGATES for token in tokens)
    return has_aggregate and any(cell for row in answer.execution.rows for cell in row)
