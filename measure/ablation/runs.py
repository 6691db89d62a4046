"""The settings of each training run in an ablation.

The reference has the published reward, whichever the experiment chooses. A variant has another reward, or lacks one
component. Without the format component there is no format gate either.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import get_args

from conf.errors import ConfigError
from conf.load import load, quoted
from conf.schema.measure import Ablated, AblationConfig
from conf.schema.root import TrainConfig
from rewards.components.list import PUBLISHED, components
from trainer.planned_runs import PlannedRun

REFERENCE = "finer"
SETTINGS: dict[str, tuple[str, ...]] = {
    REFERENCE: ("reward=finer",),
    "ranked": ("reward=ranked",),
    "near_miss": ("reward=near_miss",),
    **{f"without_{name}": ("reward=finer", f"reward.{name}.enabled=false") for name in PUBLISHED},
}
"""Settings by variant. conf/schema/measure.py has the same names."""


@dataclass(frozen=True, kw_only=True, slots=True)
class VariantRun(PlannedRun):
    variant: str
    seed: int


def planned(config: AblationConfig) -> list[VariantRun]:
    """All runs, seed by seed. The reference comes first: it makes the seed's SFT stage and the evaluation before
    training.

    Raises ConfigError for settings that the trainer refuses, and for a variant that equals the reference.
    """
    variants = (REFERENCE, *_with_effect(config))
    return [_plan(config, variant, seed) for seed in config.seeds for variant in variants]


def _with_effect(config: AblationConfig) -> Sequence[Ablated]:
    reward = load(TrainConfig, "train", _plan(config, REFERENCE, seed=0).arguments).reward
    present = {component.name for component in components(reward)}
    off = {f"without_{name}": name for name in PUBLISHED if name not in present}
    for variant in config.variants:
        if variant in off:
            raise ConfigError(
                f"{variant} would change nothing: these trainings have reward.{off[variant]}.enabled=false anyway. "
                "Leave it out of variants"
            )
    return config.variants or [variant for variant in get_args(Ablated) if variant not in off]


def _plan(config: AblationConfig, variant: str, seed: int) -> VariantRun:
    name = f"{variant}-seed{seed}"
    arguments = (
        "experiment=quickstart_reasoning",
        f"seed={seed}",
        f"run.dir={quoted(config.output)}",
        f"run.name={name}",
        "resume=auto",
        "logging.progress=plain",
        f"pipeline.steps={config.steps}",
        f"evaluation.before={'true' if variant == REFERENCE else 'false'}",
        f"evaluation.every={config.evaluate_every}",
        f"evaluation.tasks={config.tasks}",
        f"evaluation.n={config.n}",
        "evaluation.instances=primary",
        *config.settings,
        *SETTINGS[variant],
    )
    return VariantRun(variant=variant, seed=seed, folder=Path(config.output) / name, arguments=arguments)
