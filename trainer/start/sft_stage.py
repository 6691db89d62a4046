"""The SFT stage as a part of a run: which stage the run continues, and what it records of it. trainer/sft trains it."""

import asyncio
import logging
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from conf.schema.root import TrainConfig
from records.carried import carried_by_training
from records.checkpoint import Checkpoint, CheckpointStore
from records.identity import SFT_WEIGHTS
from records.run_folder import RunFolder
from records.sinks.console import RunConsole, StageEnd
from records.sinks.wandb_sink import WandbSink
from rollout.tasks import DataError, TaskSet
from trainer.batch.pass_limit import PassTrial
from trainer.evaluation.known_questions import build_lookup
from trainer.pacing.pace import with_sft_minutes
from trainer.plan.memory_advice import add_memory_advice, log_trial
from trainer.preemption import Preemption
from trainer.recording.run_record import RunRecord
from trainer.resuming.saved_run import Saved
from trainer.sft.begun import BegunStage, stage_name, stage_with
from trainer.sft.cache import left_out
from trainer.sft.progress import SftProgress
from trainer.sft.record import SftRecord, StageRows, keep_policy
from trainer.sft.task import fine_tuned
from trainer.start.inputs import Inputs, with_sft
from trainer.start.resources import RunResources
from trainer.timing import StageClock

logger = logging.getLogger(__name__)

IN_SFT = "in its SFT stage"
FROM_CACHE = "taken from the cache"


@dataclass(kw_only=True)
class Tuning:
    """The SFT stage of one run, in one process."""

    config: TrainConfig
    folder: RunFolder
    record: RunRecord
    checkpoints: CheckpointStore
    resumed: Checkpoint | None
    before: Saved | None
    """The inputs of the earlier part of a continued run."""
    clock: StageClock
    preemption: Preemption
    sft_alone: bool
    started: float
    """time.monotonic() at the run's start. `run_alone` moves it back by the time of the stage's earlier parts."""
    wandb: WandbSink | None = None
    resources: RunResources = field(default_factory=RunResources)

    def skip(self) -> None:
        """Says that there is nothing to imitate. Raises DataError if the run cannot do without."""
        if self.sft_alone:
            raise DataError("no question has SQL to imitate: `quorum train` learns from answers alone")
        model = self.config.model
        if model.type == "tiny" or model.random_weights:
            raise DataError(
                "no question has SQL to imitate, and this model has random weights: choose a pretrained one"
            )
        logger.info("no question has SQL to imitate, so there is no SFT stage")

    def make_policy(self, tasks: TaskSet, inputs: Inputs, end: StageEnd) -> Path | None:
        """The policy of the SFT stage: the one with which the run began, or a new one. None if the former is gone and
        the checkpoint is enough. `end` is told if nothing was trained. Raises ResumeRefused, and the stage's errors.
        """
        config, before = self.config, self.before
        weights = before.facts.get(SFT_WEIGHTS) if before else None
        found = stage_with(weights, Path(config.sft.cache)) if weights else None
        if found is not None:
            end.outcome = FROM_CACHE
            return found
        name, own = stage_name(config, tasks, self.folder.path, inputs.identity.facts)
        if before is not None and (weights or not own) and before.without_stage(config, self.resumed):
            end.outcome = "is not repeated: the checkpoint is enough"
            return None
        self.record.keep_stage(BegunStage(name=name, facts=inputs.identity.facts))
        rows = StageRows(self.folder.path)
        with self.resources.for_sft(name, alone=False) as maker, self._in_sft_stage():
            end.outcome = self._describe_source(name, maker)
            # After its name is known: another machine, with other minutes left, still finds the stage in the cache.
            paced = with_sft_minutes(config, tasks, elapsed_s=self._elapsed_s)
            policy = asyncio.run(fine_tuned(paced, tasks, self._with_trial(partial(self._report, rows)), name=name))
        rows.end(policy)
        if self.wandb is not None:
            self.wandb.write_sft_stage()
        if rows.sentence:
            logger.info(rows.sentence)
        return policy

    def _describe_source(self, name: str, maker: str | None) -> str | None:
        """Where the stage of this name comes from; None if this run has to train it. `maker`: the job it waited for."""
        if maker is not None:
            return f"taken from {maker}"
        return FROM_CACHE if (Path(self.config.sft.cache) / name).is_dir() else None

    @property
    def _elapsed_s(self) -> float:
        return time.monotonic() - self.started - self.resources.waited_s

    def _with_trial(self, record: Callable[[SftProgress], None]) -> Callable[[SftProgress | PassTrial], None]:
        """Returns a receiver of the stage's messages, which logs its trial and gives its progress to `record`."""

        def receive(message: SftProgress | PassTrial) -> None:
            if isinstance(message, PassTrial):
                log_trial(self.config, "SFT", message)
            else:
                record(message)

        return receive

    def _report(self, rows: StageRows, progress: SftProgress) -> None:
        rows(progress)
        if self.wandb is not None:
            self.wandb.write_sft_stage()

    @contextmanager
    def _in_sft_stage(self) -> Iterator[None]:
        """If the block raises, the phase stays, so the end of the run can name it."""
        before, self.preemption.phase = self.preemption.phase, IN_SFT
        with add_memory_advice(self.config, "SFT"):
            yield
        self.preemption.phase = before

    def run_alone(self, tasks: TaskSet, inputs: Inputs, record: SftRecord, console: RunConsole) -> Path:
        """Runs the SFT stage, and makes a checkpoint of the run with its policy. Returns the policy's folder."""
        name, _ = stage_name(self.config, tasks, self.folder.path, inputs.identity.facts)
        self.record.keep_stage(BegunStage(name=name, facts=inputs.identity.facts))
        try:
            with (
                self.resources.for_sft(name, alone=True) as maker,
                console.stage("SFT") as end,
                self.clock.stage("sft"),
                self._in_sft_stage(),
            ):
                end.outcome = self._describe_source(name, maker)
                policy = asyncio.run(fine_tuned(self.config, tasks, self._with_trial(record), name=name, whole=True))
        finally:
            if self.before is not None:  # only the stage knows how long its earlier parts took
                earlier = max(0.0, record.seconds - self.clock.total["sft"])
                self.clock.add("sft", 0.0, earlier)
                self.started -= earlier
        self.record.leave_out(left_out(policy))
        identity = with_sft(self.config, inputs, policy)
        record.end(self.clock.take_step())
        state = record.state(wall_s=self._elapsed_s)
        keep = partial(
            keep_policy, policy, identity, carried_by_training(self.config), build_lookup(self.config, tasks)
        )
        asyncio.run(self.checkpoints.save(state, keep))
        return policy
