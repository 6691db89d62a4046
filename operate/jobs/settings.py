"""Completes a job's settings for the cluster: every default is written out, and paths are valid on every machine."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from pydantic import BaseModel

from conf.errors import ConfigError
from conf.load import load, quoted
from conf.passwords import NO_PASSWORD
from conf.paths import path_settings, relative_paths, runs_bucket
from conf.schema.benchmark import (
    BenchmarkConfig,
    BirdBenchmark,
    DemoBenchmark,
    DialogBenchmark,
    JsonlBenchmark,
    ModelSource,
    SpiderBenchmark,
    WtqBenchmark,
)
from conf.schema.learner import PretrainedModel
from conf.schema.root import TrainConfig
from conf.shipped import SHIPPED
from conf.web.run_address import names_run
from operate.jobs.functions import find_functions, write_setting
from operate.jobs.service_client import find_service
from records.model_folder import read_choice

if TYPE_CHECKING:
    from operate.jobs.inputs import JobConfig, Paths


@dataclass(frozen=True, kw_only=True, slots=True)
class Kind:
    """A command that can be submitted as a job."""

    module: str
    schema: type["JobConfig"]
    primary: str


ON_CLUSTER = "++cluster.address=auto"
"""With this setting, a job joins the cluster on which it runs."""

KINDS = {
    ("train",): Kind(module="trainer", schema=TrainConfig, primary="train"),
    ("bench", "spider"): Kind(module="benchmarks.spider", schema=SpiderBenchmark, primary="benchmark_spider"),
    ("bench", "bird"): Kind(module="benchmarks.bird", schema=BirdBenchmark, primary="benchmark_bird"),
    ("bench", "wtq"): Kind(module="benchmarks.wtq", schema=WtqBenchmark, primary="benchmark_wtq"),
    ("bench", "demo"): Kind(module="benchmarks.demo", schema=DemoBenchmark, primary="benchmark_demo"),
    ("bench", "dialog"): Kind(module="benchmarks.dialog", schema=DialogBenchmark, primary="benchmark_dialog"),
    ("bench", "jsonl"): Kind(module="benchmarks.jsonl", schema=JsonlBenchmark, primary="benchmark_jsonl"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class JobSettings:
    arguments: tuple[str, ...]
    """First arguments of the module's command line."""
    name: str
    folder: str
    """The folder of the results."""
    cpus: int
    """CPUs that its actors request from Ray."""
    starter: str | None = None
    """See `find_starter`."""
    teacher_starter: str | None = None
    functions: tuple[str, ...] = ()
    """The entries of reward.functions, if their files travel with the job."""
    inputs: str | None = None
    after: tuple[str, ...] = ()
    reserves: bool = True
    """These three are for the trainer service, as in `Submission`."""


def take_address(overrides: Sequence[str]) -> tuple[str | None, list[str]]:
    """Removes cluster.address=URL from the settings and returns both. Raises ConfigError for an address that accepts no
    jobs.
    """
    address, others = None, []
    for override in overrides:
        name, _, value = override.lstrip("+").partition("=")
        if name == "cluster.address":
            address = None if value.lower() == "null" else unquoted(value)
        else:
            others.append(override)
    if address is not None and "@" in address:
        raise ConfigError(f"cluster.address: {NO_PASSWORD}")
    if address is not None and not address.startswith(("http://", "https://")):
        raise ConfigError(
            f"cluster.address={address}: jobs are submitted to the trainer service, such as http://HEAD:8266"
        )
    return address, others


def unquoted(value: str) -> str:
    """A value without the quotes that Hydra allows around it."""
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'" else value


def choose_base(base: Path | None, address: str | None) -> Path | None:
    """The folder at which relative paths start: --base, or the working directory for a head on this machine."""
    if base is not None:
        return base.resolve()
    return None if address else Path.cwd()


def prepare(kind: Kind, overrides: Sequence[str], base: Path | None, address: str | None = None) -> JobSettings:
    """Validates the settings here and completes them. Relative paths start at `base`. Without one, a training in
    a bucket gets its inputs through that bucket, and any other job through the service at `address`. Raises
    QuorumError.
    """
    arguments = [*overrides, ON_CLUSTER]
    config = load(kind.schema, kind.primary, arguments)
    specs = config.reward.function_specs if isinstance(config, TrainConfig) else []
    functions, must_send = find_functions(specs, base)
    service, inputs = find_service(address), None
    after: tuple[str, ...] = ()
    if service is not None:
        from operate.jobs.service_paths import locate_runs, place_on_head  # slow to import

        runs = locate_runs(config, service)
        if runs.settings:
            arguments, after = [*arguments, *_write_paths(runs.settings)], runs.after
            config = load(kind.schema, kind.primary, arguments)
    if service is not None and base is None and runs_bucket(config) is None:
        placed = place_on_head(config, service)
        paths, inputs = placed.settings, placed.inputs
    else:
        paths = _place_without_service(config, base)
    # The job's working directory is its package: what was relative is said again.
    arguments += _write_paths(paths)
    if functions:
        arguments.append(write_setting(functions))
    final = load(kind.schema, kind.primary, arguments)
    return JobSettings(
        arguments=tuple(arguments),
        name=_name(final),
        folder=_folder(final),
        cpus=_cpus(final),
        starter=find_starter(final),
        teacher_starter=find_teacher_starter(final),
        functions=functions if must_send else (),
        inputs=inputs,
        after=after,
        reserves=not isinstance(final, BenchmarkConfig) or final.model.path is not None,
    )


def _place_without_service(config: "JobConfig", base: Path | None) -> "Paths":
    for name, value in path_settings(config).items():
        if names_run(name, value):
            raise ConfigError(f"{name}={value}: only a job of the trainer service can read a run by its address")
    relative = relative_paths(config, base or Path.cwd())
    key = runs_bucket(config)
    if base is None and key is not None and isinstance(config, TrainConfig):
        from operate.jobs.inputs import send_inputs  # slow to import

        return send_inputs(config, key)
    if base is None and relative:
        raise ConfigError(
            f"{', '.join(relative)}: a relative path means another place on each machine: make it absolute, "
            "or give --base FOLDER, a folder that every machine of the cluster sees"
            + "; without such a folder, set run.dir=s3://BUCKET/FOLDER" * isinstance(config, TrainConfig)
            + ". This is Ray's own address: the trainer service, usually on port 8266, would take the files"
        )
    return relative


def find_starter(config: BaseModel) -> str | None:
    """The adapters that a job needs: those of model.starter, or of the shipped model that model.path names."""
    model = dict(config).get("model")
    if isinstance(model, PretrainedModel) and model.starter is not None:
        return model.starter
    if isinstance(model, PretrainedModel | ModelSource) and model.path in SHIPPED:
        return read_choice(model.path).starter
    return None


def find_teacher_starter(config: BaseModel) -> str | None:
    """The adapters of the shipped model that algo.teacher names."""
    teacher = config.algo.teacher if isinstance(config, TrainConfig) else None
    return read_choice(teacher).starter if teacher in SHIPPED else None


def _name(config: BaseModel) -> str:
    if isinstance(config, TrainConfig):
        return config.run.name
    assert isinstance(config, BenchmarkConfig)
    return Path(config.output).name


def _folder(config: BaseModel) -> str:
    if isinstance(config, TrainConfig):
        key = runs_bucket(config)
        return str(Path(config.run.dir) / config.run.name) if key is None else f"s3://{key}/{config.run.name}"
    assert isinstance(config, BenchmarkConfig)
    return config.output


def _cpus(config: BaseModel) -> int:
    if isinstance(config, TrainConfig):
        rollout, learner = config.rollout, config.learner
        teachers = 0 if config.algo.teacher_model is None else 1
        if config.cluster.accelerator == "gpu":
            return rollout.workers + learner.ranks + teachers
        return rollout.workers * rollout.engine.threads + (learner.ranks + teachers) * learner.threads
    assert isinstance(config, BenchmarkConfig)
    return config.workers * (1 if config.cluster.accelerator == "gpu" else config.engine.threads)


def _write_paths(paths: "Paths") -> list[str]:
    return [f"++{name}={_written(path)}" for name, path in paths.items()]


def _written(path: str | tuple[str, ...]) -> str:
    return quoted(path) if isinstance(path, str) else f"[{','.join(map(quoted, path))}]"
