"""The training runs of an ablation. All arms get the same seeds, steps and held-out questions."""

import hashlib
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import get_args

from conf.loading.load import load
from conf.loading.quoting import quoted
from conf.runtime.errors import ConfigError
from conf.schema.measure import Ablated, AblationConfig, split_variant
from conf.schema.root import TrainConfig
from measure.ablation.arms import REFERENCE, arm_settings
from rewards.components.list import PUBLISHED, components
from trainer.planned_runs import PlannedRun
from trainer.sweep import labelled

LONGEST_NAME = 80


@dataclass(frozen=True, kw_only=True, slots=True)
class VariantRun(PlannedRun):
    variant: str
    seed: int
    config: TrainConfig


def planned(config: AblationConfig) -> list[VariantRun]:
    """All runs, seed by seed, with the arm first that the others are compared with. Whether a run evaluates its policy
    before training is decided when it starts (measure/ablation/starts.py).

    Raises ConfigError for settings that the trainer refuses, and for a variant that would change nothing.
    """
    variants = _list_variants(config)
    return [_plan(config, variant, seed) for seed in dict.fromkeys(config.seeds) for variant in variants]


def find_unpaired(plans: Sequence[VariantRun]) -> Iterator[str]:
    """A sentence for each reason why the arms may train on other questions, or on other numbers of completions."""
    for plan in plans:
        config = plan.config
        for limit in _find_limits(config):
            yield f"{limit} may end a run before its last step, and then the ablation stops: leave it out"
        if config.algo.sampler.type == "difficulty":
            yield "with algo.sampler.type=difficulty each variant draws other questions: uniform gives all the same"
        if config.algo.resample:
            yield "with algo.resample=true the variants sample different numbers of completions: set it to false"
        own, first = _count_completions(config), _count_completions(plans[0].config)
        if own != first:
            yield f"{plan.variant} samples {own:,} completions and {plans[0].variant} {first:,}"


def hide_folders(settings: str) -> str:
    """The text with only the last part of each path that belongs to one machine.

    >>> hide_folders("data.train=/data/geo/train.jsonl model.path=Qwen/Qwen3-0.6B")
    'data.train=train.jsonl model.path=Qwen/Qwen3-0.6B'
    """
    return re.sub(r"""(?<=[=,\['"])(~|\.\.)?/([^=,\]'"]*/)?(?=[^/])""", "", settings)


def _count_completions(config: TrainConfig) -> int:
    return config.pipeline.steps * config.pipeline.prompts_per_step * config.rollout.group_size


def _find_limits(config: TrainConfig) -> list[str]:
    limits = {"pipeline.minutes": config.pipeline.minutes, "evaluation.patience": config.evaluation.patience}
    return [name for name, limit in limits.items() if limit is not None]


def _list_variants(config: AblationConfig) -> list[str]:
    given = list(dict.fromkeys(config.variants))
    if given and set(given).isdisjoint(get_args(Ablated)):
        return given
    reward = _plan(config, REFERENCE, seed=0).config.reward
    present = {component.name for component in components(reward)}
    off = {f"without_{name}": name for name in PUBLISHED if name not in present}
    for variant in given:
        if variant in off:
            raise ConfigError(
                f"{variant} would change nothing: these trainings have reward.{off[variant]}.enabled=false anyway. "
                "Leave it out of variants"
            )
    if not set(given) <= set(get_args(Ablated)):
        return given
    return [REFERENCE, *(given or (variant for variant in get_args(Ablated) if variant not in off))]


def _name_folder(variant: str) -> str:
    """It does not depend on the other variants, so a later command finds the run."""
    name, own = split_variant(variant)
    if name is not None and not own:
        return name
    digest = hashlib.sha256(repr((name, own)).encode()).hexdigest()[:6]
    return f"{labelled(name or 'own', [hide_folders(one) for one in own])[:LONGEST_NAME]}-{digest}"


def _plan(config: AblationConfig, variant: str, seed: int) -> VariantRun:
    folder = Path(config.output) / f"{_name_folder(variant)}-seed{seed}"
    first = (
        "experiment=quickstart_reasoning",
        f"seed={seed}",
        f"run.dir={quoted(config.output)}",
        f"run.name={folder.name}",
        "resume=auto",
        "logging.progress=plain",
        f"pipeline.steps={config.steps}",
        f"evaluation.every={config.evaluate_every}",
        f"evaluation.tasks={config.tasks}",
        f"evaluation.n={config.n}",
        "evaluation.instances=primary",
    )
    lifted = _lift_limits(load(TrainConfig, "train", (*first, *config.settings)))
    arguments = arm_settings(variant, (*first, *lifted, *config.settings))
    loaded = load(TrainConfig, "train", arguments)
    return VariantRun(variant=variant, seed=seed, folder=folder, arguments=arguments, config=loaded)


def _lift_limits(config: TrainConfig) -> tuple[str, ...]:
    """Overrides with which every arm makes all its steps. The SFT stage keeps its time, and its name in the cache."""
    lifted = [f"{name}=null" for name in _find_limits(config)]
    if config.pipeline.paced:
        lifted.append("pipeline.paced=false")
    if config.sft.enabled and config.sft.minutes is None and config.sft_minutes is not None:
        lifted.append(f"sft.minutes={config.sft_minutes!r}")
    return tuple(lifted)
