"""Runs of `quorum sft` that differ only in their ranks, for sft_ranks.py."""

from collections.abc import Sequence
from pathlib import Path

from conf.loading.load import load
from conf.loading.quoting import quoted
from conf.runtime.errors import ConfigError
from conf.runtime.logged_process import RunFailed, run_process
from conf.runtime.processes import module_command
from conf.schema.root import TrainConfig
from records.files import read_rows
from records.run.heldout import METRICS

TIMEOUT_S = 3600.0
PLAIN = ("sft.epochs=null", "sft.evaluate=false")
"""The stage makes sft.steps steps, and needs no engine."""
Rows = list[dict[str, float]]


def load_stage(settings: Sequence[str]) -> TrainConfig:
    """Raises ConfigError."""
    config = load(TrainConfig, "train", [*PLAIN, *settings])
    if config.cluster.accelerator != "cpu" or not config.sft.enabled:
        raise ConfigError("this measures an SFT stage on a CPU")
    return config


def write_command(settings: Sequence[str], run: Path) -> list[str]:
    """The command that makes the folder `run`, with a cache of its own."""
    places = {"run.dir": run.parent, "sft.cache": run.with_suffix(".cache")}
    own = [f"{name}={quoted(str(path))}" for name, path in places.items()]
    return module_command("trainer.sft", *PLAIN, *settings, *own, f"run.name={run.name}")


def run_stage(settings: Sequence[str], run: Path, *, ranks: int) -> Rows:
    """The reports of the loss, from so many ranks with a thread each. Raises RunFailed."""
    log = run.with_suffix(".log")
    command = write_command([*settings, f"sft.ranks={ranks}", f"sft.threads={ranks}"], run)
    if run_process(command, name=run.name, log=log, timeout_s=TIMEOUT_S):
        raise RunFailed(f"{run.name} failed: see {log}")
    if ranks > 1 and f"SFT trains on {ranks} ranks" not in log.read_text(encoding="utf-8"):
        raise RunFailed(f"{ranks} ranks do not fit: see {log}")
    return read_losses(run)


def read_losses(run: Path) -> Rows:
    """The reports of the loss so far."""
    return [row for row in read_rows(run / METRICS) if "sft/loss" in row]


def compare_losses(one: Rows, other: Rows) -> float:
    """The largest difference of a report. Raises RunFailed if the stages report other steps.

    >>> compare_losses([{"step": 1, "sft/loss": 2.0}], [{"step": 1, "sft/loss": 2.5}])
    0.5
    """
    if [row["step"] for row in one] != [row["step"] for row in other]:
        raise RunFailed("the two stages report different steps: choose sft.steps below 200, and no time limit")
    return max(abs(first["sft/loss"] - second["sft/loss"]) for first, second in zip(one, other, strict=True))
