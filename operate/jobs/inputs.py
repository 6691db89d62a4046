"""Finds the files that a job reads, and sends them to its bucket, for a cluster that shares no disk with this machine.

The files keep their places relative to each other, so a line of questions finds its database. They are named after
their content: the same inputs are uploaded once.
"""

import hashlib
import os
import tempfile
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from benchmarks.dialog.questions import load_dialogs
from benchmarks.questions import load_jsonl
from conf.buckets import key_of
from conf.errors import ConfigError
from conf.paths import MODELS, absolute, change_paths, path_lists, path_settings, split_checkpoint
from conf.schema.benchmark import BenchmarkConfig, DialogBenchmark, JsonlBenchmark
from conf.schema.question_sets import DialogLines
from conf.schema.root import TrainConfig
from conf.terminal import say
from records.bucket.folders import INPUTS, upload_folder
from records.model_folder import policy_of, whole_model
from rewards.answers.wtq import WtqAnswer
from rewards.carriers import SqlTask
from rewards.sql.files import on_server
from rewards.sql.glossary import file_beside
from rewards.sql.scripts.rows import is_row_script
from rewards.sql.table_sets import list_database_files
from rollout.tasks import load_tasks

JobConfig = TrainConfig | BenchmarkConfig
Paths = dict[str, str | tuple[str, ...]]
"""Settings with their new values."""


@dataclass(frozen=True, kw_only=True, slots=True)
class InputFiles:
    """What must travel with a job. Places are relative to the folder that the files get on the cluster."""

    config: JobConfig
    paths: dict[str, str]
    """The new place of each setting's path, by the names of `_name_paths`."""
    files: dict[str, Path]
    """By their places."""

    def write_settings(self, folder: str) -> Paths:
        """The settings that change, once the files are in `folder`."""
        sent = {name: f"{folder}/{place}" for name, place in self.paths.items()}
        lists = {}
        for name, listed in path_lists(self.config).items():
            moved = tuple(sent.pop(f"{name}[{place}]", one) for place, one in enumerate(listed))
            if moved != listed:
                lists[name] = moved
        return {**sent, **lists}


def gather_inputs(
    config: JobConfig, *, left_out: Collection[str] = (), is_shared: Callable[[list[Path]], bool] = lambda files: False
) -> InputFiles:
    """What the settings name on this machine, apart from those `left_out`. An absolute path stays as it is if it does
    not exist here, or if `is_shared` says that the cluster sees its files. Raises QuorumError and OSError.
    """
    here, written = absolute(config, Path.cwd()), _name_paths(config)
    named = {name: value for name, value in _name_paths(here).items() if name not in left_out}
    paths = {
        name: path
        for name, path in _inputs(written, named)
        if not (os.path.isabs(written[name]) and is_shared(_files_in(path)))
    }
    if not paths:
        return InputFiles(config=config, paths={}, files={})
    files = {file for path in paths.values() for file in _files_in(path)}
    has_data = any(name.startswith("data.") for name in paths)
    if has_data:
        files |= {file for database in _databases(here) for file in _with_companions(database)}
    root = Path(os.path.commonpath([path.parent for path in (*files, *paths.values())]))
    for database in _list_unmoved(here, root, files, paths.values()) if has_data else ():
        if not is_shared(_with_companions(database)):
            raise ConfigError(
                f"a question names its database by the absolute path {database}, which means another place on the "
                "cluster: write it relative to the file of questions, or share it and give --base FOLDER"
            )
        files -= set(_with_companions(database)) - {file for path in paths.values() for file in _files_in(path)}
    return InputFiles(
        config=config,
        paths={name: path.relative_to(root).as_posix() for name, path in paths.items()},
        files={file.relative_to(root).as_posix(): file for file in sorted(files)},
    )


def send_inputs(config: TrainConfig, key: str) -> Paths:
    """Uploads what the settings name on this machine, below the bucket's folder `key`. Returns the settings with their
    new values. Raises QuorumError.
    """
    try:
        inputs = gather_inputs(config)
        if not inputs.paths:
            return {}
        folder = f"{key}/{INPUTS}/{_digest(inputs.files)}"
        size = sum(file.stat().st_size for file in inputs.files.values())
        say(f"sending {len(inputs.files)} files, {size / 2**20:.1f} MiB, to s3://{folder}")
        upload_folder(folder, inputs.files)
    except OSError as error:
        raise ConfigError(f"{error.filename} cannot be sent: {error.strerror}") from error
    return inputs.write_settings(f"s3://{folder}")


def _name_paths(config: JobConfig) -> dict[str, str]:
    """Each path by its setting. One in a list is called like data.train[0]."""
    named = path_settings(config)
    for name, listed in path_lists(config).items():
        named |= {f"{name}[{place}]": one for place, one in enumerate(listed)}
    return named


def _inputs(written: Mapping[str, str], here: Mapping[str, str]) -> Iterator[tuple[str, Path]]:
    for name, value in here.items():
        path = Path(os.path.abspath(value))
        if not os.path.isabs(value) or key_of(path) is not None:  # a name on the hub, or in the bucket already
            continue
        if name in ("run.index", "sft.cache"):  # the job writes these
            if value != written[name]:
                raise ConfigError(f"{name}={written[name]}: leave it out, or give a path of the cluster")
        elif name in MODELS and split_checkpoint(path)[0].is_dir():
            yield name, whole_model(policy_of(path))  # the base of adapters may be on this machine alone
        elif path.exists():
            yield name, path
        elif value != written[name]:
            raise ConfigError(f"{name}={written[name]}: there is no such file or folder")


def _files_in(path: Path) -> list[Path]:
    if not path.is_dir():
        return [path]
    found = []
    for place, folders, names in os.walk(path, followlinks=True):
        folders[:] = [one for one in folders if not one.startswith(".")]
        found += [Path(place, name) for name in names if not name.startswith(".") and Path(place, name).is_file()]
    return found


def _list_tasks(config: JobConfig) -> list[SqlTask]:
    """The questions that may name a database outside the folders of the settings."""
    if isinstance(config, TrainConfig):
        tasks = load_tasks(config.data, transcripts_suffice=True, unlabelled=config.algo.teacher is not None)
        return [*tasks.sft, *tasks.train, *tasks.heldout]
    if isinstance(config, JsonlBenchmark):
        return [question.task for question in load_jsonl(config.data, None, unanswerable=True).questions]
    if isinstance(config, DialogBenchmark) and isinstance(config.data, DialogLines):
        return [question.task for question in load_dialogs(config.data, None).questions]
    return []


def _databases(config: JobConfig) -> set[Path]:
    # The job makes the databases of WikiTableQuestions from the tables below data.root.
    sent = (task for task in _list_tasks(config) if not isinstance(task.answer, WtqAnswer))
    named = {one for task in sent for one in task.databases}
    # The script of a row travels in its file of questions.
    paths = {Path(os.path.abspath(one)) for one in named if not on_server(one) and not is_row_script(one)}
    return {path for path in paths if key_of(path) is None}  # the job makes the demo's databases itself


def _with_companions(database: Path) -> list[Path]:
    """With its edited semantic model, and the log in which SQLite or DuckDB keep the newest rows."""
    beside = (file_beside(str(database)), Path(f"{database}-wal"), Path(f"{database}.wal"))
    return [*list_database_files(database), *(file for file in beside if file is not None and file.is_file())]


def _list_unmoved(config: JobConfig, root: Path, files: set[Path], paths: Collection[Path]) -> list[Path]:
    """Loads the questions with `paths` in another place, as the job will. Returns the databases that stay behind."""
    with tempfile.TemporaryDirectory() as place:
        for file in files:
            link = Path(place, file.relative_to(root))
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(file)

        def move(value: str, _: object) -> str:
            path = Path(os.path.abspath(value))
            moved = Path(place, path.relative_to(root)) if path in paths else path
            return str(moved) if moved.exists() else value

        databases = sorted(_databases(change_paths(config, move)))
        return [database for database in databases if files.intersection(list_database_files(database))]


def _digest(files: Mapping[str, Path]) -> str:
    digest = hashlib.sha256()
    for name, file in files.items():
        with file.open("rb") as opened:
            digest.update(os.fsencode(name) + b"\0" + hashlib.file_digest(opened, "sha256").digest())
    return digest.hexdigest()[:20]
