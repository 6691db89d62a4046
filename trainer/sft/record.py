"""The records of an SFT stage. A run that is only this stage has rows of metrics, and a checkpoint that everything
which uses a policy can read. Before GRPO, whose steps count from 0 again, the same rows have a file of their own.
"""

import json
import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from records.checkpoint import RunState
from records.files import RecordsNotWritten, write_atomically
from records.identity import Identity
from records.metrics import Sinks, StepMetrics
from records.run_folder import SFT_METRICS
from trainer.sft.cache import has_history, history_of
from trainer.sft.progress import SftProgress, replay_history
from trainer.sft.task import show
from trainer.step_metrics import MemoryWatch


def _metrics_of(progress: SftProgress) -> StepMetrics:
    metrics = StepMetrics(step=progress.step, version=0)
    metrics.update({"sft/steps": float(progress.steps), "perf/elapsed_s": progress.seconds})
    if progress.greedy_ex is not None:
        metrics.add("eval/greedy_ex", progress.greedy_ex)
    if progress.loss is not None:
        metrics.update({"sft/loss": progress.loss, "perf/tokens_trained": float(progress.tokens)})
        metrics.update({"policy/learning_rate": progress.learning_rate, "policy/grad_norm": progress.grad_norm})
    return metrics


class StageRows:
    """Writes sft_metrics.jsonl of a run in which GRPO follows. A stage that continues reports its earlier parts again,
    so the file is replaced whole. Its methods raise RecordsNotWritten.
    """

    def __init__(self, run: Path) -> None:
        self._file = run / SFT_METRICS
        self._reports: list[SftProgress] = []

    def __call__(self, progress: SftProgress) -> None:
        show(progress)
        self._reports.append(progress)
        self._write()

    def end(self, policy: Path) -> None:
        """Takes the rows of a stage that came from the cache, and so reported nothing. Raises QuorumError."""
        if not self._reports and has_history(policy):
            self._reports = replay_history(history_of(policy))
            self._write()

    @property
    def sentence(self) -> str | None:
        """What the stage did to held-out accuracy; None if it was not evaluated."""
        scores = [(one.greedy_ex, -one.step) for one in self._reports if one.greedy_ex is not None]
        if len(scores) < 2:
            return None
        (before, _), (best, earlier) = scores[0], max(scores[1:])
        kept = f"{100 * best:.1f} % at its best step, {-earlier}"
        return f"SFT: held-out accuracy was {100 * before:.1f} % before it, and {kept}, from which GRPO starts"

    def _write(self) -> None:
        try:
            write_atomically(self._file, "".join(json.dumps(_metrics_of(one).row()) + "\n" for one in self._reports))
        except OSError as error:
            raise RecordsNotWritten(f"{self._file} cannot be written: {error.strerror}") from error


class SftRecord:
    """Receives the progress of the stage, in the order of its steps."""

    def __init__(self, sinks: Sinks, memory: MemoryWatch, *, seed: int) -> None:
        self._sinks, self._memory, self._seed = sinks, memory, seed
        self._last = 0
        self.seconds = 0.0
        """Time of the stage until its last report, over all its parts."""
        self._best: tuple[float, int] | None = None

    def __call__(self, progress: SftProgress) -> None:
        show(progress)
        self._last, self.seconds = progress.step, progress.seconds
        metrics = _metrics_of(progress)
        metrics.add("perf/rss_gib", self._memory.peak_gib)
        if progress.greedy_ex is not None and progress.step:
            if self._best is None or progress.greedy_ex > self._best[0]:
                self._best = progress.greedy_ex, progress.step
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
