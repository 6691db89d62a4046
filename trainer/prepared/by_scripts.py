"""Chooses the questions of a limited number of scripts, for rows that bring their own.

A run that a release before 0.9.0 began on such rows has its stream and its SFT stage from this choice, so the choice
must never change. New runs take the sample of trainer/prepared/sample.py.
"""

from dataclasses import replace

from conf.schema.root import TrainConfig
from rollout.tasks import TaskSet
from rollout.tasks.own_databases import OPENED_AT_START, limit_own_databases

_SFT_SCRIPTS_PER_CPU_MINUTE = 100


def choose_prepared(config: TrainConfig, tasks: TaskSet) -> TaskSet:
    """The tasks that the start must prepare, if rows have their own scripts. The other training tasks are
    `unchecked`.
    """
    train = limit_own_databases(tasks.train, OPENED_AT_START)
    sampled = {task.id for task in train}
    unchecked = tuple(task for task in tasks.train if task.id not in sampled)
    # With the sampled training tasks, whose gold queries GRPO may imitate in the form that SFT gives them.
    shown = sampled | {task.id for task in limit_own_databases(tasks.sft, _count_sft_scripts(config))}
    sft = tuple(task for task in tasks.sft if task.id in shown)
    asked = config.evaluation.tasks
    # Twice as many, because some will be left out.
    heldout = limit_own_databases(tasks.heldout, max(2 * asked, OPENED_AT_START) if asked else None)
    return replace(tasks, sft=sft, train=train, heldout=heldout, unchecked=unchecked)


def _count_sft_scripts(config: TrainConfig) -> int | None:
    """The scripts that the SFT stage can use; None: all."""
    sft = config.sft
    if not sft.enabled or config.writes_plans:
        return OPENED_AT_START
    limits = []
    if sft.epochs is None:
        limits.append(sft.steps * sft.batch_size)
    if config.sft_minutes is not None and config.cluster.accelerator == "cpu":
        limits.append(round(config.sft_minutes * _SFT_SCRIPTS_PER_CPU_MINUTE))
    return max(OPENED_AT_START, min(limits)) if limits else None
