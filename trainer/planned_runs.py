"""Training runs of a study: each has its own process and log. A finished run is not repeated."""

import json
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Literal, TypeVar

from conf.changed_presets import CHANGED, EARLIER_EXPERIMENTS
from conf.errors import ConfigError
from conf.load import load, quoted
from conf.logged_process import RunFailed, run_process
from conf.options import flat
from conf.own_data import typed_values
from conf.paths import absolute
from conf.processes import module_command
from conf.schema.root import TrainConfig
from records.run_folder import CONFIG, has_rows, read_config

RESOURCES = re.compile(
    r"(run|checkpoint|cluster|logging|plan|profile|reward\.server)\..*|resume|sft\.cache"
    r"|.*\.(workers|ranks|threads|executors|max_restarts|\w*timeout_s|gradient_checkpointing)"
    r"|learner\.(micro_batch|logprob_chunk)_tokens|rollout\.engine\.(kv_cache_gib|gpu_memory_utilization|max_num_\w+)"
)
"""Names of the settings that say where a run trains, and with what resources."""
LEARNED = ("prompt.selector", "prompt.database")
"""Settings that a run fills in from its data where they are null."""
EMBEDDER = "reward.memory.embedder"


@dataclass(frozen=True, kw_only=True, slots=True)
class PlannedRun:
    folder: Path
    arguments: tuple[str, ...]
    """Settings of the trainer. run.dir and run.name give `folder`."""
    module: Literal["trainer", "trainer.sft"] = "trainer"

    @property
    def name(self) -> str:
        return self.folder.name

    @property
    def log(self) -> Path:
        return self.folder.with_name(f"{self.name}.log")


Plan = TypeVar("Plan", bound=PlannedRun)


def with_earlier_defaults(plans: Sequence[Plan]) -> list[Plan]:
    """The plans of a study that began before a default changed, with the default of that time. Runs that have not
    begun get it too, since they are compared with the others. What a plan writes itself stays.
    """
    plans = _with_earlier_experiments(plans)
    begun = [plan for plan in plans if _has_begun(plan)]
    earlier: dict[str, tuple[object, object]] = {}
    for plan in begun:
        saved = _read_defaults(read_config(plan.folder))
        for name, today in _read_defaults(_load_values(plan)).items():
            if _has_changed(name, saved[name], today) and not _writes(plan, name):
                earlier[name] = (saved[name], today)
    return [_with_values(plan, earlier) for plan in plans] if earlier else list(plans)


def _with_earlier_experiments(plans: Sequence[Plan]) -> Sequence[Plan]:
    """The plans with their experiment's earlier values, if these fit the begun runs better."""
    differences = _count_differences(plans)
    if not differences:
        return plans
    earlier = []
    for plan in plans:
        overrides = EARLIER_EXPERIMENTS.get(typed_values(plan.arguments).get("experiment", ""), ())
        earlier.append(replace(plan, arguments=(*overrides, *plan.arguments)))
    try:
        return earlier if _count_differences(earlier) < differences else plans
    except ConfigError:  # the study names a setting that only the present experiment can use
        return plans


def _count_differences(plans: Iterable[PlannedRun]) -> int:
    return sum(len(_list_differences(plan)) for plan in plans)


def _list_differences(plan: PlannedRun) -> list[str]:
    """Each setting in which a begun run differs from its plan, as `name=saved, not planned`."""
    if not _has_begun(plan):
        return []
    saved, differences = dict(flat(read_config(plan.folder))), []
    for name, value in flat(_load_values(plan)):
        if name in LEARNED and value is None:
            continue
        if saved.get(name, value) != value and not RESOURCES.fullmatch(name):
            differences.append(f"{name}={saved[name]}, not {value}")
    return differences


def _read_defaults(values: dict[str, Any]) -> dict[str, object]:
    """The values of the settings whose default has changed."""
    named = dict(flat(values))
    found = {name: named.get(name, change.earlier) for name, change in CHANGED.items()}
    return found | {EMBEDDER: values.get("reward", {}).get("memory", {}).get("embedder")}


def _has_changed(name: str, saved: object, today: object) -> bool:
    if name == EMBEDDER:
        return saved is not None and saved != today
    return (saved, today) == CHANGED[name]


def _writes(plan: PlannedRun, name: str) -> bool:
    """Whether an argument names the setting, a part of it, or a section whose value names it."""
    last = name.rpartition(".")[2]
    for argument in plan.arguments:
        key, _, value = argument.lstrip("+~").partition("=")
        if f"{key}.".startswith(f"{name}.") or (name.startswith(f"{key}.") and f"{last}:" in value):
            return True
    return False


def _with_values(plan: Plan, earlier: dict[str, tuple[object, object]]) -> Plan:
    """`earlier` has, by setting, the value of the begun runs and the present one that it replaces."""
    own = _read_defaults(_load_values(plan))
    kept = {name: saved for name, (saved, today) in earlier.items() if own[name] == today and not _writes(plan, name)}
    overrides = (f"{name}={_format_value(value)}" for name, value in flat(kept))
    return replace(plan, arguments=(*plan.arguments, *overrides))


def _format_value(value: object) -> str:
    return quoted(value) if isinstance(value, str) else json.dumps(value)


def _has_begun(plan: PlannedRun) -> bool:
    return has_rows(plan.folder) and (plan.folder / CONFIG).is_file()


def _load_values(plan: PlannedRun) -> dict[str, Any]:
    return absolute(load(TrainConfig, "train", plan.arguments), Path.cwd()).model_dump(mode="json")


def check_earlier_runs(plans: Iterable[PlannedRun]) -> None:
    """Raises ConfigError if a folder holds a run with other settings than its plan."""
    for plan in plans:
        if differences := _list_differences(plan):
            raise ConfigError(
                f"{plan.folder} holds a run with {differences[0]}: choose another output, or delete that folder"
            )


def finished(plan: PlannedRun, steps: int | None = None) -> bool:
    """Whether the folder has the run with all its steps. None: any number of steps."""
    try:
        summary = json.loads((plan.folder / "summary.json").read_text(encoding="utf-8"))
    except (OSError, ValueError):  # none, or cut short: the trainer says what to do about the folder
        return False
    ended = isinstance(summary, dict) and summary.get("status") == "finished"
    return ended and steps in (None, summary.get("steps"))


def train(plan: PlannedRun, *, steps: int | None = None, timeout_s: float) -> None:
    """Runs the trainer to the end. Raises RunFailed, which names the log."""
    command = module_command(plan.module, *plan.arguments)
    code = run_process(command, name=plan.name, log=plan.log, timeout_s=timeout_s)
    if code or not finished(plan, steps):
        before = "" if steps is None else f" before step {steps}"
        raise RunFailed(f"{plan.name} ended with exit code {code}{before}: see {plan.log}")
