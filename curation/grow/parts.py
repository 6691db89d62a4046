"""What all kinds of questions are made of: some rows of a table, and ways to ask for something."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from curation.grow.conditions import CONDITIONS, Condition
from curation.grow.dice import Dice, Unsuited
from curation.grow.english import find_pronoun, make_plural
from curation.grow.profile import Field, Subject

_TRIES = 8


@dataclass(frozen=True, kw_only=True, slots=True)
class Draft:
    """A question with its query, before it is checked."""

    words: str
    """The question, without a capital letter and a mark at its end."""
    sql: str
    with_ties: str | None = None
    """For a query with LIMIT: one that also returns the tied rows. If they differ, no answer is the only right one."""
    second_row: str | None = None
    """A query that must find a row: nobody asks for the average or the largest of one thing."""
    most_rows: int | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class Rows:
    """Some rows of a table."""

    subject: Subject
    conditions: Sequence[Condition]

    def source(self, *more: str) -> str:
        """The query from FROM on, with `more` conditions."""
        tests = " AND ".join([*(one.sql for one in self.conditions), *more])
        joins = "".join(one.join for one in self.conditions)
        return f"FROM {self.subject.sql}{joins}" + (f" WHERE {tests}" if tests else "")

    @property
    def attached(self) -> str:
        return " and".join(f" {one.attached}" for one in self.conditions).replace(" and with ", " with ")

    @property
    def predicate(self) -> str:
        return " and ".join(one.predicate for one in self.conditions)

    @property
    def words(self) -> str:
        return self.subject.plural + self.attached

    @property
    def second_row(self) -> str:
        return f"SELECT 1 {self.source()} LIMIT 1 OFFSET 1"

    def narrow(self, head: str, tail: str) -> str:
        """The words for the best of these rows, from those of `name_extreme`. Two "with" in a row would be unclear."""
        unclear = tail and re.search(" (with|whose|a|an) ", self.attached)
        return f"{head}{tail} among those{self.attached}" if unclear else head + self.attached + tail

    def free(self, *fields: Field) -> list[Field]:
        """Nobody asks for the country of the singers in France."""
        return [field for field in fields if all(one.on is not field for one in self.conditions)]


def draw_rows(dice: Dice, subject: Subject, *counts: int) -> Rows:
    """Rows under one of `counts` numbers of conditions, on different columns and with at most one join or subquery."""
    wanted, row = dice.pick(counts), dice.pick(subject.rows)
    found: list[Condition] = []
    for make in dice.choices(list(CONDITIONS), list(CONDITIONS.values()), k=_TRIES * wanted):
        with suppress(Unsuited):
            new = make(dice, subject, row)
            if len(found) < wanted and all(new.on is not one.on and not (new.nested and one.nested) for one in found):
                found.append(new)
    if len(found) < wanted:
        raise Unsuited
    # A short phrase first: after "in a region with ...", a second one would seem to be about the region.
    found.sort(key=lambda one: (one.nested, len(one.attached)))
    return Rows(subject=subject, conditions=found)


def ask_for(dice: Dice, thing: str, *, plural: bool = False, pronoun: str = "what") -> str:
    """A question or a request for `thing`, which has no article."""
    verb = f"{pronoun} {'are' if plural else 'is'}"
    return f"{dice.say(verb, verb, verb, 'show', 'give me', 'find', 'list' if plural else 'tell me')} the {thing}"


def need_label(subject: Subject) -> Field:
    """The label of a table. Raises Unsuited."""
    if subject.label is None:
        raise Unsuited
    return subject.label


def ask_which(dice: Dice, subject: Subject, implicit: Sequence[str | None], thing: str, *, plural: bool) -> str:
    """A question for the label of `thing`. People leave out a plain label: "which dogs", not "which names of dogs"."""
    label = need_label(subject).words
    explicit = ask_for(dice, f"{make_plural(label) if plural else label} of the {thing}", plural=plural)
    if label == "last name":
        return explicit
    short = ask_for(dice, thing, plural=plural, pronoun=find_pronoun(subject.noun))
    return dice.say(*implicit, *implicit, short, explicit if label in ("name", "title") else short)
