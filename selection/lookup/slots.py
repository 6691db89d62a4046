"""Which literals of the known queries are values that their questions name.

A literal is a slot if the question has its words, its date or its number. A number may be there by chance, as the 1 of
LIMIT 1 is. So it counts only where most known queries with this number in this place have it in their question too.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import NamedTuple

from rewards.quoting import quote_text
from rewards.sql.query import Token
from selection.lookup.literals import Literal
from selection.wording import Mention, Wording, text_key

_RUN = re.compile(r"[0-9]+(?:\.[0-9]+)?")
_YEAR_FIRST = re.compile("[12][0-9]{3}-")


class Variable(NamedTuple):
    """One value of a question. Slots with the same variable get the same value."""

    kind: str
    """As of a mention; text also for a free one."""
    role: str
    """The column of a text. For other kinds, what tells their places in queries apart."""
    rank: int = 0
    """Its place among the question's values with this kind and role."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Slot:
    """The place of a value in a query.

    >>> Slot(variable=Variable("number", ","), before="-", after=" year").write("3")
    "'-3 year'"
    """

    variable: Variable
    quoted: bool = True
    before: str = ""
    after: str = ""
    form: str = ""
    """lower or upper: the case of a text. padded: a number has two digits. written: a date is as it was typed."""
    plus: int = 0
    """Added to a number: the end of a range whose start is named."""

    def write(self, value: str) -> str:
        """The literal for a value."""
        if self.variable.kind == "number":
            value = str(Decimal(value) + self.plus) if self.plus else value
            value = value.zfill(2) if self.form == "padded" else value
        if self.form in ("lower", "upper"):
            value = value.lower() if self.form == "lower" else value.upper()
        if self.quoted:
            return quote_text(self.before + value + self.after)
        return f"({value})" if value.startswith("-") else value  # two minus signs would begin a comment

    @property
    def key(self) -> str:
        """The same only for equal slots."""
        return f"{self.outline}{self.variable.role}:{self.form}:{self.quoted:d}"

    @property
    def outline(self) -> str:
        """The same for slots that differ only in their role and spelling."""
        kind, _, rank = self.variable
        return f"<{self.before}{kind}{rank or ''}{self.after}{self.plus or ''}>"


@dataclass(frozen=True, kw_only=True, slots=True)
class Pair:
    """A known question and its query, as they were read."""

    wording: Wording
    tokens: Sequence[Token]
    literals: Sequence[Literal]


class Link(NamedTuple):
    literal: Literal
    slot: Slot
    mention: Mention


def reads_day_first(pairs: Sequence[Pair]) -> bool:
    """Whether the known questions mean the third of June by 03/06, and not the sixth of March."""
    votes = 0
    for pair in pairs:
        for first, second in re.findall(r"\b([0-9]{1,2})[-/.]([0-9]{1,2})[-/.][0-9]{4}", pair.wording.text):
            votes += (int(first) > 12) - (int(second) > 12)
        if re.search(r"\b(0?[1-9]|1[012])[-/.](0?[1-9]|1[012])[-/.][0-9]{4}", pair.wording.text):
            for day_first in (True, False):
                days = [one.value for one in pair.wording.quantities(day_first=day_first) if one.kind != "number"]
                votes += (1 if day_first else -1) * any(day in one.text for day in days for one in pair.literals)
    return votes > 0


def link_values(pairs: Sequence[Pair], quantities: Sequence[Sequence[Mention]]) -> list[list[Link]]:
    """The slots of each pair. `quantities` has the numbers and dates of each question."""
    possible = [list(_possible(pair, named)) for pair, named in zip(pairs, quantities, strict=True)]
    seen = Counter(place for pair in pairs for place in {(one.context, one.text) for one in pair.literals})
    named = Counter(place for links in possible for place in {(one.context, one.text) for one, _, _ in links})
    linked = []
    for pair, links in zip(pairs, possible, strict=True):
        rates = [(named[one.context, one.text] + 1) / (seen[one.context, one.text] + 1) for one, _, _ in links]
        # The 1 that keeps the first row is nearly never a value, however few queries show that.
        rates = [rate / 2 if link.literal.text in ("0", "1") else rate for link, rate in zip(links, rates, strict=True)]
        best: dict[Mention, float] = {}
        for link, rate in zip(links, rates, strict=True):
            best[link.mention] = max(rate, best.get(link.mention, 0.0))
        kept = [
            link
            for link, rate in zip(links, rates, strict=True)
            if link.mention.kind == "text" or rate >= max(0.3, 0.7 * best[link.mention])
        ]
        linked.append(_ranked([*kept, *_range_ends(pair, kept)]))
    return linked


def _possible(pair: Pair, quantities: Sequence[Mention]) -> Iterator[Link]:
    texts: dict[str, Mention] = {}
    rest = []
    for literal in sorted(pair.literals, key=lambda one: -len(one.text)):
        if link := _text_link(pair, literal, texts):
            yield link
        else:
            rest.append(literal)
    free = [one for one in quantities if not any(one.overlaps(text) for text in texts.values())]
    free.sort(key=lambda one: (one.kind == "number", one.start))
    taken: dict[Mention, str] = {}
    for literal in sorted(rest, key=lambda one: one.at):
        links = [Link(literal, slot, one) for one in free if (slot := _quantity_slot(literal, one))]
        if links:
            # A question that has a number twice may mean two values.
            asked = [link for link in links if link.mention.start < pair.wording.asked] or links
            link = min(asked, key=lambda one: taken.get(one.mention, literal.context) != literal.context)
            taken.setdefault(link.mention, literal.context)
            yield link


def _text_link(pair: Pair, literal: Literal, texts: dict[str, Mention]) -> Link | None:
    if not (literal.is_text and literal.column):
        return None
    core = literal.text.strip("%") if literal.is_pattern else literal.text
    key = text_key(core)
    if not key or key.replace(" ", "").isdigit() or (literal.is_pattern and "%" in core):
        return None
    words, run = pair.wording.words, key.split()
    for start in (at for at, word in enumerate(words) if word == run[0] and words[at : at + len(run)] == run):
        end = start + len(run)
        written = pair.wording.written(start, end)
        mention = Mention(start=start, end=end, kind="text", value=key, written=written, stored={literal.column: core})
        if key not in texts and not any(mention.overlaps(other) for other in texts.values()):
            texts[key] = mention
    if key not in texts:
        return None
    before, _, after = literal.text.partition(core)
    near = {token.text.lower() for token in pair.tokens[max(0, literal.at - 7) : literal.at]}
    form = next((case for case in ("lower", "upper") if case in near), "")
    return Link(
        literal, Slot(variable=Variable("text", literal.column), before=before, after=after, form=form), texts[key]
    )


def _quantity_slot(literal: Literal, mention: Mention) -> Slot | None:
    text = literal.text
    if mention.kind != "number":
        for form, value in (("", mention.value), ("written", mention.written)):
            before, found, after = text.partition(value)
            if found and literal.is_text and not before.strip("%"):
                return Slot(variable=Variable(mention.kind, literal.column), after=after, before=before, form=form)
        return None
    runs = list(_RUN.finditer(text))
    if not (len(runs) == 1 or _YEAR_FIRST.match(text)) or Decimal(runs[0][0]) != Decimal(mention.value):
        return None
    before, after = text[: runs[0].start()], text[runs[0].end() :]
    if before[-1:].isalpha():
        return None
    padded = literal.is_text and len(text) == 2 and text.isdigit()
    role = literal.column or (
        f"{before}#{after}" if before or after else f"{literal.context} {len(text) * literal.is_text}"
    )
    variable = Variable("number", role)
    return Slot(variable=variable, quoted=literal.is_text, before=before, after=after, form="padded" * padded)


def _range_ends(pair: Pair, links: Sequence[Link]) -> Iterator[Link]:
    """In BETWEEN 40 AND 49 for "in their 40s", the end moves with the start."""
    by_place = {link.literal.at: link for link in links}
    for end in pair.literals:
        start = by_place.get(end.at - 2)
        if start and end.at not in by_place and pair.tokens[end.at - 3].text.lower() == "between":
            if start.literal.text.isdecimal() and end.text.isdecimal() and start.mention.kind == "number":
                yield Link(end, replace(start.slot, plus=int(end.text) - int(start.literal.text)), start.mention)


def _ranked(links: Sequence[Link]) -> list[Link]:
    starts: dict[Variable, list[int]] = {}
    ranked = []
    for link in sorted(links, key=lambda one: one.mention.start):
        earlier = starts.setdefault(link.slot.variable, [])
        if link.mention.start not in earlier:
            earlier.append(link.mention.start)
        if len(earlier) > 1:
            link = link._replace(slot=replace(link.slot, variable=link.slot.variable._replace(rank=len(earlier) - 1)))
        ranked.append(link)
    return ranked
