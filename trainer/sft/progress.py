"""What an SFT stage reports while it trains. It imports no torch, so the driver can read it."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

REPORTS = 100
"""Number of progress reports of a long stage, roughly."""
ACCURACY = "eval_greedy_ex"


def report_interval(steps: int) -> int:
    """The number of steps between two reports of the loss, in a stage of `steps` steps."""
    return max(1, steps // REPORTS)


@dataclass(frozen=True, kw_only=True, slots=True)
class SftProgress:
    """A progress report of the stage: its loss, or an evaluation."""

    step: int
    steps: int
    seconds: float
    """Time since the stage began, over all its parts, without the breaks between them."""
    loss: float | None = None
    """Mean cross-entropy of answer tokens since the last report, nats; None for an evaluation."""
    tokens: int = 0
    """Answer tokens trained on since the last report."""
    learning_rate: float = 0.0
    grad_norm: float = 0.0
    greedy_ex: float | None = None
    """Share of held-out questions with a right greedy answer."""

    @property
    def ends_tenth(self) -> bool:
        """Whether a tenth of the steps has ended since the last report of the loss."""
        before = self.step - report_interval(self.steps)
        return 10 * self.step // self.steps > 10 * before // self.steps

    @classmethod
    def of(cls, entry: dict[str, Any], steps: int) -> "SftProgress | None":
        """A report from an entry of the trainer's history; None for its closing remarks."""
        step, seconds = int(entry["step"]), float(entry.get("seconds", 0.0))
        if ACCURACY in entry:
            return cls(step=step, steps=steps, seconds=seconds, greedy_ex=entry[ACCURACY])
        if "loss" not in entry:
            return None
        return cls(
            step=step,
            steps=steps,
            seconds=seconds,
            loss=entry["loss"],
            tokens=entry["tokens"],
            learning_rate=entry["learning_rate"],
            grad_norm=entry["grad_norm"],
        )


def replay_history(history: Sequence[dict[str, Any]]) -> list[SftProgress]:
    """The reports of a finished stage, from the trainer's history."""
    found = (SftProgress.of(entry, history[-1]["step"]) for entry in history)
    return [progress for progress in found if progress is not None]
