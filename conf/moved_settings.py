"""Gives the earlier settings of conf/moved.py their present form while a command line is loaded, with a warning each.

Overrides are renamed before Hydra reads them, so that their order and the checks of conf/load.py hold. What is written
inside a value or a YAML file is renamed after the composition.
"""

import re
from collections.abc import Sequence
from functools import cache
from typing import Any

from pydantic import BaseModel

from conf.explain import dotted_keys
from conf.moved import CHOICES, DROPPED, FOLDERS, OPTIONS, SETTINGS, is_folder, leaf_of, rename, section_of
from conf.notice import warn_once

_OVERRIDE = re.compile(r"(?P<sign>[+~]*)(?P<name>[\w.]+)(?P<rest>=.*|)", re.DOTALL)
_REFERENCE = re.compile(r"(?<!\\)\$\{([\w.]+)\}")

EARLIER_OPTIONS = {old: f"{new.partition('=')[0]}=earlier/{old.partition('=')[2]}" for old, new in OPTIONS.items()}
"""Each earlier option, with the override that chooses its file."""


def present_overrides(schema: type[BaseModel], overrides: Sequence[str]) -> list[str]:
    """The overrides with present names. What cannot be read is left for conf/load.py to refuse."""
    return [_present_override(schema, override) for override in overrides]


def present_values(schema: type[BaseModel], primary: str, values: dict[str, Any]) -> None:
    """Gives composed settings their present form, in place."""
    folders = {old: new for old, new in FOLDERS.items() if is_folder(section_of(values, old).get(leaf_of(old)))}
    names = {old: new for old, new in (SETTINGS | folders).items() if new in _keys(schema)}
    for old in rename(values, names):
        warn_once(f"{old} is now {names[old]}")
    for (command, name), reason in DROPPED.items():
        if command == primary and leaf_of(name) in section_of(values, name):
            del section_of(values, name)[leaf_of(name)]
            warn_once(f"{name} has no effect: {reason}; leave it out")
    for (command, name, old), (new, settings) in CHOICES.items():
        items, others = values.get(name), values.get("settings", [])
        if command == primary and isinstance(items, list) and old in items and isinstance(others, list):
            values[name] = [new if item == old else item for item in items]
            values["settings"] = [*settings, *others]
            warn_once(f"{name}=[{old}] is now {name}=[{new}] settings=[{','.join(settings)}]")


@cache
def _keys(schema: type[BaseModel]) -> frozenset[str]:
    return frozenset(dotted_keys(schema))


def _present_override(schema: type[BaseModel], override: str) -> str:
    found = _OVERRIDE.fullmatch(override)
    if found is None:
        return override
    sign, name, rest = found.group("sign", "name", "rest")
    option = name + rest
    if option in OPTIONS and OPTIONS[option].partition("=")[0] in _keys(schema):
        warn_once(f"{option} is now {OPTIONS[option]}; it keeps its own values (docs/upgrading.md)")
        return sign + EARLIER_OPTIONS[option]
    if FOLDERS.get(name) in _keys(schema) and is_folder(rest[1:]) and not re.match(r"=null$|=\$\{|$", rest):
        warn_once(f"{name}=FOLDER is now {FOLDERS[name]}=FOLDER")
        return sign + FOLDERS[name] + rest
    rest = _REFERENCE.sub(lambda reference: f"${{{_present_name(schema, reference[1])}}}", rest)
    return sign + _present_name(schema, name) + rest


def _present_name(schema: type[BaseModel], name: str) -> str:
    for old, new in SETTINGS.items():
        if (name == old or name.startswith(f"{old}.")) and new in _keys(schema):
            present = new + name.removeprefix(old)
            warn_once(f"{name} is now {present}")
            return present
    return name
