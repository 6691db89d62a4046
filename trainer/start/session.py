"""What all stages of a run share in one process: its folder, records, console and clock. It records how they end."""

import logging
import math
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from conf.runtime.copies import guard_copies
from conf.runtime.errors import QuorumError, Terminated
from conf.runtime.events import Lines, listening
from conf.schema.root import TrainConfig
from conf.sources import list_sources
from records.index.copies import separate_copy
from records.index.register import open_index
from records.metrics.rows import Sink, Sinks
from records.run.checkpoint import Checkpoint, CheckpointFailed, CheckpointStore
from records.run.run_folder import SFT_METRICS, RunFolder
from records.run.summary import Status
from records.sinks.console import open_console
from records.sinks.prometheus_sink import PrometheusSink
from records.sinks.wandb_sink import WandbSink, open_wandb
from rollout.tasks import TaskSet
from trainer.plan.division import read_lasting_settings
from trainer.preemption import Preempted, Preemption, describe_resume
from trainer.prepared.cache import use_cache
from trainer.prepared.late import LateCheck
from trainer.recording.run_record import RunRecord
from trainer.resuming.saved_run import Saved
from trainer.start.recovery import last_checkpoint
from trainer.start.resources import RunResources
from trainer.timing import StageClock
from trainer.workers.memory_watch import MemoryWatch

logger = logging.getLogger(__name__)

IN_SFT = "in its SFT stage"
LATE_CHECK_S = 60.0
"""Longest wait of a finished run for the check of the questions that it has not drawn."""


class Session:
    """The part of a run that this process does. The stages run in the block of `running`."""

    def __init__(
        self,
        config: TrainConfig,
        folder: RunFolder,
        record: RunRecord,
        checkpoints: CheckpointStore,
        resumed: Checkpoint | None,
        before: Saved | None,
        *,
        sft_alone: bool,
    ) -> None:
        """`resumed`: the checkpoint from which the run continues. `before`: the inputs of the earlier part."""
        self._config = config
        self.folder = folder
        self.record = record
        self.checkpoints = checkpoints
        self.resumed = resumed
        self.before = before
        self.sft_alone = sft_alone
        self.clock = StageClock()
        self.resources = RunResources()
        self.preemption = Preemption(grace_s=config.checkpoint.grace_s)
        self.started = time.monotonic() - (resumed.state.wall_s if resumed else 0.0)
        """time.monotonic() at the start of this process, minus the seconds of the run's earlier processes."""
        self.opened = ExitStack()
        """Ends what the stages have started."""
        self.sinks = Sinks([])
        self.wandb: WandbSink | None = None
        self._late: LateCheck | None = None

    @property
    def elapsed_s(self) -> float:
        """The run's time so far, without its waits in a cluster's queue."""
        return time.monotonic() - self.started - self.resources.waited_s

    @contextmanager
    def running(self) -> Iterator[None]:
        """Opens the console. However the block ends, what it has started is stopped and the outcome is recorded."""
        config = self._config
        status: Status = "failed"
        cause: str | None = None
        cache = Path(config.sft.cache)
        guard = guard_copies(self.folder.path, list_sources(config), caches=[cache], is_own=True)
        console = open_console(config.logging.progress, steps=config.pipeline.steps, minutes=config.pipeline.minutes)
        with (
            closing(console) as self.console,
            closing(MemoryWatch()) as self.memory,
            guard,
            listening(Lines(console.note), self.folder.events),
            use_cache(cache),
        ):
            try:
                with self.preemption.listening(), self.opened:
                    yield
                self._await_late_check()
                status = "finished"
            except KeyboardInterrupt as error:
                in_sft = self.preemption.phase == IN_SFT
                status, cause = "stopped", f"interrupted {IN_SFT}" if in_sft else "interrupted"
                if not self.preemption.terminated and not isinstance(error, Terminated):
                    raise
                cause = f"stopped by SIGTERM {self.preemption.phase}"
                raise Terminated from error
            except Preempted as error:
                status, cause = "stopped", str(error)
                raise
            except QuorumError as error:
                cause = str(error)
                if not self.preemption.requested or isinstance(error, CheckpointFailed):
                    raise
                # What stops a run may end its workers too.
                status, cause = "stopped", f"stopped by SIGTERM before a new checkpoint could be saved: {error}"
                raise Preempted(cause) from error
            finally:
                self._end(status, cause)

    def begin(self, config: TrainConfig, tasks: TaskSet) -> None:
        """Opens the sinks for metrics, and begins the run's record with its settled `config`. Raises QuorumError."""
        if config.pipeline.minutes is not None and not self.sft_alone:
            logger.info(f"the run ends within pipeline.minutes={config.pipeline.minutes:g}")
        separate_copy(self.folder.path, open_index(config))
        self._open_sinks(config)
        self.record.begin(tasks, {"prompt": config.prompt} | read_lasting_settings(config))
        self.record.leave_out(tasks.dropped)

    def follow_late_check(self, late: LateCheck) -> None:
        """The run records what this check finds, and closes it."""
        self._late = late
        self.record.keep_late_check(late)

    def _open_sinks(self, config: TrainConfig) -> None:
        # The console shows steps of GRPO; the progress of an SFT stage is logged.
        sinks: list[Sink] = [self.folder] if self.sft_alone else [self.folder, self.console]
        self.wandb = open_wandb(
            config.logging.wandb,
            folder=self.folder.path,
            name=config.run.name,
            run_config=config.model_dump(mode="json"),
        )
        if self.wandb is not None:
            sinks.append(self.opened.enter_context(self.wandb))
        if config.logging.prometheus:
            sinks.append(PrometheusSink(config.run.name))
        self.sinks = Sinks(sinks)

    def _await_late_check(self) -> None:
        """A short run may end before all of its questions are checked."""
        if self._late is not None:
            minutes = self._config.pipeline.minutes
            left_s = math.inf if minutes is None else 60 * minutes - self.elapsed_s
            self._late.hurry(min(LATE_CHECK_S, left_s))

    def _end(self, status: Status, cause: str | None) -> None:
        if self._late is not None:
            self._late.close()
        if self.folder.is_present:  # or its name may be another run's by now
            self._record_end(status, cause)

    def _record_end(self, status: Status, cause: str | None) -> None:
        has_rows = self.record.end(status, cause, wall_s=self.elapsed_s, pending=self.clock.take_step())
        had_trained = (self.folder.path / SFT_METRICS).is_file()
        if self.preemption.phase == IN_SFT and (status == "stopped" or had_trained):
            start = "the stage's last checkpoint, if it has one"
            logger.info(f"stopped {IN_SFT}; to go on from {start}: {describe_resume()}")
        elif status != "finished" and has_rows:
            start = "the stage's last checkpoint" if self.sft_alone else last_checkpoint(self.checkpoints)
            logger.info(f"to go on from {start}: {describe_resume()}")
