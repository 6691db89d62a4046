"""The words of a question, and the numbers and dates that it names. Numbers in words and months are English."""

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from unicodedata import normalize

from rewards.words import singular

MAX_CHARS = 2_000
"""Of a question, and of its evidence. The rest is not read."""
_UNSPACED = "\u3040-\u30ff\u3400-\u9fff"
_WORD = re.compile(rf"[0-9]+|[{_UNSPACED}]|(?:[^\W0-9_{_UNSPACED}]|[\u0300-\u036f])+")
_SMALL = (
    "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen seventeen "
    "eighteen nineteen"
).split()
_TENS = "twenty thirty forty fifty sixty seventy eighty ninety".split()
_SPELLED = {word: n for n, word in enumerate(_SMALL)} | {word: 20 + 10 * n for n, word in enumerate(_TENS)}
_SPELLED |= {f"{word[:-1]}ies": _SPELLED[word] for word in _TENS} | {"twice": 2, "thrice": 3}
_SCALES = {"hundred": 100, "thousand": 10**3, "million": 10**6, "billion": 10**9}
_NUMBER = re.compile(
    r"(?:(?P<digits>(?:(?<![\w)/-])-)?(?<![A-Za-z0-9])(?:[0-9]{1,3}(?:,[0-9]{3})+(?![0-9])|[0-9]+)(?:\.[0-9]+)?)"
    rf"|\b(?P<tens>{'|'.join(_TENS)})[ -](?P<ones>{'|'.join(_SMALL[1:10])})\b|\b(?P<word>{'|'.join(_SPELLED)})\b)"
    rf"(?: (?P<scale>{'|'.join(_SCALES)})\b)?",
    re.IGNORECASE | re.ASCII,
)
_MONTHS = "january february march april may june july august september october november december".split()
_NAME = rf"(?P<name>{'|'.join(_MONTHS)}|{'|'.join(month[:3] for month in _MONTHS)}|sept)\.?"
_Y, _M, _D = r"(?P<y>[12][0-9]{3})", r"(?P<m>[0-9]{1,2})", r"(?P<d>[0-9]{1,2})"
_TIME = r"(?:(?:T|,? |,? at )(?P<time>[0-9]{1,2}:[0-9]{2}(?::[0-9]{2})?))?"
_TH = "(?:st|nd|rd|th)?"
_DATES = tuple(
    (re.compile(rf"\b{pattern}\b", re.IGNORECASE | re.ASCII), open_order)
    for pattern, open_order in (
        (rf"{_Y}[-/.]{_M}[-/.]{_D}{_TIME}", False),
        (rf"{_M}[-/.]{_D}[-/.]{_Y}{_TIME}", True),
        (rf"{_NAME} {_D}{_TH},? {_Y}{_TIME}", False),
        (rf"{_D}{_TH} (?:of )?{_NAME},? {_Y}{_TIME}", False),
        (rf"{_NAME},? (?:of |in )?{_Y}", False),
        (rf"{_M}/{_Y}", False),
        (rf"{_Y}[-/]{_M}", False),
        (rf"{_M}/{_D}", True),
    )
)


@dataclass(frozen=True, kw_only=True, slots=True, eq=False)
class Mention:
    """A run of words that may be a value."""

    start: int
    end: int
    """Places in the words of the question, as of a slice."""
    kind: str
    """number, moment, day, month, day of year, text (a stored one) or free (a text that is not known to be stored)."""
    value: str
    """A number in digits, a date in the order of ISO 8601, or the words of a text."""
    written: str
    stored: Mapping[str, str] = field(default_factory=dict)
    """For a text: its spelling in each column that holds it."""

    def overlaps(self, other: "Mention") -> bool:
        return self.start < other.end and other.start < self.end


@lru_cache(maxsize=100_000)
def _fold(word: str) -> str:
    if not word.isascii():
        word = normalize("NFC", re.sub(r"(?<=[a-z])[\u0300-\u036f]+", "", normalize("NFKD", word).casefold()))
    return singular(word.lower())


def text_key(text: str) -> str:
    """The words of a text without case, accents, punctuation and plural endings.

    >>> text_key("SÃO-Paulo's Parks")
    'sao paulo s park'
    """
    return " ".join(map(_fold, _WORD.findall(text)))


class Wording:
    """A question, followed by its evidence.

    >>> [(one.kind, one.value) for one in Wording("The top four since June 3, 2021").quantities(day_first=False)]
    [('day', '2021-06-03'), ('number', '4')]
    """

    def __init__(self, question: str, evidence: str = "") -> None:
        question = question[:MAX_CHARS]
        self.text = f"{question}\n{evidence[:MAX_CHARS]}"
        found = list(_WORD.finditer(self.text))
        self.words = [_fold(match[0]) for match in found]
        self._starts, self._ends = [match.start() for match in found], [match.end() for match in found]
        self.asked = bisect_left(self._starts, len(question))
        """The number of words before the evidence."""

    def written(self, start: int, end: int) -> str:
        """A run of words as it was typed."""
        return self.text[self._starts[start] : self._ends[end - 1]]

    def between(self, before: Mention | None, after: Mention | None) -> str:
        """The text between two values. None stands for its start, and for its end."""
        start = 0 if before is None else self._ends[before.end - 1]
        gap = self.text[start : None if after is None else self._starts[after.start]]
        return gap.removesuffix("-") if after is not None and after.value.startswith("-") else gap

    def places(self, match: re.Match[str]) -> tuple[int, int]:
        """The run of words that begin within a match in `text`."""
        return bisect_left(self._starts, match.start()), bisect_left(self._starts, match.end())

    def quantities(self, *, day_first: bool) -> list[Mention]:
        """The dates, and the numbers outside of them. `day_first`: 03/06 is the third of June."""
        found: list[Mention] = []
        for match, kind, value in (*self._dates(day_first), *self._numbers()):
            start, end = self.places(match)
            mention = Mention(start=start, end=end, kind=kind, value=value, written=match[0])
            if start < end and not any(mention.overlaps(other) for other in found):
                found.append(mention)
        return found

    def _dates(self, day_first: bool) -> Iterator[tuple[re.Match[str], str, str]]:
        if "/" not in self.text and not any(len(word) == 4 and word.isdigit() for word in self.words):
            return
        for pattern, open_order in _DATES:
            for match in pattern.finditer(self.text):
                parts = match.groupdict()
                year, day, name = parts.get("y"), int(parts.get("d") or 1), parts.get("name")
                month = [one[:3] for one in _MONTHS].index(name[:3].lower()) + 1 if name else int(parts["m"])
                if open_order and (month > 12 or (day_first and day <= 12)):
                    month, day = day, month
                if not (1 <= month <= 12 and 1 <= day <= 31):
                    continue
                if "d" not in parts:
                    yield match, "month", f"{year}-{month:02}"
                elif year is None:
                    yield match, "day of year", f"{month:02}-{day:02}"
                elif time := parts["time"]:
                    clock = ":".join(part.zfill(2) for part in f"{time}:00".split(":")[:3])
                    yield match, "moment", f"{year}-{month:02}-{day:02} {clock}"
                else:
                    yield match, "day", f"{year}-{month:02}-{day:02}"

    def _numbers(self) -> Iterator[tuple[re.Match[str], str, str]]:
        for match in _NUMBER.finditer(self.text):
            if match["digits"]:
                value = match["digits"].replace(",", "")
            else:
                value = str(sum(_SPELLED[word.lower()] for word in match.group("tens", "ones", "word") if word))
            if match["scale"]:
                value = f"{float(value) * _SCALES[match['scale'].lower()]:.15g}"
            if len(value) <= 40 and value != "inf":
                yield match, "number", value
