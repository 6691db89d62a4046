"""Sends the files that a training reads to its bucket, for a cluster that shares no disk with this machine.

The files keep their places relative to each other, so a line of questions finds its database. They are named after
their content: the same inputs are uploaded once.
"""

import hashlib
import os
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path

from conf.buckets import key_of
from conf.errors import ConfigError
from conf.paths import absolute, change_paths, path_lists, path_settings, split_checkpoint
from conf.schema.root import TrainConfig
from conf.terminal import say
from records.bucket.folders import INPUTS, upload_folder
from records.model_folder import policy_of, whole_model
from rewards.answers.wtq import WtqAnswer
from rewards.sql.files import on_server
from rewards.sql.glossary import file_beside
from rewards.sql.scripts.rows import is_row_script
from rewards.sql.table_sets import list_database_files
from rollout.tasks import load_tasks


def send_inputs(config: TrainConfig, key: str) -> dict[str, str | tuple[str, ...]]:
    """Uploads what the settings name on this machine, below the bucket's folder `key`. Returns the settings with their
    new values. An absolute path that does not exist here is taken to be the cluster's. Raises QuorumError.
    """
    here = absolute(config, Path.cwd())
    paths = dict(_inputs(_name_paths(config), _name_paths(here)))
    if not paths:
        return {}
    files = {file for path in paths.values() for file in _files_in(path)}
    has_data = any(name.startswith("data.") for name in paths)
    if has_data:
        files |= {file for database in _databases(here) for file in _with_companions(database)}
    root = Path(os.path.commonpath([path.parent for path in (*files, *paths.values())]))
    named = {file.relative_to(root).as_posix(): file for file in sorted(files)}
    if has_data:
        _check_moved(here, root, named)
    try:
        folder = f"{key}/{INPUTS}/{_digest(named)}"
        say(
            f"sending {len(named)} files, {sum(file.stat().st_size for file in files) / 2**20:.1f} MiB, to s3://{folder}"
        )
        upload_folder(folder, named)
    except OSError as error:
        raise ConfigError(f"{error.filename} cannot be sent: {error.strerror}") from error
    sent = {name: f"s3://{folder}/{path.relative_to(root).as_posix()}" for name, path in paths.items()}
    lists = {}
    for name, listed in path_lists(config).items():
        moved = tuple(sent.pop(f"{name}[{place}]", one) for place, one in enumerate(listed))
        if moved != listed:
            lists[name] = moved
    return {**sent, **lists}


def _name_paths(config: TrainConfig) -> dict[str, str]:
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
        elif name == "model.path" and split_checkpoint(path)[0].is_dir():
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


def _databases(config: TrainConfig) -> set[Path]:
    tasks = load_tasks(config.data, transcripts_suffice=True)
    # The job makes the databases of WikiTableQuestions from the tables below data.root.
    sent = (task for task in (*tasks.sft, *tasks.train, *tasks.heldout) if not isinstance(task.answer, WtqAnswer))
    named = {one for task in sent for one in task.databases}
    # The script of a row travels in its file of questions.
    paths = {Path(os.path.abspath(one)) for one in named if not on_server(one) and not is_row_script(one)}
    return {path for path in paths if key_of(path) is None}  # the job makes the demo's databases itself


def _with_companions(database: Path) -> list[Path]:
    """With its edited semantic model, and the log in which SQLite or DuckDB keep the newest rows."""
    beside = (file_beside(str(database)), Path(f"{database}-wal"), Path(f"{database}.wal"))
    return [*list_database_files(database), *(file for file in beside if file is not None and file.is_file())]


def _check_moved(config: TrainConfig, root: Path, files: Mapping[str, Path]) -> None:
    """Loads the questions from another place, as the job will. Raises ConfigError if a database stays behind."""
    with tempfile.TemporaryDirectory() as place:
        for name, file in files.items():
            Path(place, name).parent.mkdir(parents=True, exist_ok=True)
            Path(place, name).symlink_to(file)

        def move(value: str, _: object) -> str:
            path = Path(os.path.abspath(value))
            moved = Path(place, path.relative_to(root)) if path.is_relative_to(root) else path
            return str(moved) if moved.exists() else value

        for database in sorted(_databases(change_paths(config, move))):
            if any(file in files.values() for file in list_database_files(database)):
                raise ConfigError(
                    f"a question names its database by the absolute path {database}, which means another place on the "
                    "cluster: write it relative to the file of questions, or share it and give --base FOLDER"
                )


def _digest(files: Mapping[str, Path]) -> str:
    digest = hashlib.sha256()
    for name, file in files.items():
        with file.open("rb") as opened:
            digest.update(os.fsencode(name) + b"\0" + hashlib.file_digest(opened, "sha256").digest())
    return digest.hexdigest()[:20]
