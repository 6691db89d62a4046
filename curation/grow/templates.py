"""Draws questions from the shapes until there are enough, or the database gives no more."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence

from curation.grow.checks import Grown, Sieve
from curation.grow.dice import Dice, Unsuited
from curation.grow.parts import Draft
from curation.grow.profile import Subject
from curation.grow.shapes import SHAPES

WORDINGS = 3
"""Most questions with the same query."""
ROUNDS, DRAWS = 40, 500
"""The search ends after so many rounds, each of as many draws as questions are wanted, and at least DRAWS."""
Shapes = Mapping[str, tuple[Callable[[Dice, Subject], Draft], int]]
"""Kinds of questions, as in SHAPES."""
_QUESTION_WORDS = ("what", "which", "how", "where", "in", "for")


def draw_questions(
    dice: Dice, subjects: Sequence[Subject], sieve: Sieve, count: int, shapes: Shapes = SHAPES
) -> list[Grown]:
    """At most `count` questions that pass the sieve. Raises DatabaseUnreadable."""
    # Nobody asks about a table that only joins two others. Of the rest, those with more facts are asked more.
    weights = [min(5, sum(field.role != "key" for field in one.fields)) + _count_named(dice, one) for one in subjects]
    kept: list[Grown] = []
    uses: Counter[str] = Counter()
    for _ in range(ROUNDS if any(weights) else 0):
        made: list[Grown] = []
        for subject in dice.choices(subjects, weights, k=max(count, DRAWS)):
            if len(kept) + len(made) == count:
                break
            one = _draw_question(dice, subject, shapes)
            if one is not None and uses[one.sql] < WORDINGS:
                uses[one.sql] += 1
                made.append(one)
        passed = sieve.keep(made)
        if len(made) >= DRAWS and not passed:  # above all where a large table cannot be read again
            break
        kept += passed
    return kept


def _count_named(dice: Dice, subject: Subject) -> int:
    return sum(link.by_label for link in dice.parents(subject))


def _draw_question(dice: Dice, subject: Subject, shapes: Shapes) -> Grown | None:
    [name] = dice.choices(list(shapes), [weight for _, weight in shapes.values()])
    if name != "detail" and dice.is_appendix(subject):
        return None
    try:
        draft = shapes[name][0](dice, subject)
    except Unsuited:
        return None
    return finish_draft(dice, draft, name)


def finish_draft(dice: Dice, draft: Draft, name: str) -> Grown:
    """The question of a draft of the shape `name`, mostly as a whole sentence."""
    words = draft.words
    if dice.random() < 0.7:  # the others stay as people type into a search box
        words = words[0].upper() + words[1:] + ("?" if words.split()[0] in _QUESTION_WORDS else ".")
    return Grown(
        question=words,
        sql=draft.sql,
        source=f"template: {name}",
        with_ties=draft.with_ties,
        second_row=draft.second_row,
        most_rows=draft.most_rows,
    )
