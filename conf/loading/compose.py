"""Lets Hydra combine the YAML files of a command."""

import os
from collections.abc import Sequence
from copy import deepcopy
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

from hydra import compose, initialize_config_dir
from hydra.core.override_parser.overrides_parser import OverridesParser
from hydra.core.override_parser.types import Override
from hydra.errors import ConfigCompositionException, HydraException
from omegaconf import DictConfig, OmegaConf
from omegaconf.errors import OmegaConfBaseException

from conf.loading.effects import EXPERIMENT, Written
from conf.loading.options import FOLDER
from conf.machine.cgroups import count_cores
from conf.machine.processor import choose_dtype
from conf.prompt_limits import LONG_PROMPT, USUAL_PROMPT

_DTYPES = ("learner.dtype", "rollout.engine.dtype", "engine.dtype")
MOST_ENGINE_THREADS = 8
"""A pass waits for its slowest thread and reads all weights, so many more threads would mostly wait."""


def _by_model(tiny: float, pretrained: float, *, _root_: DictConfig) -> float:
    """Resolves ${by_model:A,B} in a YAML file: A for the tiny policy, B for a pretrained model."""
    return tiny if OmegaConf.select(_root_, "model.type") == "tiny" else pretrained


def _by_device(cpu: object, gpu: object, *, _root_: DictConfig) -> object:
    """Resolves ${by_device:A,B} in a YAML file: A on a CPU, B on a GPU."""
    return gpu if OmegaConf.select(_root_, "cluster.accelerator") == "gpu" else cpu


def _by_synchronous_gpu(other: object, synchronous: object, *, _root_: DictConfig) -> object:
    """Resolves ${by_synchronous_gpu:A,B} in a YAML file: B on a GPU with pipeline.max_staleness=0, and otherwise A."""
    if OmegaConf.select(_root_, "pipeline.max_staleness"):
        return other
    return _by_device(other, synchronous, _root_=_root_)


def _one_sequence_or(tokens: int, *, _root_: DictConfig) -> int:
    """Resolves ${one_sequence_or:N} in a YAML file: N, or the longest prompt and completion if that is more."""
    parts = [OmegaConf.select(_root_, name) for name in ("prompt.max_tokens", "rollout.sampling.max_tokens")]
    # A length that is no number is reported by the schema, under its own name.
    return max(tokens, sum(part for part in parts if isinstance(part, int)))


def _long_prompt(*, _root_: DictConfig) -> int:
    """Resolves ${long_prompt:} in a YAML file: the long limit, unless a limit on whole sequences has no room for it."""
    # A limit that follows from the prompt's own cannot be resolved here, and is no obstacle.
    read = partial(OmegaConf.select, _root_, throw_on_resolution_failure=False)
    completion = read("rollout.sampling.max_tokens")
    needed = LONG_PROMPT + (completion if isinstance(completion, int) else 0)
    limits = [read("rollout.engine.max_model_len"), read("learner.micro_batch_tokens")]
    if read("model.type") == "tiny":
        limits.append(read("model.max_positions", default=0))  # the schema's default is too small
    is_tight = any(isinstance(limit, int) and limit < needed for limit in limits)
    return USUAL_PROMPT if is_tight else LONG_PROMPT


OmegaConf.register_new_resolver("long_prompt", _long_prompt, replace=True)
OmegaConf.register_new_resolver("one_sequence_or", _one_sequence_or, replace=True)
OmegaConf.register_new_resolver("by_model", _by_model, replace=True)
OmegaConf.register_new_resolver("by_device", _by_device, replace=True)
OmegaConf.register_new_resolver("by_synchronous_gpu", _by_synchronous_gpu, replace=True)


@lru_cache(maxsize=4096)  # each override is looked at several times, and Hydra's parser is slow
def parse_override(override: str) -> Override | None:
    """None if Hydra cannot read it."""
    try:
        return OverridesParser.create().parse_override(override)
    except HydraException:
        return None


def compose_files(primary: str, prepared: Sequence[str]) -> Any:
    """What Hydra makes of `primary`.yaml and these overrides. Raises HydraException and OmegaConfBaseException.

    Hydra needs a quarter of a second to combine the files, and a process often asks again with other values. So the
    combination is kept, and the values that Hydra would set last are set on a copy.
    """
    first, last = _split_last_values(prepared)
    composed = deepcopy(_combine(FOLDER, _stamp_files(FOLDER), primary, first))
    for one in last:
        try:
            OmegaConf.update(composed, one.key_or_group, one.value(), merge=True, force_add=True)
        except OmegaConfBaseException as error:
            raise ConfigCompositionException(f"Error merging override {one.input_line}") from error
    _resolve_dtypes(composed)
    _resolve_threads(composed)
    return composed


@lru_cache(maxsize=256)
def _combine(folder: Path, _stamps: object, primary: str, overrides: tuple[str, ...]) -> DictConfig:
    with initialize_config_dir(config_dir=str(folder), version_base="1.3"):
        return compose(config_name=primary, overrides=list(overrides))


def _stamp_files(folder: Path) -> int:
    """A number that changes when a YAML file of a command or of a group does."""
    files = (*folder.glob("*.yaml"), *folder.glob("*/*.yaml"))
    return hash(frozenset((str(file), (seen := file.stat()).st_mtime_ns, seen.st_size) for file in files))


def _split_last_values(prepared: Sequence[str]) -> tuple[tuple[str, ...], list[Override]]:
    """The overrides that Hydra must see, and the ++name=value after which only groups are chosen."""
    first, last = list[str](), list[Override]()
    for text in reversed(prepared):
        one = parse_override(text)
        in_order = all(map(_chooses_group, first))
        if in_order and one is not None and _sets_value(one):
            last.insert(0, one)
        else:
            first.insert(0, text)
    return tuple(first), last


def _sets_value(one: Override) -> bool:
    plain = one.is_force_add() and one.package is None and not one.is_sweep_override()
    return plain and not one.key_or_group.startswith("hydra") and not _is_group(one.key_or_group)


def _chooses_group(text: str) -> bool:
    one = parse_override(text)
    return one is not None and _is_group(one.key_or_group) and not isinstance(one.value(), dict)


def _is_group(name: str) -> bool:
    return os.path.isdir(os.path.join(FOLDER, name))


def _resolve_dtypes(composed: DictConfig) -> None:
    """Replaces dtype=auto before the schema sees it. So every process of a run, and its saved settings, have the same
    real format.
    """
    # What cannot be resolved is reported when the whole configuration is.
    read = partial(OmegaConf.select, composed, throw_on_resolution_failure=False)
    for name in _DTYPES:
        if read(name) == "auto":
            chosen = choose_dtype(read("cluster.accelerator") or "cpu", local=read("cluster.address") is None)
            OmegaConf.update(composed, name, chosen)


def _resolve_threads(composed: DictConfig) -> None:
    """Replaces engine.threads=auto, which only commands without a learner have. A cluster's cores are shared, so an
    engine takes one there.
    """
    read = partial(OmegaConf.select, composed, throw_on_resolution_failure=False)
    if read("engine.threads") != "auto":
        return
    threads, workers = 1, read("workers", default=1)
    is_local_cpu = read("cluster.address") is None and read("cluster.accelerator") != "gpu"
    if is_local_cpu and isinstance(workers, int) and workers > 0:  # the schema reports any other `workers`
        threads = max(1, min(MOST_ENGINE_THREADS, count_cores() // workers))
    OmegaConf.update(composed, "engine.threads", threads)


@lru_cache(maxsize=64)
def _parse_yaml(text: str) -> object:
    return OmegaConf.to_container(OmegaConf.create(text))


def add_experiment(written: Written, name: str) -> None:
    """Adds the settings of an experiment, after those of the experiments that it extends."""
    values = deepcopy(_parse_yaml((FOLDER / "experiment" / f"{name}.yaml").read_text(encoding="utf-8")))
    assert isinstance(values, dict)
    for one in values.pop("defaults", []):
        if isinstance(one, str) and one != "_self_":
            add_experiment(written, one)
        elif isinstance(one, dict):
            written.groups |= {key.removeprefix("override /"): EXPERIMENT for key in one}
    written.add(values, EXPERIMENT)
