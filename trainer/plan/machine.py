"""The machine for which a plan is made (from the settings, or this one), and the check of a run against its plan before
anything starts.
"""

import json
import logging
import shutil
import subprocess
from pathlib import Path

import psutil

from conf.schema.root import TrainConfig
from rollout.shape import ShapeUnknown, from_config, shape_of
from rollout.tasks import TaskSet
from trainer.plan.advice import build_or_advise
from trainer.plan.build import checkpoint_bytes
from trainer.plan.duration import describe_duration
from trainer.plan.layout import GIB, Machine, PlanImpossible
from trainer.plan.stages import without_skipped_sft
from trainer.plan.text import brief

CGROUP_LIMIT = Path("/sys/fs/cgroup/memory.max")
QUERY = ("nvidia-smi", "--query-gpu=memory.total", "--format=csv,noheader,nounits")
QUERY_S = 30.0
SLOW_PARAMETERS = 50e6
"""From this size on, a run takes so long that its minutes are worth the seconds of a probe."""


def assumed(config: TrainConfig) -> Machine:
    """The machine in the settings. For actors on a CPU without a cluster, this machine."""
    if config.cluster.accelerator == "cpu" and config.cluster.address is None:
        return here(config)
    return Machine(
        nodes=config.cluster.nodes or (1 if config.cluster.address is None else None),
        gpus_per_node=config.cluster.gpus_per_node if config.cluster.accelerator == "gpu" else 0,
        gpu_bytes=config.plan.gpu_memory_gib * GIB,
        host_bytes=config.plan.node_memory_gib * GIB,
        source="assumed: cluster.nodes, cluster.gpus_per_node, plan.gpu_memory_gib, plan.node_memory_gib",
    )


def here(config: TrainConfig) -> Machine:
    """This machine. Raises PlanImpossible with cluster.accelerator=gpu when it has no GPU."""
    devices = _devices() if config.cluster.accelerator == "gpu" else []
    if config.cluster.accelerator == "gpu" and not devices:
        raise PlanImpossible("cluster.accelerator=gpu, but nvidia-smi finds no device here: choose cluster=local")
    return Machine(
        nodes=1,
        gpus_per_node=len(devices),
        gpu_bytes=min(devices, default=0.0),
        host_bytes=float(host_memory()),
        source="this machine",
    )


def host_memory() -> int:
    """Memory that this process may use: the machine's, or its container's limit. Bytes."""
    total = int(psutil.virtual_memory().total)
    limit = CGROUP_LIMIT.read_text().strip() if CGROUP_LIMIT.is_file() else "max"
    return total if limit == "max" else min(total, int(limit))


def _devices() -> list[float]:
    """Memory of each device, bytes."""
    try:
        found = subprocess.run(QUERY, capture_output=True, text=True, timeout=QUERY_S, check=True).stdout
    except (OSError, subprocess.SubprocessError):
        return []
    return [float(line) * 2**20 for line in found.split()]


logger = logging.getLogger(__name__)


def check_plan(config: TrainConfig, policy: Path | None, tasks: TaskSet | None = None) -> None:
    """Checks a run against its plan. `policy` is the model's folder, if it exists already. With `tasks`, a long
    run on this machine's CPU also says its minutes.

    The needs of an unusual model cannot be estimated. The run then starts, with a note. Raises PlanImpossible, unless
    plan.refuse=false.
    """
    config = without_skipped_sft(config, tasks)
    try:
        file = policy / "config.json" if policy else None
        shape = from_config(json.loads(file.read_text(encoding="utf-8"))) if file else shape_of(config.model)
    except (ShapeUnknown, OSError, KeyError, ValueError) as error:
        logger.info(f"no plan: the shape of the model is not known ({error})")
        return
    try:
        _check_disk(config, checkpoint_bytes(config, shape))
        plan = build_or_advise(config, shape, here if config.cluster.address is None else assumed)
    except PlanImpossible as error:
        if config.plan.refuse:
            raise PlanImpossible(f"{error} (plan.refuse=false starts it all the same)") from error
        logger.info(f"plan: {error}")
        return
    for line in brief(plan):
        logger.info(f"plan: {line}")
    open_ended = config.pipeline.minutes is None and config.resume == "never"
    if tasks is not None and plan.cost is None and shape.parameters >= SLOW_PARAMETERS and open_ended:
        logger.info(f"plan: {describe_duration(config, shape, policy, tasks)}")


def _check_disk(config: TrainConfig, needed: float) -> None:
    """Raises PlanImpossible when the disk is too full for the first checkpoint."""
    checkpoint, folder = config.checkpoint, Path(config.run.dir).absolute()
    if checkpoint.on_failure == "continue" or not (checkpoint.every or checkpoint.last):
        return
    disk = shutil.disk_usage(next(place for place in (folder, *folder.parents) if place.is_dir()))
    # A mounted object store has no size, and says 0.
    if disk.total and needed > disk.free:
        raise PlanImpossible(
            f"a checkpoint takes {needed / GIB:.1f} GiB, and run.dir={config.run.dir} has {disk.free / GIB:.1f} GiB "
            "free: name a larger disk, or set checkpoint.on_failure=continue to train without"
        )
