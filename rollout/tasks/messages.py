"""Reads rows of chat messages in the form of the OpenAI protocol (docs/data.md, message rows).

The prompt of a row ends with the last message of the user that comes before any tool call. A row that ends with a turn
of the assistant, or has a `target`, is also a transcript for supervised fine-tuning.
"""

import json
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any

from rewards.carriers import Said, Transcript
from rewards.sql.completion import END_THINK, THINK
from rewards.tables.records import Record, load_json
from rollout.tasks.carriers import DataError

MESSAGE_FIELDS = frozenset(
    {"messages", "tools", "target"} | {"dialog", "turn", "arm", "history", "leakage", "sources", "digest"}
)
"""The further keys of a file with `messages`. The second group is for readers of what `quorum data rows` writes."""
_FOLLOWS = {
    "": ("system", "user"),
    "system": ("user",),
    "user": ("user", "assistant"),
    "assistant": ("user", "tool"),
    "tool": ("tool", "user", "assistant"),
}
"""The roles that may follow each role."""


@dataclass(frozen=True, kw_only=True, slots=True)
class MessageRow:
    prompt: tuple[tuple[str, str], ...]
    """Role and content of each message. The last is the user's."""
    transcript: Transcript | None


def read_message_row(record: Record) -> MessageRow | None:
    """None for a row without `messages`. Raises DataError."""
    if "messages" not in record.fields:
        return None
    listed = _objects(record.fields["messages"], f"{record.where}: 'messages'")
    said = [_read_message(one, f"{record.where} message {place}") for place, one in enumerate(listed, start=1)]
    if "target" in record.fields:  # earlier answers are history, which may be wrong on purpose
        target = _read_message({"role": "assistant", "content": record.text("target")}, f"{record.where} target")
        said = [*(replace(one, learned=False) for one in said), target]
    for place, (before, role) in enumerate(pairwise(["", *(one.role for one in said)]), start=1):
        if role not in _FOLLOWS[before]:
            raise DataError(
                f"{record.where} message {place}: the role must be {' or '.join(_FOLLOWS[before])} here, not {role}"
            )
    first_call = next((place for place, one in enumerate(said) if one.calls or one.role == "tool"), len(said))
    asked = [place for place, one in enumerate(said[:first_call]) if one.role == "user"]
    if not asked:
        raise DataError(f"{record.where}: 'messages' needs a message of the user")
    while said[-1].role == "tool":  # nothing is learned from what no turn follows
        said.pop()
    worked = said[-1].role == "assistant" and any(one.learned for one in said)
    return MessageRow(
        prompt=tuple((one.role, one.content) for one in said[: asked[-1] + 1]),
        transcript=Transcript(said=tuple(said), tools=_tools(record)) if worked else None,
    )


def _read_message(message: dict[str, Any], where: str) -> Said:
    role = "system" if message.get("role") == "developer" else message.get("role")
    if role not in ("system", "user", "assistant", "tool"):
        raise DataError(f"{where}: 'role' must be system, user, assistant or tool")
    content = _text(message.get("content"), f"{where}: 'content'")
    if role != "assistant":
        if role != "tool" and not content.strip():
            raise DataError(f"{where}: 'content' is empty")
        return Said(role=role, content=content)
    reasoning = _text(message.get("reasoning_content") or message.get("reasoning"), f"{where}: its reasoning")
    thoughts, ended, rest = content.lstrip().partition(END_THINK)
    if ended and thoughts.startswith(THINK):
        reasoning, content = reasoning + thoughts.removeprefix(THINK), rest
    calls = tuple(_call(one, where) for one in _objects(message.get("tool_calls") or [], f"{where}: 'tool_calls'"))
    if not calls and not content.strip():
        raise DataError(f"{where}: a turn of the assistant needs 'content' or 'tool_calls'")
    if message.get("weight") not in (None, 0, 1):
        raise DataError(f"{where}: 'weight' must be 0 or 1")
    return Said(role=role, content=content, reasoning=reasoning, calls=calls, learned=message.get("weight") != 0)


def _call(call: dict[str, Any], where: str) -> str:
    function = call.get("function") or call
    if not isinstance(function, dict) or not isinstance(function.get("name"), str):
        raise DataError(f"{where}: a tool call needs 'function' with a 'name'")
    arguments = _parsed(function.get("arguments") or {}, f"{where}: 'arguments'")
    if not isinstance(arguments, dict):
        raise DataError(f"{where}: 'arguments' must be a JSON object")
    return _json({"name": function["name"], "arguments": _without_nulls(arguments)}, where)


def _tools(record: Record) -> str:
    where = f"{record.where}: 'tools'"
    tools = [_without_nulls(one) for one in _objects(record.fields.get("tools") or [], where)]
    tools = [one if "function" in one else {"type": "function", "function": one} for one in tools]
    if not all(isinstance(one["function"], dict) and one["function"].get("name") for one in tools):
        raise DataError(f"{where}: each tool needs 'function' with a 'name'")
    return _json(tools, where) if tools else ""


def _without_nulls(values: dict[str, Any]) -> dict[str, Any]:
    """Parquet gives every object the keys of all, with null for what is absent. A default of null is meant where the
    type allows it, and stays: the trained model will be shown the tool with it.
    """
    meant = ("default",) if _may_be_null(values) else ()
    kept = {k: v for k, v in values.items() if v is not None or k in meant}
    return {k: _without_nulls(v) if isinstance(v, dict) else v for k, v in kept.items()}


def _may_be_null(schema: object) -> bool:
    """Whether a JSON schema names null as a type."""
    if not isinstance(schema, dict):
        return False
    kind, choices = schema.get("type"), schema.get("anyOf") or schema.get("oneOf")
    named = "null" in (kind if isinstance(kind, list) else [kind])
    return named or (isinstance(choices, list) and any(map(_may_be_null, choices)))


def _text(value: object, where: str) -> str:
    if isinstance(value, list) and all(isinstance(one, dict) and isinstance(one.get("text"), str) for one in value):
        value = "".join(one["text"] for one in value)
    if value is not None and not isinstance(value, str):
        raise DataError(f"{where} must be a text")
    _json(value, where)
    return value or ""


def _json(value: object, where: str) -> str:
    try:
        return json.dumps(value, ensure_ascii=False, allow_nan=False).encode().decode()
    except (TypeError, ValueError) as error:  # also half of a surrogate pair
        raise DataError(f"{where} holds a value that cannot be written as JSON in UTF-8") from error


def _parsed(value: object, where: str) -> object:
    """Tables and the protocol itself hold JSON as a text."""
    try:
        return load_json(value.encode()) if isinstance(value, str) else value
    except (ValueError, RecursionError) as error:
        raise DataError(f"{where} is a text and no JSON") from error


def _objects(value: object, where: str) -> list[dict[str, Any]]:
    listed = _parsed(value, where)
    if not isinstance(listed, list) or not all(isinstance(one, dict) for one in listed):
        raise DataError(f"{where} must be a list of objects")
    return listed
