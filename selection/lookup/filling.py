"""Gives each variable of a query one of the values that a question names.

A text goes to a column that holds it. Among several numbers or texts, the words beside each decide. The costs are
negative logarithms of rough odds, and ranking.py weighs them.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from math import log

from selection.lookup.reading import Reading, kind_word
from selection.lookup.slots import Link, Slot, Variable
from selection.wording import Mention, Wording

BEAM = 6
UNSTORED = 3.0
"""The cost of a text that the column is not known to hold."""
SHARED = 3.0
"""The cost of one value for two roles that never had the same."""
_SPELLINGS: dict[str, Callable[[str], str]] = {"typed": str, "lower": str.lower, "upper": str.upper, "title": str.title}


@dataclass(frozen=True, kw_only=True, slots=True)
class Filling:
    values: Mapping[Variable, Mention]
    misfit: float
    """The cost of putting the values into these places."""
    unused: float
    """The sum of the chances of the named values that are left out."""
    complete: bool
    """No likely value is left out, and no text is a guess."""

    @property
    def cost(self) -> float:
        return self.misfit + 3 * self.unused


def _cues(wording: Wording, mention: Mention) -> list[str]:
    words = wording.words
    before = words[mention.start - 1] if mention.start else "^"
    after = words[mention.end] if mention.end < len(words) else "$"
    size = f"{kind_word(mention)} {len(mention.value)} {'.' in mention.value} {mention.written.isalpha()}"
    return [f"{before} _", f"_ {after}", *[size] * (mention.kind == "number")]


def _digits(number: Mention) -> int:
    """Its size tells a year, an id and a count apart."""
    return len(number.value.partition(".")[0].lstrip("-0"))


class Roles:
    """What the known questions show about the roles of values. `shared`: as `StoredTexts.measure_overlaps` gives it."""

    def __init__(
        self, known: Iterable[tuple[Wording, Sequence[Link]]], shared: Mapping[tuple[str, str], float]
    ) -> None:
        self._shared = shared
        self._cues: Counter[tuple[str, str, str]] = Counter()
        self._any: Counter[tuple[str, str]] = Counter()
        self._roles: Counter[tuple[str, str]] = Counter()
        self._kinds: Counter[str] = Counter()
        self.together: set[tuple[str, str]] = set()
        """Pairs of roles that have had the same value."""
        self._lengths: dict[str, Counter[int]] = {}
        self._patterns: set[str] = set()
        self._spellings: dict[str, Counter[str]] = {}
        for wording, links in known:
            values = {link.slot.variable: link.mention for link in links}
            for (kind, role, _), mention in values.items():
                cues = _cues(wording, mention)
                self._cues.update((kind, role, cue) for cue in cues)
                self._any.update((kind, cue) for cue in cues)
                self._roles[kind, role] += 1
                self._kinds[kind] += 1
                if kind == "number":
                    self._lengths.setdefault(role, Counter())[_digits(mention)] += 1
            for one, other in combinations(values, 2):
                if values[one] is values[other]:
                    self.together |= {(one.role, other.role), (other.role, one.role)}
            for literal, slot, mention in (link for link in links if link.mention.kind == "text"):
                self._patterns.update([slot.variable.role] * bool(slot.before or slot.after))
                text = literal.text.removeprefix(slot.before).removesuffix(slot.after)
                fitting = (name for name, spell in _SPELLINGS.items() if spell(mention.written) == text)
                self._spellings.setdefault(slot.variable.role, Counter()).update(fitting)

    def cost(self, variable: Variable, mention: Mention, reading: Reading) -> float | None:
        """Of a value in a role; None if it is of another kind."""
        kind, role, _ = variable
        if kind != ("text" if mention.kind == "free" else mention.kind):
            return None
        cost = -log(max(reading.chances[mention], 0.02)) / 2
        if kind == "text" and role not in mention.stored:
            related = max((self._shared.get((role, column), 0.0) for column in mention.stored), default=0.0)
            is_pattern = role in self._patterns
            cost += 0.5 if is_pattern else UNSTORED * (1 if mention.kind == "free" else 1.5 - 1.2 * related)
        if kind == "number" and (lengths := self._lengths.get(role)):
            apart = min(abs(length - _digits(mention)) for length in lengths)
            cost += min(apart, 2) * min(2.0, log(lengths.total()) / len(lengths) / 2)
        usual = (self._roles[kind, role] + 1) / (self._kinds[kind] + 2)
        odds = sum(
            log((self._cues[kind, role, cue] + 2 * usual) / (self._any[kind, cue] + 2) / usual)
            for cue in _cues(reading.wording, mention)
        )
        # Fitting cues only break ties, or else a query would gain by having more slots.
        return cost + (0.1 if kind == "text" else 0.4) * max(0.0, -odds) + 0.3 / (2 + max(0.0, odds))

    def write(self, slot: Slot, mention: Mention) -> str:
        """The literal of a slot. A text that its column does not hold is spelt as the known ones of this column are."""
        kind, role, _ = slot.variable
        if kind != "text":
            return slot.write(mention.written if slot.form == "written" else mention.value)
        if role in mention.stored and not (slot.before or slot.after):
            return slot.write(mention.stored[role])
        usual = max(_SPELLINGS, key=self._spellings.get(role, Counter()).__getitem__)
        return slot.write(_SPELLINGS[usual](mention.written))


class Filler:
    """Fills queries for one question."""

    def __init__(self, roles: Roles, reading: Reading) -> None:
        self._roles, self._reading = roles, reading
        self._options: dict[Variable, list[tuple[float, Mention]]] = {}
        self._filled: dict[frozenset[Variable], Filling | None] = {}

    def options(self, variable: Variable) -> list[tuple[float, Mention]]:
        """The values that a variable can have, each with its cost, the cheapest first."""
        if variable not in self._options:
            costs = ((self._roles.cost(variable, one, self._reading), one) for one in self._reading.chances)
            possible = ((cost, one) for cost, one in costs if cost is not None)
            self._options[variable] = sorted(possible, key=lambda option: option[0])[:BEAM]
        return self._options[variable]

    def can_fill(self, variable: Variable) -> bool:
        """Whether the question has a value of its kind."""
        return bool(self.options(variable))

    def fill(self, variables: frozenset[Variable]) -> Filling | None:
        """The cheapest values for all variables; None if the question has too few."""
        if variables not in self._filled:
            self._filled[variables] = self._search(variables) if all(map(self.options, variables)) else None
        return self._filled[variables]

    def _search(self, variables: frozenset[Variable]) -> Filling | None:
        beam: list[tuple[float, dict[Variable, Mention]]] = [(0.0, {})]
        for variable in sorted(variables):
            longer = [
                (total + cost + clash, values | {variable: mention})
                for total, values in beam
                for cost, mention in self.options(variable)
                if (clash := self._clash(variable, mention, values)) is not None
            ]
            beam = sorted(longer, key=lambda one: one[0] - sum(m.end - m.start for m in set(one[1].values())))[:BEAM]
        return min((self._finish(total, values) for total, values in beam), key=lambda one: one.cost, default=None)

    def _clash(self, variable: Variable, mention: Mention, values: Mapping[Variable, Mention]) -> float | None:
        cost = 0.0
        for other, taken in values.items():
            if other[:2] == variable[:2]:
                if taken.end > mention.start:
                    return None
            elif taken is mention:
                cost = max(cost, SHARED * ((variable.role, other.role) not in self._roles.together))
            elif taken.overlaps(mention):
                return None
        return cost

    def _finish(self, misfit: float, values: Mapping[Variable, Mention]) -> Filling:
        covered = {at for one in values.values() for at in range(one.start, one.end)}
        used = {one.value for one in values.values()}
        left = [
            self._reading.chances[one]
            * (1 - len(covered.intersection(range(one.start, one.end))) / (one.end - one.start) / 2)
            for one in self._reading.named
            if not covered.issuperset(range(one.start, one.end)) and (one.kind == "number" or one.value not in used)
        ]
        guessed = any(one.kind == "free" and self._reading.chances[one] < 0.4 for one in values.values())
        complete = not guessed and misfit < UNSTORED + len(values) / 2 and max(left, default=0.0) < 0.5
        return Filling(values=values, misfit=misfit, unused=sum(left), complete=complete)
