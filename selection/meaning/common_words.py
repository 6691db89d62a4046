"""The English words that a question about any database may have, and that so name none of its values."""

from selection.lookup.vocabulary import STEM
from selection.wording import MONTHS, text_key


def list_stems(words: str) -> frozenset[str]:
    return frozenset(word[:STEM] for word in text_key(words).split())


OPERATIONS = list_stems(
    "not without except only both either every other same different distinct unique top bottom first last latest "
    "earliest newest oldest recent most least more less fewer fewest highest lowest largest smallest biggest "
    "greatest higher lower larger smaller bigger greater over under above below between before after since during "
    "total sum average mean minimum maximum min max count number percentage percent share ratio difference per "
    "sort sorted order ordered rank ranked ascending descending group grouped double check verify confirm"
)
"""What a query does."""
CONTENTS = list_stems(
    "row record entry line item table data dataset database file sheet spreadsheet transaction "
    "revenue sale sell sold selling seller turnover income earn earned earning profit margin loss takings proceeds "
    "cost expense expenditure spend spent spending paid payment purchase bought money amount price value quantity "
    "volume unit"
)
"""What any table has, and the measures of any business, which its columns call by other names."""
PERIODS = list_stems(
    "year quarter month week day hour weekday weekend yearly annual annually quarterly monthly weekly daily today "
    f"yesterday ago past previous prior current next half date time period ytd {' '.join(MONTHS)} "
    "jan feb mar apr jun jul aug sep sept oct nov dec monday tuesday wednesday thursday friday saturday sunday"
)
MANNERS = list_stems(
    "overall altogether combined gross net far now whole entire best worst growth grow grew trend change increase "
    "decrease compare compared versus breakdown break down make made generate generated contain hold until through "
    "within second third fourth one two three four five six ten twelve big large"
)
"""Words that go with a measure, and say nothing alone."""


def is_everyday(word: str) -> bool:
    """Whether a word of `Wording.words` fits any database."""
    return any(word[:STEM] in stems for stems in (OPERATIONS, CONTENTS, PERIODS, MANNERS))
