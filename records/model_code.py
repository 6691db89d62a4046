"""The user's tools and environment that a model was trained with.

A model records their names (selection/carried.py), and a run their paths. Either may be a stranger's, so nothing is
ever imported by that record: whoever uses the model names the code again.
"""

import shlex
from pathlib import Path

from conf.functions import FunctionSpec, parse_function
from conf.loading.quoting import quoted
from conf.runtime.errors import ConfigError
from conf.schema.environment import EnvironmentConfig, PlainAnswer
from conf.schema.model_name import parse_model
from records.carried import find_run
from records.run.run_settings import read_settings
from records.run.sources import name_source, read_sources, select_latest

TOOLS, FACTORY = "environment.tools", "environment.factory"


def list_own_code(environment: EnvironmentConfig) -> list[tuple[str, FunctionSpec]]:
    """The user's tools and environment, each with its setting."""
    if isinstance(environment, PlainAnswer):
        return []
    tools = [(TOOLS, parse_function(entry)) for entry in environment.tools]
    return tools if environment.factory is None else [*tools, (FACTORY, parse_function(environment.factory))]


def check_named(trained: EnvironmentConfig, named: EnvironmentConfig, model: str) -> None:
    """Raises ConfigError, with the settings to add, if a command lacks the tools or the environment of `model`."""
    written = {setting for setting, _ in list_own_code(named)}
    missing = [(setting, spec) for setting, spec in list_own_code(trained) if setting not in written]
    entries: dict[str, list[str]] = {}
    for setting, spec in missing:
        entries.setdefault(setting, []).append(str(suggest_source(setting, spec, model)))
    if entries:
        words = shlex.join(_write_setting(setting, values) for setting, values in entries.items())
        raise ConfigError(describe_missing(model, [spec.name for _, spec in missing], words))


def describe_missing(model: str, names: list[str], words: str) -> str:
    """The refusal of a model whose code the user has not named. `words` name it."""
    return (
        f"{model} was trained with its user's own code ({', '.join(names)}), which Quorum imports only if you name it. "
        f"If you trust that code, add {words}"
    )


def suggest_source(setting: str, recorded: FunctionSpec, model: str) -> FunctionSpec:
    """Where the code probably is: where the model's run took it from, in that run's copy, or in the working
    directory. Raises RecordsDamaged.
    """
    run = find_run(parse_model(model).place)
    if run is None:
        return recorded
    places = [spec for _, spec in list_own_code(read_settings(run).environment) if spec.name == recorded.name]
    if kept := select_latest(read_sources(run)).get(name_source(setting, recorded)):
        places.append(FunctionSpec(source=str(Path(run, str(kept.copy))), name=recorded.name))
    return next((spec for spec in places if spec.find_file()), recorded)


def _write_setting(setting: str, entries: list[str]) -> str:
    return f"{setting}={entries[0]}" if len(entries) == 1 else f"{setting}=[{','.join(map(quoted, entries))}]"
