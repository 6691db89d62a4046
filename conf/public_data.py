"""Tells what holds no secret, such as the public benchmarks and the demo, from a user's own data and texts."""

from collections.abc import Mapping
from typing import Any

from conf.paths import kinds
from conf.schema.base import Kind
from conf.schema.rollout import PromptConfig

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


def omit_prompt_texts(settings: Mapping[str, Any]) -> dict[str, Any]:
    """The settings without the free texts of `prompt`, which a user wrote or a training learned from the database.

    >>> omit_prompt_texts({"prompt": {"template": "finer", "system": "The offices are in Leeds."}})
    {'prompt': {'template': 'finer'}}
    """
    free = {name for name, field in PromptConfig.model_fields.items() if Kind.WORD in kinds(field)}
    prompt = {name: value for name, value in settings.get("prompt", {}).items() if name not in free}
    return {**settings, "prompt": prompt}
