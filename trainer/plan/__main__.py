"""quorum plan: says what a training run will need, without starting it.

Prints what is trained and by which signals, the place and memory of each process, and the time and cost of a step. It
takes the settings of `quorum train`.
On a CPU it times the machine for a few seconds, and counts the tokens of the data if that is given.
For a model on the hub whose size it does not know, it fetches config.json. For an update in bfloat16, it also
reads a sample of the weights, of less than a megabyte, and refuses the run if few of them can move.

Examples:
  quorum plan experiment=finer_3b_bird cluster=split cluster.gpus=8 pipeline.prompts_per_step=8
  quorum plan experiment=finer_3b_bird plan.gpu_memory_gib=48
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from conf.command_line.cli import run_entrypoint
from conf.loading.options import groups, settings_of
from conf.loading.own_files import read_command_line
from conf.paths import absolute
from conf.runtime.errors import ConfigError, QuorumError
from conf.runtime.events import Lines, listening
from conf.runtime.terminal import say
from conf.schema.root import TrainConfig
from records.models.model_folder import local_folder, model_folder
from records.run.run_folder import CONFIG
from rollout.environments.own_code import describe_own_code
from rollout.models.hub import find_cached
from rollout.models.shape import PUBLISHED, ModelShape, shape_of
from rollout.tasks import load_tasks
from trainer.checks.model_check import check_policy
from trainer.checks.published_rate import describe_float32_rate
from trainer.command import with_written_fixed
from trainer.plan.advice import applied, shown
from trainer.plan.choice import choose
from trainer.plan.data_memory import describe_data, describe_shortage
from trainer.plan.devices import visible_devices
from trainer.plan.division import with_saved_division
from trainer.plan.duration import describe_duration
from trainer.plan.machine import assumed, here
from trainer.plan.movable import check_movable
from trainer.plan.recipe import check_chosen_recipe, find_misfits
from trainer.plan.refusal import checked_plan
from trainer.plan.samples import describe_samples
from trainer.plan.scaling import scaled
from trainer.plan.stages import without_skipped_sft
from trainer.plan.subject import describe_training
from trainer.plan.text import (
    MODELLED,
    chosen,
    cost,
    describe_disk,
    describe_idle,
    describe_sft_cost,
    describe_slow_embedding,
    places,
    table,
    transport,
)
from trainer.resuming.saved_settings import with_saved_settings
from trainer.sft.own_code import check_own_code

MACHINE = ("plan.gpu_memory_gib", "plan.node_memory_gib", "cluster.gpus_per_node", "cluster.nodes")
WITH_ANSWERS = ("jsonl", "wtq")
"""The kinds of data whose questions may have an answer in place of a query."""


def _plan(config: TrainConfig) -> int:
    settings = read_command_line(sys.argv[1:], "train").settings
    if _is_resumed(config):
        config = with_saved_division(with_saved_settings(absolute(config, Path.cwd()), settings))
    with listening(Lines(say)):
        folder = local_folder(config.model.path) if config.model.type == "pretrained" else None
    tasks, may_skip = None, config.sft.enabled and config.data.type in WITH_ANSWERS
    code = describe_own_code(config.environment)
    if config.data.type in WITH_ANSWERS or code or config.cluster.accelerator == "gpu":
        with suppress(QuorumError):  # a plan is also made without data
            tasks = load_tasks(config.data, unlabelled=config.algo.teacher is not None)
            config = without_skipped_sft(config, tasks) if may_skip else config
    if tasks is not None:
        check_own_code(tasks, config)
    config = with_written_fixed(config, settings)
    machine_of = here if _is_for_these_devices(config, settings) else assumed
    shape, machine = _find_shape(config, folder), machine_of(config)
    check_chosen_recipe(config, shape)
    sys.stdout.write("\n".join(describe_training(config, shape)) + "\n")
    sys.stdout.flush()
    for sentence in find_misfits(config, shape):
        say(f"warning: {sentence}")
    if sentence := describe_float32_rate(config.learner):
        say(f"warning: {sentence}")
    with listening(Lines(say)):
        check_movable(config, folder, is_resumed=_is_resumed(config))
    if change := choose(config, shape, machine):
        sys.stdout.write(chosen(shown(change), machine) + "\n")
        config = applied(config, change)
    plan = checked_plan(config, shape, machine_of)
    if sentence := describe_slow_embedding(config, plan):
        say(f"warning: {sentence}")
    if shortage := describe_shortage(config.data, host_bytes=machine.host_bytes, others_bytes=plan.peak_bytes):
        say(f"warning: {shortage}")
    elif line := describe_data(config.data):
        say(line)
    sys.stdout.write(places(plan))
    if idle := describe_idle(config, plan):
        sys.stdout.write(f"{idle}\n")
    sys.stdout.write(f"{transport(config, shape)}\n{describe_disk(config, shape)}\n\n")
    if tasks is not None:
        sys.stdout.write(describe_samples(config, tasks))
    if plan.cost is None:
        sys.stdout.write(f"{describe_duration(config, shape, folder or _find_downloaded(config), tasks)}\n")
    else:
        sys.stdout.write(cost(config, plan, None if tasks is None else len(tasks.heldout)))
        sys.stdout.write(describe_sft_cost(config, plan, None if tasks is None else len(tasks.sft)))
        sys.stdout.write("\nthe same over devices, each number divided as does most groups a second:\n")
        sys.stdout.write(table(scaled(config, shape, machine)))
        sys.stdout.write(f"\n{MODELLED}")
    if folder is not None:
        check_policy(config, folder)
    return 0


def _is_resumed(config: TrainConfig) -> bool:
    return config.resume == "auto" and (Path(config.run.dir) / config.run.name / CONFIG).is_file()


def _find_shape(config: TrainConfig, folder: Path | None) -> ModelShape:
    """`folder` is the model's, if that is on this machine. Raises QuorumError."""
    model = config.model
    if folder is None and model.type == "pretrained" and model.path not in PUBLISHED:
        folder = model_folder(model, ["config.json"])
    return shape_of(model, folder)


def _find_downloaded(config: TrainConfig) -> Path | None:
    """The minutes need the tokenizer, which is not worth a download."""
    model = config.model
    return find_cached(model.path, model.revision) if model.type == "pretrained" else None


def _is_for_these_devices(config: TrainConfig, settings: Sequence[str]) -> bool:
    """Whether the run would use GPUs of this machine, and the user describes no others."""
    described = any(one.lstrip("+").partition("=")[0] in MACHINE for one in settings)
    local = config.cluster.accelerator == "gpu" and config.cluster.address is None
    return local and not described and bool(visible_devices())


def main() -> int:
    """See conf.command_line.cli for exit codes. 1 also means that the plan is impossible, or that the model cannot be
    trained with it.
    """
    return run_entrypoint(TrainConfig, "train", _plan, __doc__ or "", [*_unread(sys.argv[1:]), *sys.argv[1:]])


def _unread(arguments: Sequence[str]) -> list[str]:
    """A name for the data, if the arguments give none. A plan needs it only for its minutes.

    >>> _unread(["experiment=single_table_0_6b"]), _unread(["experiment=finer_3b_bird", "data.root=bird"])
    (['++data.train=not-read'], [])
    """
    try:
        settings = read_command_line(arguments, "train").settings
    except ConfigError:  # reported where the command line is read for the plan
        return []
    given = dict(setting.lstrip("+").partition("=")[::2] for setting in settings)
    experiment = given.get("experiment")
    known = settings_of(experiment)[0] if experiment in groups()["experiment"] else {}
    source = given.get("data") or known.get("data")
    setting = "data.train" if source in ("jsonl", "dialogs") else "data.root"
    return [] if source in (None, "demo", "mix") or setting in given else [f"++{setting}=not-read"]


if __name__ == "__main__":
    sys.exit(main())
