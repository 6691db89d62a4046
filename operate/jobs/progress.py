"""How far a job is. For a job that went straight to Ray, only its log can tell the machine that asks.

The lines are those of records/sinks/console.py, trainer/sft/task.py and trainer/run.py. A job with
logging.progress=off prints none of them. A benchmark's score is a line of benchmarks/scores.py.
"""

import re
from dataclasses import dataclass, replace
from typing import Literal

_STEP = re.compile(r"(?P<prefix>SFT |resuming after )?step (?P<step>\d+)(?:/(?P<steps>\d+))?(?:  |$)")
_ACCURACY = re.compile(r"  greedy EX (\d+\.\d) %")
_SCORE = re.compile(r"score: (\d+\.\d+) % \(\w+\)")


@dataclass(frozen=True, kw_only=True, slots=True)
class Progress:
    """Each field is None until the job has reached it."""

    stage: Literal["sft", "grpo"] | None = None
    step: int | None = None
    steps: int | None = None
    """The steps that the stage plans. A training with a time limit has no such number."""
    validation_accuracy: float | None = None
    """The share of right greedy answers in the latest evaluation, from 0 to 1."""
    score: float | None = None
    """The main result of a finished benchmark, from 0 to 1."""

    @property
    def accuracy(self) -> float | None:
        """What a list shows: a training's latest evaluation, or a benchmark's score."""
        return self.validation_accuracy if self.score is None else self.score


def read_progress(log: str) -> Progress:
    """The latest step and the latest evaluation in a log, or the score of a benchmark."""
    progress = Progress()
    for line in reversed(log.splitlines()):
        if score := _SCORE.fullmatch(line):
            return Progress(score=round(float(score[1]) / 100, 4))
        found = _STEP.match(line)
        if found is None:
            continue
        if progress.step is None:
            progress = Progress(
                stage="sft" if found["prefix"] == "SFT " else "grpo",
                step=int(found["step"]),
                steps=int(found["steps"]) if found["steps"] else None,
            )
        if percent := _ACCURACY.search(line):
            return replace(progress, validation_accuracy=round(float(percent[1]) / 100, 3))
    return progress
