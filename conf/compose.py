"""Lets Hydra combine the YAML files of a command."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from hydra import compose, initialize_config_dir
from omegaconf import DictConfig, OmegaConf

from conf.effects import EXPERIMENT, Written
from conf.options import FOLDER
from conf.processor import choose_dtype

_DTYPES = ("learner.dtype", "rollout.engine.dtype", "engine.dtype")


def _by_model(tiny: float, pretrained: float, *, _root_: DictConfig) -> float:
    """Resolves ${by_model:A,B} in a YAML file: A for the tiny policy, B for a pretrained model."""
    return tiny if OmegaConf.select(_root_, "model.type") == "tiny" else pretrained


def _by_device(cpu: object, gpu: object, *, _root_: DictConfig) -> object:
    """Resolves ${by_device:A,B} in a YAML file: A on a CPU, B on a GPU."""
    return gpu if OmegaConf.select(_root_, "cluster.accelerator") == "gpu" else cpu


def _one_sequence_or(tokens: int, *, _root_: DictConfig) -> int:
    """Resolves ${one_sequence_or:N} in a YAML file: N, or the longest prompt and completion if that is more."""
    parts = [OmegaConf.select(_root_, name) for name in ("prompt.max_tokens", "rollout.sampling.max_tokens")]
    # A length that is no number is reported by the schema, under its own name.
    return max(tokens, sum(part for part in parts if isinstance(part, int)))


OmegaConf.register_new_resolver("one_sequence_or", _one_sequence_or, replace=True)
OmegaConf.register_new_resolver("by_model", _by_model, replace=True)
OmegaConf.register_new_resolver("by_device", _by_device, replace=True)


def compose_files(primary: str, prepared: Sequence[str]) -> Any:
    with initialize_config_dir(config_dir=str(FOLDER), version_base="1.3"):
        composed = compose(config_name=primary, overrides=list(prepared))
    _resolve_dtypes(composed)
    return composed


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


def add_experiment(written: Written, name: str) -> None:
    """Adds the settings of an experiment, after those of the experiments that it extends."""
    values = OmegaConf.to_container(OmegaConf.load(FOLDER / "experiment" / f"{name}.yaml"))
    assert isinstance(values, dict)
    for one in values.pop("defaults", []):
        if isinstance(one, str) and one != "_self_":
            add_experiment(written, one)
        elif isinstance(one, dict):
            written.groups |= {key.removeprefix("override /"): EXPERIMENT for key in one}
    written.add(values, EXPERIMENT)
