"""How a column of texts writes its numbers: with which units, which decimal mark, and what between the thousands."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

_UNIT = r"[A-Z]{0,3}[$€£¥₹₩₽₺₪฿]|%|kr|zł|Kč|USD|EUR|GBP|CHF|JPY|CNY|CAD|AUD|NZD|SEK|NOK|DKK|PLN|CZK|HUF|INR|BRL|MXN|ZAR"
_GAPS = " '’\u00a0\u202f"
_AMOUNT = re.compile(
    rf"[-−+(]?\s?(?P<before>{_UNIT})?\s*[-−+(]?(?P<digits>[.,]?[0-9](?:[0-9.,{_GAPS}]*[0-9])?)\)?\s?(?P<after>{_UNIT})?\)?"
)
_DIGITS = {
    "point": re.compile(rf"(?:[0-9]*|[1-9][0-9]{{0,2}}(?:[,{_GAPS}][0-9]{{2,3}})*[,{_GAPS}][0-9]{{3}})(?:\.[0-9]+)?"),
    "comma": re.compile(rf"(?:[0-9]*|[1-9][0-9]{{0,2}}(?:[.{_GAPS}][0-9]{{3}})+)(?:,[0-9]+)?"),
}
"""By the decimal mark. Groups of two digits are India's."""
_WITH_COMMA = frozenset("€ R$ kr zł Kč ₽ ₺ EUR SEK NOK DKK PLN CZK HUF BRL".split())
"""Currencies that are mostly written with a decimal comma."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Notation:
    """A minus, or a bracket as in accounting, makes a number negative.

    >>> read_notation(["1.250,00 €", "95 €"])
    Notation(mark=',', units=('€',), signs=(' ', '.'), example='1.250,00 €')
    """

    mark: str
    """The decimal mark."""
    units: tuple[str, ...]
    """The longest first, since US$ contains $."""
    signs: tuple[str, ...]
    """The other characters that were seen beside digits, brackets, plus and ASCII's minus."""
    example: str

    @property
    def is_plain(self) -> bool:
        """Without a unit or a comma, the texts may as well be codes, such as those of phones or of post offices."""
        return not self.units and self.mark == "." and "," not in self.signs


def read_notation(texts: Sequence[str], decimal: str | None = None) -> Notation | None:
    """None unless all texts are numbers of one notation. `decimal` is the user's setting: point or comma."""
    amounts = []
    for text in texts:
        amount = _AMOUNT.fullmatch(text)
        if amount is None:
            return None
        amounts.append(amount)
    units = {unit for amount in amounts for unit in amount.group("before", "after") if unit}
    digits = [amount["digits"] for amount in amounts]
    fitting = [name for name, pattern in _DIGITS.items() if all(map(pattern.fullmatch, digits))]
    if not fitting:
        return None
    if len(fitting) > 1:
        fitting = [decimal or _choose_mark("".join(digits), units)]
    mark = "." if fitting == ["point"] else ","
    signs = set("".join(texts)) & set(f"{_GAPS}.,−") - {mark}
    if mark == "," and not units and "," not in "".join(digits):  # such as 1.250.000, or an IP address
        return None
    return Notation(
        mark=mark,
        units=tuple(sorted(units, key=lambda unit: (-len(unit), unit))),
        signs=tuple(sorted(signs)),
        example=min(texts, key=lambda text: (-len(text), text)),
    )


def _choose_mark(digits: str, units: set[str]) -> str:
    """For numbers that have no mark, or always three digits behind it. Prices seldom have three decimals, and
    percentages seldom have thousands.
    """
    if "%" in units:
        return "comma" if "," in digits else "point"
    return "comma" if units & _WITH_COMMA and "," not in digits else "point"
