"""Values of presets that have changed since a release. A run or a study that began before keeps the earlier one."""

from collections.abc import Mapping
from typing import Any, NamedTuple


class Change(NamedTuple):
    earlier: object
    present: object


CHANGED = {
    "algo.loss.type": Change("grpo", "dapo"),
    "algo.importance.cap": Change(3.0, 2.0),
    "learner.schedule": Change("constant", "linear"),
    "pipeline.probe": Change(False, True),
    "pipeline.empty_databases": Change("keep", "skip"),
    "prompt.example": Change(False, True),
    "reward.format.needs_query": Change(False, True),
    "evaluation.every": Change(200, 0),
    "pipeline.max_staleness": Change(1, 0),
    "pipeline.minutes": Change(15.0, 10.0),
    "sft.epochs": Change(2.0, 1.0),
}
"""By setting. All belong to FINER-SQL's experiments, and to the options of this name:"""
CHANGED_OPTION = "finer"


def with_earlier_values(values: Mapping[str, Any]) -> dict[str, Any]:
    """Settings by dotted name, with the earlier value in place of each present one."""
    return {**values} | {name: one.earlier for name, one in CHANGED.items() if values.get(name) == one.present}
