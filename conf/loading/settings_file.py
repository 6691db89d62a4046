"""Reads config=FILE: the settings of a command line, written as YAML."""

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from hydra.core.override_parser.types import Quote, QuotedString

from conf.loading.own_values import NAME, Spelled, read_yaml
from conf.loading.quoting import quoted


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
    if isinstance(value, Spelled):
        return value.text
    if isinstance(value, list):
        return f"[{','.join(_written(one, references) for one in value)}]"
    if isinstance(value, dict):
        return "{" + ",".join(f"{name}:{_written(one, references)}" for name, one in value.items()) + "}"
    if references and isinstance(value, str) and "${" in value:
        return QuotedString(value, Quote.single).with_quotes()
    return quoted(value) if isinstance(value, str) else json.dumps(value)
