"""When a run ends before pipeline.steps: its time is used up, or its held-out accuracy has levelled off."""

from dataclasses import dataclass
from pathlib import Path

from conf.options import flat
from conf.schema.root import TrainConfig
from conf.schema.stages import PipelineConfig
from records.run_folder import read_config, read_summary


@dataclass(slots=True)
class Ending:
    """Each method returns why the present step is the last one, or None."""

    pipeline: PipelineConfig
    patience: int | None
    """evaluation.patience."""
    evaluation_s: float = 0.0
    """Time of the latest evaluation, seconds."""

    def out_of_time(self, elapsed_s: float, step_s: float) -> str | None:
        """Whether one more step like the latest, and an evaluation after it, would not fit."""
        minutes = self.pipeline.minutes
        if minutes is None or elapsed_s + step_s + self.evaluation_s <= 60 * minutes:
            return None
        return f"no further one fits into pipeline.minutes={minutes:g}"

    def out_of_patience(self, without_gain: int) -> str | None:
        """`without_gain`: evaluations since the held-out accuracy last rose above all earlier ones."""
        if self.patience is None or without_gain < self.patience:
            return None
        return f"held-out accuracy has levelled off (evaluation.patience={self.patience})"

    def advice(self, seen: int, questions: int, without_gain: int) -> str | None:
        """For a run that its time ended before it had seen each question: its result says little about GRPO."""
        if seen >= questions or self.out_of_patience(without_gain):
            return None
        return f"GRPO has seen {seen} of {questions} questions: raise pipeline.minutes, and go on with resume=auto"


def has_ended(config: TrainConfig, run: Path) -> bool:
    """Whether time or patience has ended the run in this folder, and `config` allows no more of either. Raises
    RecordsDamaged.
    """
    limits = {"pipeline.minutes": config.pipeline.minutes, "evaluation.patience": config.evaluation.patience}
    summary = read_summary(run) if any(limits.values()) else None
    if summary is None or summary["status"] != "finished":
        return False
    saved = dict(flat(read_config(run)))
    early = summary["steps"] < saved["pipeline.steps"]
    return early and all(saved.get(name) == limit for name, limit in limits.items())
