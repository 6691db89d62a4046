"""From the command line of `quorum train` or `quorum sft` to the configuration of a run, or of each run of a sweep."""

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from conf.buckets import key_of
from conf.errors import ConfigError
from conf.own_data import OWN_DATA, defaults_to_own_data, typed_values
from conf.own_files import CommandLine
from conf.paths import absolute
from conf.schema.root import TrainConfig
from conf.schema.stages import RunConfig
from conf.verbs import LEFT_OUT
from trainer.recording.recipe_rate import find_recipe_rate
from trainer.resuming.saved_settings import with_saved_settings


@dataclass(frozen=True, slots=True)
class TrainingCommand:
    """One of the two commands. Its methods raise ConfigError before anything starts."""

    module: Literal["trainer", "trainer.sft"]

    def configure(self, line: CommandLine, here: Path) -> TrainConfig:
        """The configuration of one run, with absolute paths. A resumed run keeps what `line` does not name."""
        if _continues_another_experiment(line.settings, here):
            line = replace(line, from_files=("experiment=quickstart", *line.from_files))
        config = absolute(line.load(TrainConfig, "train"), here)
        recipe_rate = find_recipe_rate(line, config.learner.learning_rate)
        if config.resume == "auto" and key_of(Path(config.run.dir)) is not None:
            from trainer.recording.bucket import fetch_run  # slow to import

            fetch_run(config)
        if config.resume == "auto":
            config = with_saved_settings(config, line.settings)
        config = with_written_fixed(config, line.settings)
        if self.module == "trainer.sft":
            from records.index.register import JOB_ID  # slow to import

            # A job's command line also has the settings of its submitter's files. `submit` has checked the others.
            check_sft_alone(config, () if JOB_ID in os.environ else line.typed)
        return config.with_recipe_rate(recipe_rate)

    def sweep(self, arguments: Sequence[str], here: Path, command: Callable[[TrainConfig], int] | None) -> int:
        """Runs `command` for each combination of values; None prints their configurations. Returns the exit code."""
        from trainer.sweep import planned_sweep, run_sweep, show_sweep

        runs = planned_sweep(arguments, lambda line: self.configure(line, here))
        return show_sweep(runs) if command is None else run_sweep(runs, command)


def with_written_fixed(config: TrainConfig, settings: Sequence[str]) -> TrainConfig:
    """The configuration in which plan.choose has none of the settings that the user wrote, alone or in a section."""
    written = [one.lstrip("+").partition("=") for one in settings]

    def is_written(name: str) -> bool:
        last = name.rpartition(".")[2]
        return any(key == name or (name.startswith(f"{key}.") and f"{last}:" in value) for key, _, value in written)

    if config.cluster.accelerator != "gpu":
        return config
    free = tuple(name for name in config.plan.choose if not is_written(name))
    return config.model_copy(update={"plan": config.plan.model_copy(update={"choose": free})})


def _continues_another_experiment(settings: Sequence[str], here: Path) -> bool:
    """Whether a command that gets experiment=own_data by default resumes a run that began without it, as runs of
    earlier releases did. Such a run keeps its name, and what it accepted. Raises RecordsDamaged.
    """
    typed, default = typed_values(settings), RunConfig()
    if typed.get("resume") != "auto" or not defaults_to_own_data(settings):
        return False
    from records.run_folder import CONFIG, read_config  # slow to import, and a new run does not need it

    runs = here / Path(typed.get("run.dir", default.dir)).expanduser()
    names = [typed["run.name"]] if "run.name" in typed else [OWN_DATA, default.name]
    saved = next((read_config(runs / name) for name in names if (runs / name / CONFIG).is_file()), {})
    pretrained = saved.get("data", {}).get("type") == "jsonl" and saved.get("model", {}).get("type") == "pretrained"
    return pretrained and not saved.get("checkpoint", {}).get("best")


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
