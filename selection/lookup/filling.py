"""Gives each variable of a query one of the values that a question names.

A text goes to a column that holds it. Among several numbers or texts, the words beside each decide. The costs are
negative logarithms of rough odds, and ranking.py weighs them.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from math import log
from typing import NamedTuple

from selection.lookup.reading import LIKELY, Reading, kind_word, list_covered
from selection.lookup.slots import Link, Slot, Variable
from selection.wording import Mention, Wording

BEAM = 6
UNSTORED = 3.0
"""The cost of a text that the column is not known to hold."""
IN_PATTERN = 0.5
"""In its place, if the column is searched with LIKE."""
SHARED = 3.0
"""The cost of one value for two roles that never had the same."""
LEFT_OUT = 3.0
"""The cost of leaving out a value that is certain."""
GUESS = 0.4
"""A free text with a lower chance is a guess."""
_SPELLINGS: dict[str, Callable[[str], str]] = {"typed": str, "lower": str.lower, "upper": str.upper, "title": str.title}

Values = Mapping[Variable, Mention]


@dataclass(frozen=True, kw_only=True, slots=True)
class Filling:
    values: Values
    misfit: float
    """The cost of putting the values into these places."""
    unused: float
    """The sum of the chances of the named values that are left out."""
    complete: bool
    """No likely value is left out, and no text is a guess."""

    @property
    def cost(self) -> float:
        return self.misfit + LEFT_OUT * self.unused


def _list_cues(wording: Wording, mention: Mention) -> list[str]:
    """What may tell the role of a value: the word before it, the word after it, and the form of a number."""
    words = wording.words
    before = words[mention.start - 1] if mention.start else "^"
    after = words[mention.end] if mention.end < len(words) else "$"
    cues = [f"{before} _", f"_ {after}"]
    if mention.kind == "number":
        has_point, in_words = "." in mention.value, mention.written.isalpha()
        cues.append(f"{kind_word(mention)} {len(mention.value)} {has_point} {in_words}")
    return cues


def _count_digits(number: Mention) -> int:
    """Those before the point. They tell a year, an id and a count apart."""
    whole = number.value.partition(".")[0]
    return len(whole.lstrip("-0"))


class Roles:
    """What the known questions show about the roles of values. The role of a text is its column.

    `overlaps`: as `StoredTexts.measure_overlaps` gives them.
    """

    def __init__(
        self, known: Iterable[tuple[Wording, Sequence[Link]]], overlaps: Mapping[tuple[str, str], float]
    ) -> None:
        self._overlaps = overlaps
        # The values of the known questions, counted by their kind, their role and their cues.
        self._by_kind: Counter[str] = Counter()
        self._by_role: Counter[tuple[str, str]] = Counter()
        self._by_cue: Counter[tuple[str, str]] = Counter()
        self._by_role_and_cue: Counter[tuple[str, str, str]] = Counter()
        self._digit_counts: dict[str, Counter[int]] = {}
        self._spellings: dict[str, Counter[str]] = {}
        self._pattern_roles: set[str] = set()
        self.together: set[tuple[str, str]] = set()
        """Pairs of roles that have had the same value."""
        for wording, links in known:
            self._count_values(wording, {link.slot.variable: link.mention for link in links})
            for link in links:
                if link.mention.kind == "text":
                    self._count_spelling(link)

    def cost(self, variable: Variable, mention: Mention, reading: Reading) -> float | None:
        """Of a value in a role; None if it is of another kind."""
        kind = "text" if mention.kind == "free" else mention.kind
        if kind != variable.kind:
            return None
        cost = -log(max(reading.chances[mention], 0.02)) / 2
        if kind == "text":
            cost += self._cost_of_column(variable.role, mention)
        if kind == "number":
            cost += self._cost_of_size(variable.role, mention)
        odds = self._weigh_cues(variable, _list_cues(reading.wording, mention))
        against = (0.1 if kind == "text" else 0.4) * max(0.0, -odds)
        # Fitting cues only break ties, or else a query would gain by having more slots.
        tie_breaker = 0.3 / (2 + max(0.0, odds))
        return cost + against + tie_breaker

    def write(self, slot: Slot, mention: Mention, quote_text: Callable[[str], str]) -> str:
        """The literal of a slot. A text that its column does not hold is spelt as the known ones of this column are."""
        kind, role, _ = slot.variable
        if kind != "text":
            return slot.write(mention.written if slot.form == "written" else mention.value, quote_text)
        if role in mention.stored and not slot.is_partial:
            return slot.write(mention.stored[role], quote_text)
        counts = self._spellings.get(role, Counter())
        usual = max(_SPELLINGS, key=lambda spelling: counts[spelling])
        stored = mention.stored.get(role, mention.written)
        # A pattern finds nothing with a slip, a plural or a lost accent.
        meant = mention.written if stored.casefold() == mention.written.casefold() else stored
        return slot.write(_SPELLINGS[usual](meant), quote_text)

    def _count_values(self, wording: Wording, values: Values) -> None:
        for (kind, role, _), mention in values.items():
            self._by_kind[kind] += 1
            self._by_role[kind, role] += 1
            for cue in _list_cues(wording, mention):
                self._by_cue[kind, cue] += 1
                self._by_role_and_cue[kind, role, cue] += 1
            if kind == "number":
                self._digit_counts.setdefault(role, Counter())[_count_digits(mention)] += 1
        for first, second in combinations(values, 2):
            if values[first] is values[second]:
                self.together.add((first.role, second.role))
                self.together.add((second.role, first.role))

    def _count_spelling(self, link: Link) -> None:
        literal, slot, mention = link
        if slot.is_partial:
            self._pattern_roles.add(slot.variable.role)
        in_query = literal.text.removeprefix(slot.before).removesuffix(slot.after)
        counts = self._spellings.setdefault(slot.variable.role, Counter())
        for spelling, spell in _SPELLINGS.items():
            if spell(mention.written) == in_query:
                counts[spelling] += 1

    def _cost_of_column(self, column: str, text: Mention) -> float:
        if column in text.stored:
            return 0.0
        if column in self._pattern_roles:
            return IN_PATTERN
        if text.kind == "free":
            return UNSTORED
        # A text of another column is likely only if the two hold the same sort of texts.
        overlap = max((self._overlaps.get((column, other), 0.0) for other in text.stored), default=0.0)
        return UNSTORED * (1.5 - 1.2 * overlap)

    def _cost_of_size(self, role: str, number: Mention) -> float:
        """A number with unusually many or few digits costs more, the more alike the known ones are."""
        if not (digit_counts := self._digit_counts.get(role)):
            return 0.0
        digits_apart = min(abs(digits - _count_digits(number)) for digits in digit_counts)
        regularity = log(digit_counts.total()) / len(digit_counts) / 2
        return min(digits_apart, 2) * min(2.0, regularity)

    def _weigh_cues(self, variable: Variable, cues: Iterable[str]) -> float:
        """The log of how much likelier the role is with these cues than without (naive Bayes)."""
        kind, role, _ = variable
        usual = (self._by_role[kind, role] + 1) / (self._by_kind[kind] + 2)
        odds = 0.0
        for cue in cues:
            with_cue = (self._by_role_and_cue[kind, role, cue] + 2 * usual) / (self._by_cue[kind, cue] + 2)
            odds += log(with_cue / usual)
        return odds


class _Partial(NamedTuple):
    """Values for some of a query's variables."""

    misfit: float
    values: dict[Variable, Mention]

    def rank(self) -> float:
        """Lower is better. Each word that it explains counts for it."""
        return self.misfit - sum(len(mention.places) for mention in set(self.values.values()))


class Filler:
    """Fills queries for one question."""

    def __init__(self, roles: Roles, reading: Reading) -> None:
        self._roles = roles
        self._reading = reading
        self._options: dict[Variable, list[tuple[float, Mention]]] = {}
        self._fillings: dict[frozenset[Variable], Filling | None] = {}

    def can_fill(self, variable: Variable) -> bool:
        """Whether the question has a value of its kind."""
        return bool(self._list_options(variable))

    def fill(self, variables: frozenset[Variable]) -> Filling | None:
        """The cheapest values for all variables; None if the question has too few."""
        if variables not in self._fillings:
            is_possible = all(map(self.can_fill, variables))
            self._fillings[variables] = self._search(variables) if is_possible else None
        return self._fillings[variables]

    def _list_options(self, variable: Variable) -> list[tuple[float, Mention]]:
        """The values that a variable can have, each with its cost, the cheapest first."""
        if variable not in self._options:
            options = []
            for mention in self._reading.chances:
                if (cost := self._roles.cost(variable, mention, self._reading)) is not None:
                    options.append((cost, mention))
            options.sort(key=lambda option: option[0])
            self._options[variable] = options[:BEAM]
        return self._options[variable]

    def _search(self, variables: frozenset[Variable]) -> Filling | None:
        """A beam search, one variable after the other."""
        beam = [_Partial(0.0, {})]
        for variable in sorted(variables):
            longer = []
            for misfit, values in beam:
                for cost, mention in self._list_options(variable):
                    if (clash := self._cost_of_clash(variable, mention, values)) is not None:
                        longer.append(_Partial(misfit + cost + clash, values | {variable: mention}))
            beam = sorted(longer, key=_Partial.rank)[:BEAM]
        fillings = [self._finish(misfit, values) for misfit, values in beam]
        return min(fillings, key=lambda filling: filling.cost, default=None)

    def _cost_of_clash(self, variable: Variable, mention: Mention, values: Values) -> float | None:
        """Of one more value beside those that are taken; None if it cannot stand beside them."""
        cost = 0.0
        for other, taken in values.items():
            if (other.kind, other.role) == (variable.kind, variable.role):
                if taken.end > mention.start:  # the values of one role keep the order of the question
                    return None
            elif taken is mention:
                if (variable.role, other.role) not in self._roles.together:
                    cost = SHARED
            elif taken.overlaps(mention):
                return None
        return cost

    def _finish(self, misfit: float, values: Values) -> Filling:
        chances = self._reading.chances
        covered = list_covered(values.values())
        used = {mention.value for mention in values.values()}
        left_out = []
        for mention in self._reading.named:
            is_repeat = mention.kind != "number" and mention.value in used
            covered_share = len(covered.intersection(mention.places)) / len(mention.places)
            if covered_share < 1 and not is_repeat:
                left_out.append(chances[mention] * (1 - covered_share / 2))

        has_guess = any(mention.kind == "free" and chances[mention] < GUESS for mention in values.values())
        fits = misfit < UNSTORED + len(values) / 2
        complete = fits and not has_guess and max(left_out, default=0.0) < LIKELY
        return Filling(values=values, misfit=misfit, unused=sum(left_out), complete=complete)
