"""Tells the task sources that hold no secret, the public benchmarks and the demo, from a user's own data."""

from collections.abc import Mapping
from typing import Any

GENERATED = frozenset(("demo", "demo_dialogs"))
PUBLIC = GENERATED | {"spider", "bird", "wtq", "sparc", "cosql"}


def is_public(data: Mapping[str, Any]) -> bool:
    """Whether all questions and databases of the settings `data` are public.

    >>> is_public({"type": "mix", "spider": {"root": "spider"}, "jsonl": None}), is_public({"type": "jsonl"})
    (True, False)
    """
    if data.get("type") != "mix":
        return data.get("type") in PUBLIC
    return all(name in PUBLIC for name, source in data.items() if isinstance(source, Mapping))
