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
    "learner.update_dtype": Change("float32", "bfloat16"),
    "prompt.max_tokens": Change(1500, 4096),
}
"""By setting. All belong to FINER-SQL's experiments, and to the options of this name:"""
CHANGED_OPTION = "finer"
EARLIER_EXPERIMENTS = {
    "own_data_large": ("reward=binary",),
    "one_database_large": ("reward=binary",),
    "agent": ("environment.schema_format=compact", "environment.chars=600"),
    "smollm3_spider": (
        *("sft=none", "algo.sampler.type=by_database", "algo.sampler.questions=4"),
        *("prompt=finer", "prompt.schema_format=compact", "prompt.example_values=0"),
        *("prompt.thinking=false", "prompt.max_tokens=768"),
        *("pipeline.steps=32", "evaluation.points=null", "evaluation.temperature=1.0"),
    ),
}
"""By experiment, the overrides with which it trains as it did in 0.6.0."""
_EARLIER_EVALUATIONS = {"smollm3_spider": ("evaluation.every=16", "evaluation.tasks=120", "evaluation.n=0")}
"""The same for what a study sets itself."""


def list_earlier_overrides(typed: Mapping[str, str]) -> list[str]:
    """The overrides that give a line's experiment its values of 0.6.0, except those that the line decides itself."""
    experiment = typed.get("experiment", "")
    overrides = (*EARLIER_EXPERIMENTS.get(experiment, ()), *_EARLIER_EVALUATIONS.get(experiment, ()))
    decided = [f"{name}=" for name in typed]
    decided += [name.removesuffix("type") for name in typed if name.endswith(".type")]
    return [override for override in overrides if not override.startswith(tuple(decided))]


def with_earlier_values(values: Mapping[str, Any]) -> dict[str, Any]:
    """Settings by dotted name, with the earlier value in place of each present one."""
    return {**values} | {name: one.earlier for name, one in CHANGED.items() if values.get(name) == one.present}
