"""Starts a run's Ray when it is first needed, and its processes as soon as the driver has other long work to do."""

from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from conf.schema.root import TrainConfig
from rollout.cluster import local_ray
from rollout.tasks import TaskSet
from trainer.pacing.pace import evaluates_natively
from trainer.prepared.searchable import can_search
from trainer.sft.cache import may_hold
from trainer.start.inputs import Inputs
from trainer.start.resources import RunResources
from trainer.timing import StageClock
from trainer.workers.hosts import check_room_for_sft
from trainer.workers.kept_processes import can_keep, keep_processes
from trainer.workers.services import launch_services


@dataclass(kw_only=True)
class Launcher:
    """Each method may be called several times, and starts nothing twice."""

    config: TrainConfig
    inputs: Inputs
    run: Path
    is_new: bool
    """False if the run continues from a checkpoint."""
    clock: StageClock
    resources: RunResources
    opened: ExitStack
    """Ends all that was started."""
    _has_ray: bool = False

    def start_ray(self, tasks: TaskSet) -> None:
        """Raises RayUnavailable, and QuorumError if no machine can run the SFT stage."""
        if self._has_ray:
            return
        config, self._has_ray = self.config, True
        with self.clock.stage("start"):
            self.opened.enter_context(local_ray(config.cluster, metrics=config.logging.prometheus))
            self.resources.join(config, tasks, self.run, self.opened)
        has_work = config.sft.enabled and (tasks.sft or can_search(config, tasks))
        if has_work and self.is_new and not may_hold(Path(config.sft.cache)):
            check_room_for_sft(config, self.resources.nodes)
        if self.is_new:
            self.opened.enter_context(keep_processes(config))

    def start_services_early(self) -> None:
        """Starts Ray and the services of a new run whose first stage is GRPO, and does not wait for the services."""
        config, policy = self.config, self.inputs.policy
        if not self.is_new or not can_keep(config) or config.sft.enabled:
            return
        self.start_ray(self.inputs.tasks)
        # A policy that the driver evaluates may turn out to need no services.
        if policy is not None and not evaluates_natively(config, policy):
            launch_services(config, policy)
