"""One training run from a validated configuration, in the order in which it happens.

1. The inputs are checked, so that whatever is wrong is found early (trainer/start/inputs.py). Nothing has started
   yet, and a new run leaves no folder behind.
2. The run begins: its configuration is written to its folder, and a row to the run index. The data is checked.
3. Ray starts, and the process that trains (trainer/start/launcher.py). Queries are searched, SFT makes the policy, and
   the prompts are rendered, of many questions only a sample (trainer/prepared). A continued run keeps the stage with
   which it began (trainer/start/sft_stage.py). On a cluster, the run waits in the queue before the first
   stage that needs resources (trainer/start/resources.py).
4. The services start (trainer/workers/services.py), and the training uses them (trainer/grpo/training.py).
   If the learner is lost, both start again from the last checkpoint.
   A run that can evaluate without them may find that it needs none.
5. However the run ends, its actors are stopped, summary.json and report.html are written, and the last checkpoint stays
   intact.

A continued run (resume=auto) begins after step 3. If it ends before that, above all because it is refused, its
configuration, rows and summary stay unchanged.

Slow calls that cannot be awaited run outside of an event loop, so Ctrl-C ends them at once.
"""

import asyncio
import logging
import math
import sys
import time
from contextlib import ExitStack, nullcontext
from copy import deepcopy
from functools import partial
from pathlib import Path

from conf.buckets import key_of
from conf.errors import QuorumError, Terminated
from conf.events import Lines, listening, report
from conf.schema.root import TrainConfig
from records.checkpoint import Checkpoint, CheckpointStore
from records.identity import Identity, setting_facts
from records.index.copies import separate_copy
from records.index.register import open_index
from records.metrics import Sink, Sinks
from records.run_folder import CHECKPOINTS, SFT_METRICS, RunFolder
from records.sinks.console import RunConsole, open_console
from records.sinks.prometheus_sink import PrometheusSink
from records.sinks.wandb_sink import WandbSink, open_wandb
from records.summary import Status
from rollout.tasks import TaskSet
from trainer.data import PreparedData, check_heldout, checked, rendered, restore
from trainer.evaluation.evaluate import evaluation_reward
from trainer.evaluation.known_questions import build_lookup
from trainer.grpo.learner_guard import Recovery, last_checkpoint
from trainer.grpo.training import Training
from trainer.pacing.ending import complete_records, has_ended
from trainer.plan.cluster import with_cluster_devices
from trainer.plan.machine import with_choices, with_planned_cache
from trainer.plan.memory_advice import add_memory_advice
from trainer.preemption import Preempted, Preemption, describe_resume
from trainer.prepared.cache import use_cache
from trainer.prepared.late import LateCheck
from trainer.prepared.searchable import can_search
from trainer.recording.bucket import fetch_run, uploading
from trainer.recording.run_record import RunRecord, missing_folders, remove_if_refused
from trainer.recording.step_metrics import MemoryWatch
from trainer.resuming.changed_settings import extend_segments, report_changes
from trainer.resuming.inherited import find_inheritance, take_found_queries, with_inherited_sft
from trainer.resuming.left_out import omit_mended
from trainer.resuming.saved_run import Saved, saved
from trainer.search.stage import with_found_queries
from trainer.sft.cache import left_out
from trainer.sft.record import SftRecord
from trainer.sft.task import prepare_stage
from trainer.start.inputs import (
    Inputs,
    check_inputs,
    load_inputs,
    located,
    with_fitting_prompt,
    with_selector,
    with_sft,
)
from trainer.start.launcher import Launcher
from trainer.start.learned_database import with_database
from trainer.start.parent_checkpoint import SparedCheckpoints, hold_parent
from trainer.start.resources import RunResources
from trainer.start.sft_stage import IN_SFT, Tuning
from trainer.timing import StageClock

logger = logging.getLogger(__name__)

LATE_CHECK_S = 60.0
"""Longest wait of a finished run for the check of the questions that it has not drawn."""


def run(config: TrainConfig, *, sft_alone: bool = False) -> int:
    """Trains and returns 0. With `sft_alone` the run ends after its SFT stage, and records that instead.

    Raises QuorumError with the cause of an early end, and KeyboardInterrupt when it is stopped.
    """
    path = Path(config.run.dir) / config.run.name
    if in_bucket := key_of(path) is not None:
        fetch_run(config)
    missing = missing_folders(path)
    resume = config.resume == "auto"
    with RunFolder(path, resume=resume) as folder, uploading(config) if in_bucket else nullcontext():
        spared = SparedCheckpoints(config, path)
        checkpoints = CheckpointStore(path / CHECKPOINTS, keep=config.checkpoint.keep, spared=spared)
        resumed = checkpoints.latest() if resume else None
        if resumed and (sft_alone or resumed.state.step >= config.pipeline.steps):
            complete_records(config, path, resumed.state.step)
            more = "choose another run.name for another stage" if sft_alone else "raise pipeline.steps to go on"
            sys.stderr.write(f"{path} has done its {resumed.state.step} steps: {more}\n")
            if sft_alone:
                sys.stdout.write(f"{resumed.policy}\n")
            return 0
        if resumed and has_ended(config, path):
            complete_records(config, path, resumed.state.step)
            more = "raise pipeline.minutes or evaluation.patience to go on"
            sys.stderr.write(f"{path} has ended after {resumed.state.step} steps: {more}\n")
            return 0
        before = saved(path, resumed) if resume else None
        if before is not None:
            folder.check(resumed.state.step if resumed else None)
            before.check(setting_facts(config), config.learner)
        record = RunRecord(config, folder, resumed)
        with remove_if_refused(missing, record), hold_parent(config, path, record, continues=bool(before)) as pinned:
            _Session(pinned, folder, record, checkpoints, resumed, before, sft_alone=sft_alone).run()
    return 0


class _Session:
    """The part of a run that this process does."""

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
        self._sft_alone = sft_alone
        self._config = config
        self._folder = folder
        self._record = record
        self._checkpoints = checkpoints
        self._resumed = resumed
        self._before = before
        self._inheritance = find_inheritance(config) if before is None else None
        """The folder with what a new run takes over from a damaged one."""
        self._tuned: Path | None = None
        """The policy of a run that is only an SFT stage."""
        self._clock = StageClock()
        self._resources = RunResources()
        self._wandb: WandbSink | None = None
        self._late: LateCheck | None = None
        self._preemption = Preemption(grace_s=config.checkpoint.grace_s)
        self._started = time.monotonic() - (resumed.state.wall_s if resumed else 0.0)

    def run(self) -> None:
        """From the check of the inputs to the summary."""
        status: Status = "failed"
        cause: str | None = None
        pipeline = self._config.pipeline
        console = open_console(self._config.logging.progress, steps=pipeline.steps, minutes=pipeline.minutes)
        memory = MemoryWatch()
        with listening(Lines(console.note), self._folder.events), use_cache(Path(self._config.sft.cache)):
            try:
                self._prepare_and_train(console, memory)
                self._await_late_check()
                status = "finished"
            except KeyboardInterrupt as error:
                in_sft = self._preemption.phase == IN_SFT
                status, cause = "stopped", f"interrupted {IN_SFT}" if in_sft else "interrupted"
                if not self._preemption.terminated and not isinstance(error, Terminated):
                    raise
                cause = f"stopped by SIGTERM {self._preemption.phase}"
                raise Terminated from error
            except Preempted as error:
                status, cause = "stopped", str(error)
                raise
            except QuorumError as error:
                cause = str(error)
                raise
            finally:
                memory.close()
                if self._late is not None:
                    self._late.close()
                wall_s = time.monotonic() - self._started - self._resources.waited_s
                has_rows = self._record.end(status, cause, wall_s=wall_s, pending=self._clock.take_step())
                had_trained = (self._folder.path / SFT_METRICS).is_file()
                if self._preemption.phase == IN_SFT and (status == "stopped" or had_trained):
                    start = "the stage's last checkpoint, if it has one"
                    logger.info(f"stopped {IN_SFT}; to go on from {start}: {describe_resume()}")
                elif status != "finished" and has_rows:
                    start = "the stage's last checkpoint" if self._sft_alone else last_checkpoint(self._checkpoints)
                    logger.info(f"to go on from {start}: {describe_resume()}")
                console.close()
        if self._tuned is not None:  # scripts read it from the last line
            sys.stdout.write(f"{self._tuned}\n")

    def _prepare_and_train(self, console: RunConsole, memory: MemoryWatch) -> None:
        inputs = load_inputs(self._config, self._before)
        self._started += inputs.fetch_s
        config, inputs = self._complete_settings(inputs, console)
        self._config = config
        with ExitStack() as opened:
            opened.enter_context(self._preemption.listening())
            launcher = self._plan_launch(inputs, opened)
            if config.prompt.lacks_selector:
                config, inputs = with_selector(config, inputs, console, launcher.start_services_early)
                self._config = launcher.config = config
            self._record.keep_prompt(config.prompt)
            if config.pipeline.minutes is not None and not self._sft_alone:
                logger.info(f"the run ends within pipeline.minutes={config.pipeline.minutes:g}")
            separate_copy(self._folder.path, open_index(config))
            sinks = self._open_sinks(console, opened)
            if self._before is None:  # there is nothing to go on from, and so nothing to lose
                self._record.begin(inputs.tasks)
            self._record.leave_out(inputs.tasks.dropped)
            tasks = self._check_and_start(inputs, console, launcher)
            if self._sft_alone:
                if not self._record.begun:
                    self._record.begin(inputs.tasks)
                self._folder.write_identity(inputs.identity)
                self._fine_tune(tasks, inputs, SftRecord(self._folder.path, sinks, memory, seed=config.seed), console)
                return
            self._train(tasks, inputs, console, sinks, memory)

    def _train(self, tasks: TaskSet, inputs: Inputs, console: RunConsole, sinks: Sinks, memory: MemoryWatch) -> None:
        """SFT and GRPO on checked tasks."""
        config = self._config
        data, policy = self._prepared(tasks, inputs, console)
        current_identity = partial(with_sft, config, inputs, policy, self._before)
        identity = current_identity()
        self._check_resumed(identity, data, len(tasks.heldout if tasks.listed else data.heldout))
        if not self._record.begun:
            self._record.begin(inputs.tasks)
        self._record.write_identity(identity, data)
        if tasks.listed and data.deferred is not None:
            heldout_reward = evaluation_reward(config.reward, config.evaluation.instances)
            self._late = LateCheck(config, data.deferred.tasks, tasks.unasked, heldout_reward)
            self._record.keep_late_check(self._late)
        training = partial(
            Training,
            config=config,
            folder=self._folder,
            identity=identity,
            console=console,
            sinks=sinks,
            wandb=self._wandb,
            checkpoints=self._checkpoints,
            memory=memory,
            preemption=self._preemption,
            clock=self._clock,
            lookup=build_lookup(config, tasks),
            after_step=self._record.tell_late_check,
        )
        recovery = Recovery(
            config=config,
            folder=self._folder,
            checkpoints=self._checkpoints,
            console=console,
            clock=self._clock,
            preemption=self._preemption,
            policy=policy,
            current_identity=current_identity,
            resources=self._resources,
            started=self._started,
        )
        self._resources.reserve_for_grpo()
        with add_memory_advice(config, "GRPO"):
            asyncio.run(recovery.train(training, data, self._resumed))

    def _complete_settings(self, inputs: Inputs, console: RunConsole) -> tuple[TrainConfig, Inputs]:
        """Returns the settings with what the model, the machine and the data decide, after a check of all three."""
        config = self._config
        if self._before is None:
            config, inputs = with_fitting_prompt(config, inputs)
        config = with_cluster_devices(config)
        config = with_choices(config, inputs.policy, None if self._sft_alone else inputs.tasks)
        check_inputs(config, inputs, console, sft_alone=self._sft_alone)
        config, inputs = with_database(config, inputs)
        config = with_planned_cache(config, inputs.policy)
        return located(config, inputs), inputs

    def _plan_launch(self, inputs: Inputs, opened: ExitStack) -> Launcher:
        return Launcher(
            config=self._config,
            inputs=inputs,
            run=self._folder.path,
            is_new=self._resumed is None,
            clock=self._clock,
            resources=self._resources,
            opened=opened,
        )

    def _await_late_check(self) -> None:
        """A short run may end before all of its questions are checked."""
        if self._late is not None:
            minutes, elapsed_s = self._config.pipeline.minutes, time.monotonic() - self._started
            left_s = math.inf if minutes is None else 60 * minutes + self._resources.waited_s - elapsed_s
            self._late.hurry(min(LATE_CHECK_S, left_s))

    def _check_and_start(self, inputs: Inputs, console: RunConsole, launcher: Launcher) -> TaskSet:
        """Starts Ray, and returns the checked tasks with the queries that a search has found."""
        config = self._config
        if config.cluster.address is not None:  # early, because its machines may not do
            launcher.start_ray(inputs.tasks)
        teaching = with_inherited_sft(config, inputs.identity.facts)
        if self._inheritance is not None and teaching.sft.enabled:
            logger.info(f"there is no SFT stage, but the questions are prepared as in the run of {self._inheritance}")
        tasks = self._checked(teaching, inputs, console)
        searches = can_search(teaching, tasks)
        if config.sft.enabled and not tasks.sft and not searches:
            self._plan_tuning().skip()
        launcher.start_ray(tasks)
        if self._resumed is None:
            if inputs.sample is not None:
                launcher.start_services_early()
            if config.sft.enabled and (searches or tasks.sft):
                prepare_stage(config, searches=searches)
        if searches:
            is_inherited = self._inheritance is not None and take_found_queries(self._inheritance, self._folder.path)
            again = self._before is None and not is_inherited
            with console.stage("searching for queries"), self._clock.stage("check"):
                tasks = with_found_queries(teaching, tasks, self._folder.path, again=again, cached=True)
            if config.sft.enabled and not tasks.sft:
                self._plan_tuning().skip()
        return tasks

    def _open_sinks(self, console: RunConsole, opened: ExitStack) -> Sinks:
        """The sinks for metrics. `opened` closes them."""
        logging_config = self._config.logging
        # The console shows steps of GRPO; the progress of an SFT stage is logged.
        sinks: list[Sink] = [self._folder] if self._sft_alone else [self._folder, console]
        self._wandb = open_wandb(
            logging_config.wandb,
            folder=self._folder.path,
            name=self._config.run.name,
            run_config=self._config.model_dump(mode="json"),
        )
        if self._wandb is not None:
            sinks.append(opened.enter_context(self._wandb))
        if logging_config.prometheus:
            sinks.append(PrometheusSink(self._config.run.name))
        return Sinks(sinks)

    def _checked(self, teaching: TrainConfig, inputs: Inputs, console: RunConsole) -> TaskSet:
        """The tasks whose databases and gold queries can be used. This comes before the SFT stage, so that no broken
        query is imitated.
        """
        with console.stage("checking the data"), self._clock.stage("check"):
            good = checked(teaching, inputs.tasks, inputs.sample)
        self._record.leave_out(good.dropped[len(inputs.tasks.dropped) :])
        if good.train:  # rows of messages without golds are only imitated
            check_heldout(self._config.evaluation, good.heldout)
        return good

    def _plan_tuning(self) -> Tuning:
        return Tuning(
            config=self._config,
            folder=self._folder,
            record=self._record,
            checkpoints=self._checkpoints,
            resumed=self._resumed,
            before=self._before,
            clock=self._clock,
            preemption=self._preemption,
            sft_alone=self._sft_alone,
            started=self._started,
            resources=self._resources,
            wandb=self._wandb,
        )

    def _fine_tune(self, tasks: TaskSet, inputs: Inputs, record: SftRecord, console: RunConsole) -> None:
        tuning = self._plan_tuning()
        try:
            self._tuned = tuning.run_alone(tasks, inputs, record, console)
        finally:
            self._started = tuning.started

    def _prepared(self, tasks: TaskSet, inputs: Inputs, console: RunConsole) -> tuple[PreparedData, Path | None]:
        """The rendered prompts, and the policy from which GRPO starts: None if it is gone and not needed."""
        # A pretrained policy keeps its tokenizer in the SFT stage: what does not fit is known before.
        data = self._rendered(tasks, inputs, inputs.policy, console) if inputs.policy is not None else None
        policy = inputs.policy
        if self._config.sft.enabled and tasks.sft:
            try:
                with console.stage("SFT") as end, self._clock.stage("sft"):
                    policy = self._plan_tuning().make_policy(tasks, inputs, end)
            finally:  # the run's first wait lies in this stage
                self._clock.add("sft", 0.0, -self._resources.waited_s)
            if policy is None:
                assert self._resumed is not None
                data = data or self._rendered(tasks, inputs, self._resumed.policy, console)
                self._record.leave_out_as_before()
                return data, None
            self._record.leave_out(left_out(policy))
        assert policy is not None  # the schema refuses model=tiny without an SFT stage
        return data or self._rendered(tasks, inputs, policy, console), policy

    def _rendered(self, tasks: TaskSet, inputs: Inputs, policy: Path, console: RunConsole) -> PreparedData:
        teaching = with_inherited_sft(self._config, inputs.identity.facts)
        with console.stage("rendering the prompts"), self._clock.stage("render"):
            data = rendered(teaching, tasks, policy)
            if self._resumed is not None and not inputs.identity.reread:  # with that, a run takes today's reading
                if earlier := omit_mended(tasks, data, self._folder.dropped(), self._resumed):
                    data = rendered(teaching, earlier, policy)
        self._record.leave_out(data.dropped[len(tasks.dropped) :])
        self._record.say_what_is_cut(data)
        if data.floors is not None:
            logger.info(data.floors.sentence)
        return data

    def _check_resumed(self, identity: Identity, data: PreparedData, questions: int) -> None:
        """Reports what changes. The validation set has so many `questions`. Raises ResumeRefused or StreamMismatch when
        the run was made from other inputs.
        """
        if self._before is not None:
            self._before.check_policy(identity, self._config)
        if self._resumed:
            report("resumed", f"run {self._config.run.name}", f"resuming after step {self._resumed.state.step}")
            # On a copy: each training restores its own.
            restore(deepcopy(data.stream), self._resumed, identity, data.prompts)
            path, saved_facts = self._folder.path, self._before.facts if self._before else {}
            segments = extend_segments(
                path,
                self._resumed,
                self._config,
                saved_facts=saved_facts,
                facts=identity.facts,
                questions=questions,
            )
            report_changes(path, self._resumed, *segments[-2:])
            self._record.keep_segments(segments)
