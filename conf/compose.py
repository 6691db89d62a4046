"""Lets Hydra combine the YAML files of a command."""

from collections.abc import Sequence
from typing import Any

from hydra import compose, initialize_config_dir
from omegaconf import DictConfig, OmegaConf

from conf.effects import EXPERIMENT, Written
from conf.options import FOLDER


def _by_model(tiny: float, pretrained: float, *, _root_: DictConfig) -> float:
    """Resolves ${by_model:A,B} in a YAML file: A for the tiny policy, B for a pretrained model."""
    return tiny if OmegaConf.select(_root_, "model.type") == "tiny" else pretrained


def _by_device(cpu: object, gpu: object, *, _root_: DictConfig) -> object:
    """Resolves ${by_device:A,B} in a YAML file: A on a CPU, B on a GPU."""
    return gpu if OmegaConf.select(_root_, "cluster.accelerator") == "gpu" else cpu


OmegaConf.register_new_resolver("by_model", _by_model, replace=True)
OmegaConf.register_new_resolver("by_device", _by_device, replace=True)


def compose_files(primary: str, prepared: Sequence[str]) -> Any:
    with initialize_config_dir(config_dir=str(FOLDER), version_base="1.3"):
        return compose(config_name=primary, overrides=list(prepared))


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
