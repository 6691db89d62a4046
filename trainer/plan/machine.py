"""The machine for which a plan is made (from the settings, or this one), and the check of a run against its plan before
anything starts.
"""

import json
import logging
import os
import shutil
from pathlib import Path

from conf.schema.root import TrainConfig
from records.run_folder import CHECKPOINTS
from rollout.container import total_memory
from rollout.shape import ModelShape, ShapeUnknown, from_config, shape_of
from rollout.tasks import TaskSet
from trainer.plan.advice import applied, shown
from trainer.plan.build import checkpoint_bytes
from trainer.plan.choice import checked_plan, choose
from trainer.plan.devices import visible_devices
from trainer.plan.duration import describe_duration
from trainer.plan.layout import GIB, Machine, PlanImpossible
from trainer.plan.recipe import find_misfits
from trainer.plan.stages import without_skipped_sft
from trainer.plan.text import brief, chosen

_NO_SHAPE = (ShapeUnknown, OSError, KeyError, ValueError)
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
    devices = visible_devices() if config.cluster.accelerator == "gpu" else []
    if config.cluster.accelerator == "gpu" and not devices:
        hidden = os.environ.get("CUDA_VISIBLE_DEVICES")
        among = "" if hidden is None else f" (CUDA_VISIBLE_DEVICES is {hidden!r})"
        raise PlanImpossible(
            f"cluster.accelerator=gpu, but nvidia-smi finds no device here{among}: choose cluster=local"
        )
    smallest = min((size or config.plan.gpu_memory_gib * GIB for size in devices), default=0.0)
    free = visible_devices("free") if devices else []
    # A shared device is the first one, so what runs on the others does not matter.
    used = free[:1] if config.cluster.colocate else free
    taken = smallest - min([smallest, *(size for size in used if size is not None)])
    source = "this machine" + ", with plan.gpu_memory_gib assumed" * (None in devices)
    return Machine(
        nodes=1,
        gpus_per_node=len(devices),
        gpu_bytes=smallest,
        gpu_taken=taken,
        host_bytes=float(host_memory()),
        source=source + f", where other programs use {taken / GIB:.1f} GiB of a device" * (taken >= 0.05 * GIB),
    )


def host_memory() -> int:
    """Memory that this process may use: the machine's, or its container's limit. Bytes."""
    return total_memory()


logger = logging.getLogger(__name__)


def _machine(config: TrainConfig) -> Machine:
    return here(config) if config.cluster.address is None else assumed(config)


def _shape(config: TrainConfig, policy: Path | None) -> ModelShape:
    """Raises one of _NO_SHAPE."""
    if policy is None:
        return shape_of(config.model)
    return from_config(json.loads((policy / "config.json").read_text(encoding="utf-8")))


def with_choices(config: TrainConfig, policy: Path | None, tasks: TaskSet | None = None) -> TrainConfig:
    """The configuration with what the plan chooses for the run's GPUs, which is logged. If no plan can be made it is
    unchanged, and `check_plan` says why.
    """
    if config.cluster.accelerator != "gpu":
        return config
    try:
        machine = _machine(config)
        change = choose(without_skipped_sft(config, tasks), _shape(config, policy), machine)
    except (*_NO_SHAPE, PlanImpossible):
        return config
    if not change:
        return config
    logger.info(f"plan: {chosen(shown(change), machine)}")
    return applied(config, change)


def check_plan(config: TrainConfig, policy: Path | None, tasks: TaskSet | None = None) -> None:
    """Checks a run against its plan. `policy` is the model's folder, if it exists already. With `tasks`, a long
    run on this machine's CPU also says its minutes.

    The needs of an unusual model cannot be estimated. The run then starts, with a note. Raises PlanImpossible, unless
    plan.refuse=false.
    """
    config = without_skipped_sft(config, tasks)
    try:
        shape = _shape(config, policy)
    except _NO_SHAPE as error:
        logger.info(f"no plan: the shape of the model is not known ({error})")
        return
    for sentence in find_misfits(config, shape):
        logger.warning(f"warning: {sentence}")
    try:
        _check_disk(config, checkpoint_bytes(config, shape))
        plan = checked_plan(config, shape, _machine)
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
    """Raises PlanImpossible when the disk is too full for the checkpoints of `needed` bytes that exist at one time."""
    checkpoint, folder = config.checkpoint, Path(config.run.dir).absolute()
    if checkpoint.on_failure == "continue" or not (checkpoint.every or checkpoint.last):
        return
    disk = shutil.disk_usage(next(place for place in (folder, *folder.parents) if place.is_dir()))
    # A mounted object store has no size, and says 0.
    # The oldest is removed after the next is written. A resumed run has some of them on the disk already.
    written = -(-config.pipeline.steps // checkpoint.every) if checkpoint.every else 1
    present = sum(one.is_dir() for one in (folder / config.run.name / CHECKPOINTS).glob("*"))
    count = max(1, min(written, checkpoint.keep + 1) - present)
    if disk.total and count * needed > disk.free:
        several = f" for {count} at a time" if count > 1 else ""
        fewer = "lower checkpoint.keep, " if count > 2 else ""
        raise PlanImpossible(
            f"a checkpoint takes {needed / GIB:.1f} GiB, and run.dir={config.run.dir} has {disk.free / GIB:.1f} GiB "
            f"free{several}: {fewer}name a larger disk, or set checkpoint.on_failure=continue to train without"
        )
