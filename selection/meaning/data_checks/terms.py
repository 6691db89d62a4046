"""The English words by which questions and the names of columns speak of money, quantities and things."""

from collections.abc import Container

from rewards.words import singular, split_words
from selection.meaning.outline import stem

_SYNONYMS = {
    "spent": "spend",
    "qty": "quantity",
    "amt": "amount",
    "client": "customer",
    "vendor": "supplier",
    "product": "item",
    "dept": "department",
}
_LEAST_PART = 4
"""Letters of a word within a name that runs its words together."""


def make_term(word: str) -> str:
    """Returns what the forms and the commonest synonyms of a word in lower case share."""
    word = singular(word)
    return stem(_SYNONYMS.get(word, word))


def list_terms(words: str) -> frozenset[str]:
    return frozenset(map(make_term, words.split()))


LABELS = list_terms("id no nr num number name code key ref reference title description desc")
"""They end the name of a column that stands for a thing, as in order_no."""
TURNOVER = list_terms("revenue turnover takings sales income proceeds spend expenditure money")
"""Money that is added up over rows."""
TOTALS = TURNOVER | list_terms("total subtotal amount value")
PRICES = list_terms("price cost rate fee fare charge")
MONEY = (TOTALS - {"total"}) | PRICES | list_terms("worth salary wage pay paid profit budget balance usd eur gbp")
PER_UNIT = list_terms("unit each per price rate")
QUANTITIES = list_terms("quantity units pieces pcs")
TRADING = list_terms("sell sold buy bought ship shipped dispatch deliver sent")
ROWS = list_terms("row line record entry time")
CALENDAR = list_terms("year quarter qtr month week weekday day hour date")
DISTINCT = list_terms("different distinct unique")
_PARTS = LABELS | MONEY | TOTALS | PER_UNIT | QUANTITIES | ROWS | CALENDAR


def split_name(name: str, said: Container[str]) -> tuple[str, ...]:
    """Returns the terms of a name. Words that run together are split into those of the question and of this file.

    >>> split_name("ORDERLINENUMBER", {"order"}), split_name("Country", {"count"})
    (('order', 'lin', 'number'), ('country',))
    """
    words = [word for word in split_words(name) if word not in ("of", "by", "to", "in", "the")]
    return tuple(term for word in words for term in _split_word(word, said))


def _split_word(word: str, said: Container[str]) -> tuple[str, ...]:
    def is_known(part: str) -> bool:
        return make_term(part) in said or make_term(part) in _PARTS

    if not is_known(word):
        for cut in range(len(word) - 2, _LEAST_PART - 1, -1):
            first, rest = word[:cut], word[cut:]
            if is_known(first) and (len(rest) >= _LEAST_PART or rest in LABELS):
                return make_term(first), *_split_word(rest, said)
    return (make_term(word),)
