"""Reads config=FILE: the settings of a command line, written as YAML."""

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import isfinite
from pathlib import Path
from typing import Any

import yaml
from hydra.core.override_parser.types import Quote, QuotedString
from omegaconf import OmegaConf
from omegaconf.errors import OmegaConfBaseException

from conf.errors import ConfigError
from conf.load import quoted

NAME = "config="


@dataclass(frozen=True, slots=True)
class _Typed:
    """A number or a truth value as the file writes it, such as 2024.10 or no. A text setting takes this text."""

    text: str


def expanded(arguments: Sequence[str], *, lists: Collection[str]) -> list[str]:
    """The arguments with the settings of each config=FILE before them, so that the command line wins.

    `lists` are settings that hold the settings of another command. A file may write them as sections, and the command
    line adds to them. Raises ConfigError.
    """
    found: list[str] = []
    for file in (one.removeprefix(NAME) for one in arguments if one.startswith(NAME)):
        values = read_yaml(Path(file).expanduser(), resolve=True)
        values |= {name: [*settings(values[name])] for name in lists if isinstance(values.get(name), dict)}
        found += settings(values)
    found += (one for one in arguments if not one.startswith(NAME))
    so_far: dict[str, str] = {}
    for place, (name, _, value) in enumerate([one.partition("=") for one in found]):
        if name in lists and value.startswith("[") and value.endswith("]"):
            so_far[name] = ",".join(filter(None, (so_far.get(name), value[1:-1].strip())))
            found[place] = f"{name}=[{so_far[name]}]"
    return found


def settings(values: Mapping[str, Any], prefix: str = "", *, references: bool = False) -> Iterator[str]:
    """Nested values as a command line has them. With `references`, ${...} in a text refers to another setting.

    >>> list(settings({"sft": {"steps": 3, "epochs": None}, "models": ["a", "b,c"]}))
    ['sft.steps=3', 'sft.epochs=null', "models=[a,'b,c']"]
    """
    for name, value in values.items():
        if isinstance(value, dict) and value:
            yield from settings(value, f"{prefix}{name}.", references=references)
        else:
            yield f"{prefix}{name}={_written(value, references)}"


def _written(value: Any, references: bool) -> str:
    if isinstance(value, _Typed):
        return value.text
    if isinstance(value, list):
        return f"[{','.join(_written(one, references) for one in value)}]"
    if isinstance(value, dict):
        return "{" + ",".join(f"{name}:{_written(one, references)}" for name, one in value.items()) + "}"
    if references and isinstance(value, str) and "${" in value:
        return QuotedString(value, Quote.single).with_quotes()
    return quoted(value) if isinstance(value, str) else json.dumps(value)


def read_yaml(file: Path, *, resolve: bool) -> dict[str, Any]:
    """The content of a file of settings. `resolve` replaces ${...} by values of the same file. Raises ConfigError."""
    try:
        # OmegaConf reads 2e-4 as a number and a date as text, as the command line does.
        values = OmegaConf.to_container(OmegaConf.load(file), resolve=resolve)
        values = _keep_spelling(values, yaml.compose(file.read_text(encoding="utf-8"), yaml.SafeLoader))
    except OSError as error:
        raise ConfigError(f"{NAME}{file} cannot be read: {error.strerror or error}") from error
    except (yaml.YAMLError, OmegaConfBaseException, UnicodeDecodeError) as error:
        raise ConfigError(f"{NAME}{file} is no YAML that can be read: {' '.join(str(error).split())}") from error
    if not isinstance(values, dict) or not values:
        raise ConfigError(f"{NAME}{file}: lines of the form `name: value` expected")
    return {str(name): value for name, value in values.items()}


def _keep_spelling(value: Any, node: yaml.Node | None) -> Any:
    """`value` with what YAML has converted as it stands in `node`. Only the schema knows which settings are texts."""
    if isinstance(value, dict) and isinstance(node, yaml.MappingNode):
        nodes = {key.value: inner for key, inner in node.value}
        return {name: _keep_spelling(one, nodes.get(name)) for name, one in value.items()}
    if isinstance(value, list) and isinstance(node, yaml.SequenceNode):
        return [_keep_spelling(one, inner) for one, inner in zip(value, node.value, strict=True)]
    converted = isinstance(value, int) or (isinstance(value, float) and isfinite(value))
    if converted and isinstance(node, yaml.ScalarNode) and "${" not in node.value and node.value != json.dumps(value):
        return _Typed(node.value)
    return value
