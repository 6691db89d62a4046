"""Writes a made question as people type it: with a misspelt name, in lower case, or with "2k" for 2000."""

import re
from random import Random

from curation.grow.checks import Grown, find_mention

MISSPELT, LOWER_CASE, SHORT_NUMBER = 0.25, 0.2, 0.6
"""Shares of the questions that can be changed in each way."""
_LONG_WORD = re.compile(r"[A-Za-z]{6,}")
_THOUSANDS = re.compile(r"(?<![\w.,-])[1-9]\d{1,6}00(?![\w-]|[.,]\d)")
_YEARS = range(1800, 2101)


def retype_question(grown: Grown, dice: Random) -> str:
    """The same question, whose query stays right."""
    question = grown.question
    names = [value for value in grown.values if _LONG_WORD.search(value)]
    if names and dice.random() < MISSPELT:
        question = find_mention(dice.choice(names)).sub(lambda found: misspell(found[0], dice), question, count=1)
    if dice.random() < SHORT_NUMBER:
        question = _THOUSANDS.sub(lambda found: _shorten_number(found[0], grown.sql, dice), question)
    return question.lower() if dice.random() < LOWER_CASE else question


def misspell(text: str, dice: Random) -> str:
    """The text with a letter of a long word left out, doubled, or changed with the next one."""
    word = dice.choice(list(_LONG_WORD.finditer(text)))
    place = dice.randrange(word.start() + 2, word.end() - 1)
    letter, following = text[place], text[place + 1]
    return text[:place] + dice.choice((following, 2 * letter + following, following + letter)) + text[place + 2 :]


def _shorten_number(digits: str, sql: str, dice: Random) -> str:
    number = int(digits)
    is_compared = re.search(rf"(?:[<>]=?|BETWEEN|AND) {digits}\b", sql)
    if not is_compared or number in _YEARS:
        return digits
    if number >= 1_000_000:
        return dice.choice((f"{number / 1e6:g} million", f"{number / 1e6:g}M", f"{number:,}"))
    return dice.choice((f"{number / 1e3:g}k", f"{number / 1e3:g}k", f"{number / 1e3:g} thousand", f"{number:,}"))
