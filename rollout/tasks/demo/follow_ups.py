"""What an analyst asks next: a small change of the question before, and how people say it.

Each change takes a demo question (rollout/tasks/demo/spec.py) and returns the next one with its words, or None where it
makes no sense. The words alone do not say what is asked: they need the turn before.
"""

import random
from collections.abc import Callable, Sequence
from dataclasses import replace

from rollout.tasks.demo.databases import table_rows
from rollout.tasks.demo.spec import AGGREGATE_WORDS, Aggregate, Condition, Operator, Spec, condition_words

FollowUp = tuple[str, Spec]
Change = Callable[[random.Random, Spec], FollowUp | None]
_BOUNDS: Sequence[Operator] = ("<", ">")
_OTHERS: Sequence[Aggregate] = ("avg", "max", "min", "sum")


def narrowed(rng: random.Random, spec: Spec) -> FollowUp | None:
    """One more condition."""
    used = {condition.column for condition in spec.conditions} | {spec.number, spec.group}
    free = [column for column in (*spec.filtered.categories, *spec.filtered.numbers) if column not in used]
    if not free or len(spec.conditions) > 1:
        return None
    column = rng.choice(free)
    value = rng.choice(table_rows(spec.domain, spec.filtered, seed=0, instance=0))[column]
    operator: Operator = rng.choice(_BOUNDS) if isinstance(value, int) else "="
    condition = Condition(column=column, operator=operator, value=value)
    said = rng.choice(("Only those with", "Keep the ones with"))
    return f"{said} {condition_words(condition)}.", replace(spec, conditions=(*spec.conditions, condition))


def widened(rng: random.Random, spec: Spec) -> FollowUp | None:
    """One condition less."""
    if not spec.conditions or (spec.kind in ("list", "member") and len(spec.conditions) == 1):
        return None
    gone = rng.choice(spec.conditions)
    left = tuple(condition for condition in spec.conditions if condition is not gone)
    return f"Whatever the {gone.column} is.", replace(spec, conditions=left)


def counted(rng: random.Random, spec: Spec) -> FollowUp | None:
    """The number of what was listed."""
    if spec.kind != "list":
        return None
    return "How many are there?", replace(
        spec, kind="aggregate", aggregate="count", number=next(iter(spec.entity.numbers))
    )


def measured(rng: random.Random, spec: Spec) -> FollowUp | None:
    """Another aggregate, or another column."""
    if spec.kind not in ("aggregate", "group"):
        return None
    aggregate = rng.choice([one for one in _OTHERS if one != spec.aggregate])
    number = rng.choice(list(spec.entity.numbers))
    return f"And the {AGGREGATE_WORDS[aggregate][0]} {number}?", replace(spec, aggregate=aggregate, number=number)


def grouped(rng: random.Random, spec: Spec) -> FollowUp | None:
    """The same for each value of a column."""
    fixed = {condition.column for condition in spec.conditions}
    free = [column for column in spec.entity.categories if column not in fixed]
    if spec.kind != "aggregate" or not free:
        return None
    group = rng.choice(free)
    return f"Show that by {group}.", replace(spec, kind="group", group=group)


def turned(rng: random.Random, spec: Spec) -> FollowUp | None:
    """The other end of a ranking."""
    if spec.kind != "top":
        return None
    return f"And the {'lowest' if spec.descending else 'highest'}?", replace(spec, descending=not spec.descending)


CHANGES: Sequence[Change] = (narrowed, widened, counted, measured, grouped, turned)


def next_turn(rng: random.Random, spec: Spec) -> FollowUp | None:
    """A random change that makes sense; None if there is none."""
    for change in rng.sample(CHANGES, len(CHANGES)):
        found = change(rng, spec)
        if found is not None:
            return found
    return None
