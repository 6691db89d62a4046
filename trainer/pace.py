"""Divides pipeline.minutes between the stages (pipeline.paced), and says how to go on with one that the clock ended.

SFT comes first: while it has not made its passes, a minute of it teaches more than one of GRPO, which must sample
before it learns. trainer/ending.py decides when GRPO stops.
"""

import shlex
from pathlib import Path
from statistics import fmean

from conf.schema.root import TrainConfig
from records.files import read_rows
from records.run_folder import SFT_METRICS
from rollout.tasks import TaskSet
from trainer.sft.corpus import trace_of

STARTS_S = 45.0
"""For the start of the SFT stage and for the checkpoint, seconds."""
SERVICES_S, QUESTION_S = 35.0, 2.0
"""Seconds for the start of engines and learner, and of one engine for the evaluation of a held-out question."""
CHARS_S = 110.0
"""A question with a long query takes longer: one second for so many of its characters."""
LEAST_SHARE = 0.25
"""Of pipeline.minutes, what SFT gets however late it begins."""


def with_sft_minutes(config: TrainConfig, tasks: TaskSet, *, elapsed_s: float) -> TrainConfig:
    """The configuration for an SFT stage that begins after `elapsed_s` seconds of the run."""
    whole = config.pipeline.minutes
    if not config.pipeline.paced or whole is None or config.sft.minutes is not None:
        return config
    asked = min(len(tasks.heldout), config.evaluation.tasks or len(tasks.heldout)) if config.evaluation.before else 0
    each_s = max(QUESTION_S, fmean(len(trace_of(task, tasks).sql) for task in tasks.sft) / CHARS_S)
    end_s = SERVICES_S + asked * each_s / config.rollout.workers
    minutes = max(LEAST_SHARE * whole, whole - (elapsed_s + STARTS_S + end_s) / 60)
    return config.model_copy(update={"sft": config.sft.model_copy(update={"minutes": minutes})})


def advise_sft(config: TrainConfig, run: Path) -> str | None:
    """For a paced run whose SFT stage the clock ended. Raises RecordsDamaged."""
    rows = list(read_rows(run / SFT_METRICS)) if config.pipeline.paced else []
    if not rows or rows[-1]["step"] >= rows[-1]["sft/steps"]:
        return None
    more = shlex.join([f"model.path={run}", "model.starter=null", f"run.name={config.run.name}-2"])
    return (
        f"the clock ended SFT after {rows[-1]['step']} of its {rows[-1]['sft/steps']:.0f} steps; to go on with it: the "
        f"same command with {more}"
    )


def advise_grpo(config: TrainConfig) -> str:
    """For a paced run whose groups still taught when its time was over."""
    more = f"resume=auto pipeline.minutes={2 * (config.pipeline.minutes or 0):g}"
    return f"the clock ended GRPO while its groups still taught; to go on with it: the same command with {more}"
