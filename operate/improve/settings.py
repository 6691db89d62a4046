"""The settings of a round: the project's own, from the current model and on a snapshot of its questions."""

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from pydantic import BaseModel

from conf.hub_data import on_hub
from conf.loading.own_files import read_command_line
from conf.loading.quoting import quoted
from conf.runtime.buckets import key_of
from conf.runtime.errors import ConfigError
from conf.schema.data import JsonlData
from conf.schema.learner import PretrainedModel
from conf.schema.root import TrainConfig
from operate.ask.project import locate_data
from records.project_paths import SETTINGS
from records.project_settings import read_section
from records.versions import Version, find_runs
from trainer.command import TrainingCommand

QUESTIONS_FOLDER, SFT_FOLDER = "questions", "sft"
"""In the folder of a round's run."""
SEARCH_SHARE = 0.2
"""Of a round's minutes, the most that the search for queries takes."""
_CHOSEN = ("model", "resume", "run.name", "run.dir", "sft.cache")


def read_settings(project: Path, typed: Sequence[str]) -> TrainConfig:
    """The project's configuration with the user's settings. Raises QuorumError if it allows no round."""
    find_runs(project)  # refuses a folder that is no project
    for setting in typed:
        name = setting.lstrip("+~").partition("=")[0]
        if "=" not in setting and not setting.startswith("~"):
            raise ConfigError(f"{setting} is no setting: write name=value, as for `quorum train`")
        if name in _CHOSEN or name.startswith("model."):
            raise ConfigError(f"{setting}: a round chooses its own folder, and starts from the current model")
    line = read_command_line([f"config={project.absolute() / SETTINGS}", *typed], "train")
    line = replace(line, from_files=(*line.from_files, *_locate_files(project)))
    config = TrainingCommand("trainer").configure(line, Path.cwd())
    data = config.data
    if not isinstance(data, JsonlData) or data.sft is not None or data.heldout_databases is not None:
        raise ConfigError("a round needs data=jsonl, without data.sft and data.heldout_databases")
    if any(isinstance(files, tuple) or on_hub(files or "") for files in (data.train, data.heldout)):
        raise ConfigError("a round needs one file on this machine in data.train, and at most one in data.heldout")
    if config.environment.type != "none":
        raise ConfigError("a round compares single answers, and an agent plays episodes: use `quorum train`")
    if key_of(Path(config.run.dir)) is not None:
        raise ConfigError("a project's versions lie on a disk, so run.dir cannot be a bucket here")
    if not config.checkpoint.last:
        raise ConfigError("checkpoint.last=false would leave no model to compare")
    return _change(config, reward=config.reward.freeze_clock())


def _locate_files(project: Path) -> list[str]:
    """Settings for the relative paths of quorum.yaml, so that a round reads the file that feedback has extended."""
    data = read_section(project, "data")
    relative = {name: path for name, path in data.items() if not os.path.isabs(str(path))}
    return [f"data.{name}={quoted(path)}" for name, path in locate_data(project, relative).items()]


def configure_round(config: TrainConfig, start: Version, run: Path, number: int, minutes: float | None) -> TrainConfig:
    """The configuration of the training in the folder `run`. `number` gives each round another order of questions."""
    assert isinstance(config.data, JsonlData)
    data = JsonlData(
        train=str(run / QUESTIONS_FOLDER / "train.jsonl"),
        heldout=str(run / QUESTIONS_FOLDER / "heldout.jsonl"),
        grown=config.data.grown,
        database=config.data.database,
        databases=config.data.databases,
        denotation=config.data.denotation,
    )
    search, seed = config.sft.search_minutes, config.sft.seed
    sft = _change(
        config.sft,
        cache=str(run / SFT_FOLDER),
        search_minutes=search if minutes is None else min(search, SEARCH_SHARE * minutes),
        seed=None if seed is None else (seed + number) % 2**32,
    )
    return _change(
        config,
        model=PretrainedModel(path=str(start.policy)),
        data=data,
        sft=sft,
        seed=(config.seed + number) % 2**32,
        run=_change(config.run, name=run.name, dir=str(run.parent)),
        pipeline=_change(config.pipeline, minutes=minutes),
        # The round's SFT stage, which adapters would need, is removed after it.
        checkpoint=_change(config.checkpoint, adapters_only=False),
        resume=TrainConfig.model_fields["resume"].default,
    )


def _change[Section: BaseModel](section: Section, **values: object) -> Section:
    return section.model_copy(update=values)
