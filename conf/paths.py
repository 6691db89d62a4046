"""Makes the relative paths of a configuration absolute. Actors on other machines, or in another working directory, then
read the file that the user meant.

The types in the schema say which settings are paths. A model's name on the hub stays a name. `..` and links stay as
typed. `~` becomes the user's home, because a shell does not expand it in data.root=~/spider. Nothing checks whether a
path exists, except for a model.
"""

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypeVar, get_args

from pydantic import BaseModel
from pydantic.fields import FieldInfo

from conf.errors import ConfigError
from conf.schema.base import Kind

Config = TypeVar("Config", bound=BaseModel)
_FILE_URL = re.compile(r"(sqlite3?|duckdb)(\+\w+)?:///(?P<path>[^?]+)(\?.*)?", re.IGNORECASE)


def plain_path(text: str) -> str:
    """A path without `~`, and without the form of SQLAlchemy's URLs, in which a fourth slash begins an absolute path.

    >>> plain_path("sqlite:///shop.db"), plain_path("sqlite:////data/shop.db?mode=ro")
    ('shop.db', '/data/shop.db')
    """
    url = _FILE_URL.fullmatch(text)
    path = url["path"] if url else text
    return path if "\0" in path else os.path.expanduser(path)


def kinds(field: FieldInfo) -> set[Kind]:
    """The kinds of text that a setting accepts; empty when it accepts none."""
    return {mark for mark in (*field.metadata, *inner_types(field.annotation)) if isinstance(mark, Kind)}


def absolute(config: Config, base: Path) -> Config:
    """The configuration with its relative paths resolved against `base`."""
    changes: dict[str, Any] = {}
    for name, field in type(config).model_fields.items():
        before = getattr(config, name)
        after = _absolute(before, kinds(field), base)
        if after is not before:
            changes[name] = after
    return config.model_copy(update=changes) if changes else config


def relative_paths(config: BaseModel, base: Path, prefix: str = "") -> dict[str, str | tuple[str, ...]]:
    """The settings that `absolute` would change, by dotted name, with their new values."""
    found: dict[str, str | tuple[str, ...]] = {}
    for name, field in type(config).model_fields.items():
        before = getattr(config, name)
        if isinstance(before, BaseModel):
            found |= relative_paths(before, base, f"{prefix}{name}.")
        elif (after := _absolute(before, kinds(field), base)) is not before:
            found[f"{prefix}{name}"] = after
    return found


def _absolute(value: Any, marks: set[Kind], base: Path) -> Any:
    if isinstance(value, BaseModel):
        return absolute(value, base)
    if isinstance(value, tuple) and marks & {Kind.PATH, Kind.MODEL}:
        items = tuple(_absolute(item, marks, base) for item in value)
        return value if items == value else items
    if not isinstance(value, str) or not marks & {Kind.PATH, Kind.MODEL} or Path(value).is_absolute():
        return value
    place = base / _at_home(value)
    return str(place) if Kind.PATH in marks or place.exists() else value


def _at_home(path: str) -> str:
    found = plain_path(path)
    if found.startswith("~"):
        raise ConfigError(f"{path}: there is no such user: write ./{path} for a folder of that name")
    return found


def inner_types(annotation: Any) -> Iterator[Any]:
    """All types inside an annotation, with their metadata."""
    for argument in get_args(annotation):
        yield argument
        yield from inner_types(argument)
