"""The records of a run that is only an SFT stage: rows of metrics, and a checkpoint that everything which uses a policy
can read.
"""

import os
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from records.checkpoint import RunState
from records.identity import Identity
from records.metrics import Sinks, StepMetrics
from trainer.sft.task import show
from trainer.step_metrics import MemoryWatch

if TYPE_CHECKING:
    from trainer.sft.trainer import SftProgress


class SftRecord:
    """Receives the progress of the stage, in the order of its steps."""

    def __init__(self, sinks: Sinks, memory: MemoryWatch, *, seed: int) -> None:
        self._sinks, self._memory, self._seed = sinks, memory, seed
        self._last = 0
        self.seconds = 0.0
        """Time of the stage until its last report, over all its parts."""
        self._best: tuple[float, int] | None = None

    def __call__(self, progress: "SftProgress") -> None:
        show(progress)
        self._last, self.seconds = progress.step, progress.seconds
        metrics = StepMetrics(step=progress.step, version=0)
        metrics.update({"sft/steps": float(progress.steps), "perf/elapsed_s": progress.seconds})
        metrics.add("perf/rss_gib", self._memory.peak_gib)
        if progress.greedy_ex is not None:
            metrics.add("eval/greedy_ex", progress.greedy_ex)
            if progress.step and (self._best is None or progress.greedy_ex > self._best[0]):
                self._best = progress.greedy_ex, progress.step
        if progress.loss is not None:
            metrics.update({"sft/loss": progress.loss, "perf/tokens_trained": float(progress.tokens)})
            metrics.update({"policy/learning_rate": progress.learning_rate, "policy/grad_norm": progress.grad_norm})
        self._sinks.write(metrics.row())

    def end(self, seconds: Mapping[str, float]) -> None:
        """`seconds`: time of the run by stage."""
        metrics = StepMetrics(step=self._last, version=0)
        metrics.update({f"perf/{stage}_s": taken for stage, taken in seconds.items()})
        self._sinks.write(metrics.row())

    def state(self, *, wall_s: float) -> RunState:
        """The state for the checkpoint. Its step is that of the best evaluation, because the stage ends with that
        policy.
        """
        step = self._best[1] if self._best else self._last
        return RunState(step=step, version=0, consumed=0, seed=self._seed, wall_s=wall_s)


async def keep_policy(policy: Path, identity: Identity, folder: Path) -> None:
    """Fills a checkpoint with the files of the cached policy. If the disk supports it, both share the same content."""
    shutil.copytree(policy, folder / "policy", copy_function=_link)
    identity.write(folder)


def _link(source: str, target: str) -> None:
    try:
        os.link(source, target)
    except OSError:  # another disk, or one without links
        shutil.copy2(source, target)
