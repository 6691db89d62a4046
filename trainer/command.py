"""From the command line of `quorum train` or `quorum sft` to the configuration of a run, or of each run of a sweep."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from conf.errors import ConfigError
from conf.own_files import CommandLine
from conf.paths import absolute
from conf.schema.root import TrainConfig
from conf.verbs import LEFT_OUT
from trainer.saved_settings import with_saved_settings


@dataclass(frozen=True, slots=True)
class TrainingCommand:
    """One of the two commands. Its methods raise ConfigError before anything starts."""

    module: Literal["trainer", "trainer.sft"]

    def configure(self, line: CommandLine, here: Path) -> TrainConfig:
        """The configuration of one run, with absolute paths. A resumed run keeps what `line` does not name."""
        config = with_saved_settings(absolute(line.load(TrainConfig, "train"), here), line.settings)
        if self.module == "trainer.sft":
            check_sft_alone(config, line.typed)
        return config

    def sweep(self, arguments: Sequence[str], here: Path, command: Callable[[TrainConfig], int] | None) -> int:
        """Runs `command` for each combination of values; None prints their configurations. Returns the exit code."""
        from trainer.sweep import planned_sweep, run_sweep, show_sweep

        runs = planned_sweep(arguments, lambda line: self.configure(line, here))
        return show_sweep(runs) if command is None else run_sweep(runs, command)


def check_sft_alone(config: TrainConfig, typed: Sequence[str]) -> None:
    """Raises ConfigError if there is no SFT stage, or if the user typed a setting of a later stage. A file may hold
    such settings, as an experiment does, because it serves `quorum train` too.
    """
    for argument in typed:
        if argument.lstrip("+").partition("=")[0].partition(".")[0] in LEFT_OUT["trainer.sft"]:
            raise ConfigError(
                f"{argument} has no effect on the SFT stage, which is all that quorum sft makes: leave it out"
            )
    if not config.sft.enabled:
        raise ConfigError(
            "sft.enabled=false: choose sft=smoke or an experiment with an SFT stage, or set sft.enabled=true"
        )
