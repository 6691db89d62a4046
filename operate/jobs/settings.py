"""Completes a job's settings for the cluster: every default is written out, and paths are valid on every machine."""

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Self

from conf.functions import list_code
from conf.loading.load import load, name_experiment
from conf.loading.own_data import IMPLIED, OWN_DATA_LARGE, choose_experiment, typed_values
from conf.loading.quoting import quoted
from conf.loading.settings_file import settings
from conf.paths import absolute, relative_paths, runs_bucket
from conf.runtime.errors import ConfigError
from conf.runtime.passwords import NO_PASSWORD
from conf.schema.agent import AgentBenchmark
from conf.schema.benchmark import (
    BirdBenchmark,
    DemoBenchmark,
    DialogBenchmark,
    JsonlBenchmark,
    SpiderBenchmark,
    WtqBenchmark,
)
from conf.schema.head_to_head import HOSTED_MODEL, HeadToHeadConfig
from conf.schema.learner import PretrainedModel
from conf.schema.root import TrainConfig
from conf.shipped import SHIPPED
from operate.ask.project import needs_asker
from operate.jobs.functions import Code, find_functions, pack_functions, write_settings
from operate.jobs.named_paths import NAMED_IN_WORDS, JobConfig, Paths, list_named_paths, write_paths
from operate.jobs.service_client import ServiceClient, find_service
from records.models.model_folder import read_choice
from trainer.plan.movable import check_before_download


@dataclass(frozen=True, kw_only=True, slots=True)
class Kind:
    """A command that can be submitted as a job."""

    module: str
    schema: type[JobConfig]
    primary: str


ON_CLUSTER = "++cluster.address=auto"
"""With this setting, a job joins the cluster on which it runs."""

KINDS = {
    ("train",): Kind(module="trainer", schema=TrainConfig, primary="train"),
    ("sft",): Kind(module="trainer.sft", schema=TrainConfig, primary="train"),
    ("bench", "spider"): Kind(module="benchmarks.spider", schema=SpiderBenchmark, primary="benchmark_spider"),
    ("bench", "bird"): Kind(module="benchmarks.bird", schema=BirdBenchmark, primary="benchmark_bird"),
    ("bench", "wtq"): Kind(module="benchmarks.wtq", schema=WtqBenchmark, primary="benchmark_wtq"),
    ("bench", "demo"): Kind(module="benchmarks.demo", schema=DemoBenchmark, primary="benchmark_demo"),
    ("bench", "dialog"): Kind(module="benchmarks.dialog", schema=DialogBenchmark, primary="benchmark_dialog"),
    ("bench", "jsonl"): Kind(module="benchmarks.jsonl", schema=JsonlBenchmark, primary="benchmark_jsonl"),
    ("bench", "agent"): Kind(module="benchmarks.agent", schema=AgentBenchmark, primary="benchmark_agent"),
    ("bench", "head_to_head"): Kind(module="benchmarks.head_to_head", schema=HeadToHeadConfig, primary="head_to_head"),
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
    starters: tuple[str, ...] = ()
    """See `find_starters`."""
    functions: Code = ()
    """The user's code, if its files travel in the job's package."""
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
    arguments = (*overrides, ON_CLUSTER)
    typed = load(kind.schema, kind.primary, arguments)
    service = find_service(address)
    if isinstance(typed, TrainConfig):
        _check_resumed_name(typed, arguments, base, service)
        arguments = _keep_recipe(typed, arguments)
        if kind.module == "trainer" and typed.resume == "never":  # only the cluster knows whether a run has begun
            check_before_download(absolute(typed, base or Path.cwd()))
    if isinstance(typed, JsonlBenchmark):
        _check_single_model(absolute(typed, base or Path.cwd()))
    functions, must_send = find_functions(list_code(typed), base)
    job = _Draft(kind=kind, arguments=arguments, config=typed, functions=functions if must_send else ())
    job = job.add([*_write_loaded_values(typed, arguments), *write_settings(functions)])
    job = _place_without_service(job, base) if service is None else _place_with_service(job, base, service)
    config = job.config
    return JobSettings(
        arguments=job.arguments,
        name=config.run.name if isinstance(config, TrainConfig) else Path(config.output).name,
        folder=_folder(config),
        cpus=_cpus(config),
        starters=find_starters(config),
        functions=job.functions,
        inputs=job.inputs,
        after=job.after,
        reserves=_starts_engines(typed),
    )


@dataclass(frozen=True, kw_only=True, slots=True)
class _Draft:
    """A job whose paths are getting their places. The fields are those of `JobSettings`."""

    kind: Kind
    arguments: tuple[str, ...]
    config: JobConfig
    """What the arguments give."""
    functions: Code
    inputs: str | None = None
    after: tuple[str, ...] = ()

    def add(self, added: Sequence[str]) -> Self:
        if not added:
            return self
        arguments = (*self.arguments, *added)
        return replace(self, arguments=arguments, config=load(self.kind.schema, self.kind.primary, arguments))

    def move(self, paths: Paths) -> Self:
        """The job's working directory is its package, so what was relative is said again."""
        return self.add([f"++{name}={_written(path)}" for name, path in paths.items()])


def _check_single_model(config: JsonlBenchmark) -> None:
    """Raises ConfigError where a job, which samples one model, would give another score than the same command here."""
    if config.model.path is not None and needs_asker(config.model.path):
        raise ConfigError(
            f"model.path={config.model.path} answers as in `quorum ask`, which no job does: leave out `submit`, or "
            "name a run to score its model alone"
        )


def _check_resumed_name(
    config: TrainConfig, arguments: Sequence[str], base: Path | None, service: ServiceClient | None
) -> None:
    """Raises ConfigError if resume=auto would begin a new run, although the same settings may have begun one under the
    name of another experiment.
    """
    if config.resume != "auto" or "run.name" in typed_values(arguments) or choose_experiment(arguments) is None:
        return
    runs = (base or Path.cwd()) / config.run.dir
    begun = [name for name in IMPLIED if (service.jobs(name) if service else (runs / name).is_dir())]
    if begun and config.run.name not in begun:
        raise ConfigError(
            f"resume=auto finds no run {config.run.name}, but a run {begun[0]}: write run.name={begun[0]} to continue "
            f"that, or run.name={config.run.name} to begin a new one"
        )


def _keep_recipe(config: TrainConfig, arguments: tuple[str, ...]) -> tuple[str, ...]:
    """A model's size may choose the experiment, which names the run. The model may be visible only here, or only on
    the cluster, and the job's name must be the same in both places.
    """
    written = typed_values(arguments)
    if "experiment" in written or config.model.type == "tiny":
        return arguments
    if choose_experiment(arguments) == OWN_DATA_LARGE:
        return tuple(name_experiment(TrainConfig, arguments))
    return arguments if "run.name" in written else (*arguments, f"run.name={config.run.name}")


def _write_loaded_values(config: JobConfig, arguments: Sequence[str]) -> list[str]:
    """What was read from files while the settings were loaded. The job loads them before it has any input."""
    prompt = config.prompt
    values: dict[str, object] = {}
    if prompt.file is not None:
        values |= {"prompt.file": None, "prompt.system": prompt.system, "prompt.user": prompt.user}
    if prompt.selector is not None and not any(prompt.selector in argument for argument in arguments):
        values["prompt.selector"] = prompt.selector
    if isinstance(config, TrainConfig) and config.reward.memory.store is not None:
        embedder = config.reward.memory.embedder.model_dump(exclude_unset=True)
        values |= {f"reward.memory.embedder.{name}": value for name, value in embedder.items()}
    return [f"++{setting}" for setting in settings(values)]


def _place_with_service(job: _Draft, base: Path | None, service: ServiceClient) -> _Draft:
    from operate.jobs.service_paths import locate_runs, place_on_head  # slow to import

    runs = locate_runs(job.config, service)
    job = replace(job.move(runs.settings), after=runs.after)
    if base is not None or runs_bucket(job.config) is not None:
        return _place_without_service(job, base)
    # Among the inputs, a changed function does not make a new package, which may hold a model's adapters.
    placed = place_on_head(job.config, service, on_head=runs.folders, functions=pack_functions(job.functions)[0])
    job = job.add(pack_functions(job.functions, placed.folder)[1])
    return replace(job.move(placed.settings), inputs=placed.inputs, functions=())


def _place_without_service(job: _Draft, base: Path | None) -> _Draft:
    config, start = job.config, base or Path.cwd()
    paths = list_named_paths(config)
    for named in paths:
        named.check_address()
    key = runs_bucket(config)
    if base is None and key is not None and isinstance(config, TrainConfig):
        from operate.jobs.inputs import send_inputs  # slow to import

        return job.move(send_inputs(config, key))
    in_words = [named for named in paths if named.setting in NAMED_IN_WORDS and not os.path.isabs(named.written)]
    located = {named: str(path) for named in in_words if (path := named.locate(start)) is not None}
    relative = relative_paths(config, start) | write_paths(config, located)
    if base is None and relative:
        raise ConfigError(
            f"{', '.join(relative)}: a relative path means another place on each machine: make it absolute, "
            "or give --base FOLDER, a folder that every machine of the cluster sees"
            + "; without such a folder, set run.dir=s3://BUCKET/FOLDER" * isinstance(config, TrainConfig)
            + ". This is Ray's own address: the trainer service, usually on port 8266, would take the files"
        )
    return job.move(relative)


def find_starters(config: JobConfig) -> tuple[str, ...]:
    """The adapters that a job needs: those of model.starter, and of each shipped model that it names."""
    model = dict(config).get("model")
    own = model.starter if isinstance(model, PretrainedModel) else None
    policies = [named for named in list_named_paths(config) if named.role == "policy" and named.written in SHIPPED]
    shipped = [read_choice(named.written).starter for named in policies if not (own and named.setting == "model.path")]
    return tuple(dict.fromkeys(filter(None, (own, *shipped))))


def _starts_engines(config: JobConfig) -> bool:
    if isinstance(config, TrainConfig):
        return True
    if isinstance(config, HeadToHeadConfig):
        local = [model for model in config.models if not HOSTED_MODEL.fullmatch(model)]
        return any(model.endswith(".gguf") or not os.path.isfile(model) for model in local)
    return config.model.path is not None


def _folder(config: JobConfig) -> str:
    if isinstance(config, TrainConfig):
        key = runs_bucket(config)
        return str(Path(config.run.dir) / config.run.name) if key is None else f"s3://{key}/{config.run.name}"
    return config.output


def _cpus(config: JobConfig) -> int:
    if isinstance(config, TrainConfig):
        rollout, learner = config.rollout, config.learner
        teachers = 0 if config.algo.teacher_model is None else 1
        if config.cluster.accelerator == "gpu":
            return max(config.cluster.gpus or 0, rollout.workers + learner.ranks + teachers)
        return rollout.workers * rollout.engine.threads + (learner.ranks + teachers) * learner.threads
    return config.workers * (1 if config.cluster.accelerator == "gpu" else config.engine.threads)


def _written(path: str | tuple[str, ...]) -> str:
    return quoted(path) if isinstance(path, str) else f"[{','.join(map(quoted, path))}]"
