"""Holds a run to the rule for whole numbers in answers with which it began (rewards/answers/precision.py).

The rule is a fact of the run's identity, so it outlasts every later resume. Releases before 0.9.0 did not write it.
"""

from dataclasses import replace
from typing import get_args

from records.files import RecordsDamaged
from records.identity import Fact, Facts, Identity
from rewards.carriers import ROUNDING, Rounding, SqlTask
from rollout.tasks import TaskSet

ROUNDING_FACT = "the rule for whole numbers in answers"
_READERS_OF_0_8 = 3


def infer_rounding_fact(saved: Identity | None) -> dict[str, Fact]:
    """That fact of a begun run, also if its release did not write it. None is a run without an identity."""
    if saved is not None and ROUNDING_FACT in saved.facts:
        return {ROUNDING_FACT: saved.facts[ROUNDING_FACT]}
    is_before_0_8 = saved is None or saved.readers < _READERS_OF_0_8
    return _make_fact("0.7.0" if is_before_0_8 else "0.8.0")


def pin_rounding(tasks: TaskSet, saved: Facts) -> tuple[TaskSet, dict[str, Fact]]:
    """The tasks as they were loaded, with the rule of `saved` or else today's, and the fact for their identity. A run
    without answers needs none. Raises RecordsDamaged.
    """
    if all(task.answer is None for task in (*tasks.sft, *tasks.train, *tasks.heldout)):
        return tasks, {}
    rounding = _read_rounding(saved)
    if rounding == ROUNDING:
        return tasks, _make_fact(rounding)

    def pin(split: tuple[SqlTask, ...]) -> tuple[SqlTask, ...]:
        return tuple(replace(task, rounding=rounding) for task in split)

    return replace(tasks, sft=pin(tasks.sft), train=pin(tasks.train), heldout=pin(tasks.heldout)), _make_fact(rounding)


def _read_rounding(saved: Facts) -> Rounding:
    release = saved[ROUNDING_FACT].value if ROUNDING_FACT in saved else ROUNDING
    known: tuple[Rounding, ...] = get_args(Rounding)
    for rounding in known:
        if rounding == release:
            return rounding
    raise RecordsDamaged(f"{ROUNDING_FACT} of this run is that of {release}, which this Quorum lacks: upgrade it")


def _make_fact(release: Rounding) -> dict[str, Fact]:
    return {ROUNDING_FACT: Fact(release, f"that of {release}", "start another run")}
