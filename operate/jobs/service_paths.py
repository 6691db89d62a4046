"""Gives each path in a job's settings its place on the head, for a job that goes to the trainer service.

What the job writes goes into the service's folder. What it reads is sent, unless the head sees the same files.
"""

import os
from dataclasses import dataclass
from pathlib import Path

from conf.errors import ConfigError
from conf.paths import MODELS, absolute, path_settings, split_checkpoint
from conf.web.run_address import names_run, parse_run_address
from operate.jobs.inputs import JobConfig, Paths, gather_inputs
from operate.jobs.sent_files import hash_file
from operate.jobs.service_client import ServiceClient
from operate.jobs.uploader import Uploader
from records.project_paths import find_project

_WRITTEN = ("run.dir", "run.index", "sft.cache", "output")
_STORE = "reward.memory.store"
"""A job reads it if it exists, and makes it otherwise."""
_CACHES = "runs/.cache/"


@dataclass(frozen=True, kw_only=True, slots=True)
class HeadPaths:
    settings: Paths
    inputs: str | None = None
    after: tuple[str, ...] = ()
    """Both as in `Submission`."""


def locate_runs(config: JobConfig, service: ServiceClient) -> HeadPaths:
    """Puts a run's folder in the place of its address. Raises QuorumError."""
    settings: Paths = {}
    after = []
    for name, value in path_settings(config).items():
        if not names_run(name, value):
            continue
        if name not in MODELS:
            raise ConfigError(f"{name}={value}: only model.path takes the address of a run, and algo.teacher does")
        address, checkpoint = split_checkpoint(Path(value))
        run = parse_run_address(address)
        assert run is not None
        folder = service.locate_run(run)
        if not os.path.isabs(folder):
            raise ConfigError(f"{run} is kept in the bucket {folder}: fetch its model with `quorum export` first")
        settings[name] = folder if checkpoint is None else f"{folder}@{checkpoint}"
        if checkpoint is None or not checkpoint.isdecimal():  # its best or last model is not known before its end
            after.append(run.run)
    return HeadPaths(settings=settings, after=tuple(after))


def place_on_head(config: JobConfig, service: ServiceClient) -> HeadPaths:
    """Sends the inputs that the head lacks. Raises QuorumError."""
    folder, here = Path(service.about.folder), path_settings(absolute(config, Path.cwd()))
    outputs: Paths = {
        name: _place_output(value, folder / "benchmarks" if name == "output" else folder)
        for name, value in path_settings(config).items()
        if name in _WRITTEN or value.startswith(_CACHES) or (name == _STORE and not os.path.exists(here[name]))
    }
    uploader = Uploader(service)
    try:
        inputs = gather_inputs(config, left_out=outputs.keys(), is_shared=uploader.is_shared)
        uploader.check_sizes(inputs.files.values())
        sent = {place: hash_file(file) for place, file in inputs.files.items()}
        digest = uploader.send_inputs(sent) if inputs.paths else None
    except OSError as error:
        raise ConfigError(f"{error.filename} cannot be sent: {error.strerror}") from error
    return HeadPaths(settings=outputs | inputs.write_settings(f"{folder}/inputs/{digest}"), inputs=digest)


def _place_output(value: str, folder: Path) -> str:
    """An absolute path is the head's, unless it lies in a project on this machine, whose quorum.yaml names it so."""
    path = Path(value)
    if path.is_absolute():
        project = find_project(path)
        if project is None or not path.is_relative_to(project[0]):
            return value
        path = path.relative_to(project[0])
    if ".." in path.parts or value.startswith("~"):
        raise ConfigError(f"{value} would lie outside the service's folder: give an absolute path on the head")
    return str(folder / path)
