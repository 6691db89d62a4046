"""Finds personal data with what all files together show.

Digits alone do not tell a CEP from a phone number or an amount, and one in a hundred mobile numbers has the check
digits of a CPF. So every file is read twice. The first reading notes the best evidence for each number, and the second
treats the number in the same way wherever it stands.
"""

import re
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from enum import IntEnum

from curation.personal_data import Finding, Kind, check_digits, personal_data, unify_signs
from curation.pseudonyms.surrogates import WIDTHS, bare, normalised
from curation.pseudonyms.words import Doubt, Words

FEWEST_DIGITS = 7
"""A CEP of São Paulo has seven as an integer. Shorter numbers are never replaced."""
_WORDS: dict[Kind, re.Pattern[str]] = {
    "CPF": re.compile(r"cpf"),
    "CNPJ": re.compile(r"cnpj"),
    "phone": re.compile(r"fone|phone|celular|whatsapp|\b(?:tel|cel|fax|mobile)\b"),
    "CEP": re.compile(r"\b(?:ceps?|zip|zipcode|postal|postcode|postalcode)\b"),
    "plate": re.compile(r"\b(?:placas?|plate)\b"),
}
_WORD_END = re.compile(r"[\W\d_]+|(?<=[a-z])(?=[A-Z])")
_WORTH_READING = re.compile(r"@|[0-9]{2}")
_SIX_DIGITS = re.compile(r"[0-9]{3}[ .-]?[0-9]{3}")
_ESCAPE = re.compile(r"\\[nrt]")
_CELL = re.compile(r"\s*([0-9]{7,}(?=[.,]0+\s*\Z)|[+(]*[0-9][0-9 ().,/\xa0\u202f-]*[0-9])(?:[.,]0+)?\s*")
"""A number as a spreadsheet may have written it: with groups of thousands, or as a decimal."""
_NUMBER = re.compile(
    r"(?<![0-9])(?<![0-9]\.)"
    r"(?:[0-9]{10,14}|(?<!\w)[0-9]{7,9}(?!\w)|[0-9]{3}[ .][0-9]{3}[ .][0-9]{3}[ ./-][0-9]{2})"
    r"(?![0-9])(?!\.0*[1-9])"
)
_PHONE = re.compile(r"(?<![\w.])(?:[0-9]{2}\)?[ .-]?)?(?:9[ .]?)?[0-9]{4}[ .-]?[0-9]{4}(?!\w)(?!\.[0-9])")
_NAMED = re.compile(r"(cpf|cnpj|cep)s?[\W_]{0,8}(?:in\W{1,4})?\Z", re.IGNORECASE)
_LOOKS_PERSONAL: dict[Kind, re.Pattern[str]] = {
    "phone": re.compile(
        r"(?<![\w.])(?:\+[0-9][0-9 ().-]{7,20}[0-9]"
        r"|(?<![0-9]-)(?!(?:19|20)[0-9]{2}.(?:19|20)[0-9]{2})"
        r"(?:[0-9]{4,5}|[0-9]{3}\)?[ .-]?[0-9]{3})[ -][0-9]{4})(?![\w-])"
    ),
    "e-mail": re.compile(r"\w@\w"),
}
"""Forms that are too unsure to replace: foreign phones, those without an area code, addresses without a domain."""


class Evidence(IntEnum):
    """Why a number is of a kind; the best comes first."""

    COLUMN = 0
    PUNCTUATION = 1
    DIGITS = 2


def kinds_named(column: str) -> tuple[Kind, ...]:
    """What the name of a column says about its numbers.

    >>> kinds_named("nrCpfCnpj"), kinds_named("recepcao")
    (('CPF', 'CNPJ'), ())
    """
    words = _WORD_END.sub(" ", column).lower()
    return tuple(kind for kind, pattern in _WORDS.items() if pattern.search(words))


def fits(kind: Kind, number: str) -> bool:
    """Whether digits can be a value of this kind, perhaps without their leading zeros."""
    if kind in ("name", "plate"):
        return False
    if kind == "phone":
        return 8 <= len(number.lstrip("0")) <= 13 and len(set(number)) > 1
    if not FEWEST_DIGITS <= len(number) <= WIDTHS[kind]:
        return False
    whole = number.zfill(WIDTHS[kind])
    if kind == "CEP":
        return int(whole) >= 1_000_000
    return len(set(whole)) > 1 and check_digits(whole[:-2], 11 if kind == "CPF" else 9) == whole[-2:]


class Finder:
    """`kinds` are those that the text's column is known to hold."""

    def __init__(self) -> None:
        self._known: dict[str, tuple[Evidence, Kind]] = {}
        self.words = Words()

    def learn(self, text: str, kinds: Sequence[Kind]) -> None:
        self.words.learn(text, kinds)
        text = unify_signs(text)
        if not _SIX_DIGITS.search(text):
            return
        if whole := self._whole_cell(text, kinds):
            self._note(whole.kind, text[whole.start : whole.end], Evidence.COLUMN)
            return
        text = _without_escapes(text)
        for one in personal_data(text):
            if one.kind != "e-mail":
                written = text[one.start : one.end]
                self._note(one.kind, written, Evidence.DIGITS if written.isdigit() else Evidence.PUNCTUATION)
        for match in _NUMBER.finditer(text):
            number = bare(match[0])
            named = _NAMED.search(text, max(0, match.start() - 20), match.start())
            for kind in kinds_named(named[1]) if named else ():
                if fits(kind, number):
                    self._note(kind, number, Evidence.DIGITS)
            if text.startswith(".0", match.end()):  # pandas makes floats of a column with a gap
                for one in personal_data(number):
                    self._note(one.kind, number, Evidence.DIGITS)

    def find(self, text: str, kinds: Sequence[Kind], *, code: bool = False) -> list[Finding]:
        """In the text's order, with each `Doubt`. None overlaps another. `code`: the whole text is SQL."""
        text = unify_signs(text)
        if whole := self._whole_cell(text, kinds):
            return [whole]
        text = _without_escapes(text)
        found = list(self.words.find(text, kinds, code=code))
        if _WORTH_READING.search(text):
            found += [*self._known_in(text), *personal_data(text)]
            for kind, pattern in _LOOKS_PERSONAL.items():
                found += [Doubt(kind=kind, start=one.start(), end=one.end()) for one in pattern.finditer(text)]
        doubts, found = (
            [one for one in found if isinstance(one, Doubt)],
            [one for one in found if not isinstance(one, Doubt)],
        )
        apart: list[Finding] = []
        for one in sorted(found, key=lambda one: (one.start, -one.end)):  # of two in one place, the known one counts
            if not apart or apart[-1].end <= one.start:
                apart.append(one)
        starts = [one.start for one in apart]
        # Of the findings that begin before its end, only the last can reach into a doubt.
        doubts = [one for one in doubts if not (at := bisect_left(starts, one.end)) or apart[at - 1].end <= one.start]
        return sorted([*apart, *doubts], key=lambda one: one.start) if doubts else apart

    def _known_in(self, text: str) -> Iterator[Finding]:
        for match in _NUMBER.finditer(text):
            if known := self._known.get(bare(match[0])):
                yield Finding(kind=known[1], start=match.start(), end=match.end())
        for match in _PHONE.finditer(text):
            if (known := self._known.get(bare(match[0]))) and known[1] == "phone":
                yield Finding(kind="phone", start=match.start(), end=match.end())

    def _whole_cell(self, text: str, kinds: Sequence[Kind]) -> Finding | None:
        if not kinds or not (match := _CELL.fullmatch(text)):
            return None
        if " " in match[1] and len(personal_data(text)) > 1:
            return None
        kind = next((kind for kind in kinds if fits(kind, bare(match[1]))), None)
        return Finding(kind=kind, start=match.start(1), end=match.end(1)) if kind else None

    def _note(self, kind: Kind, written: str, evidence: Evidence) -> None:
        number, value = bare(written), normalised(kind, written)
        spellings = {number, number.lstrip("0")}
        if kind != "phone":
            spellings |= {value, value.lstrip("0")}
        elif len(number) >= len(value) + 2:
            national = number[-len(value) - 2 :]
            spellings |= {national, f"0{national}", f"55{national}"}
        for spelling in spellings:
            self._known[spelling] = min(self._known.get(spelling, (evidence, kind)), (evidence, kind))


def _without_escapes(text: str) -> str:
    """In logs and dumps, the n of a written line break would seem to be the first letter of the next word."""
    return _ESCAPE.sub("  ", text) if "\\" in text else text
