"""Reads scoring cases, one JSON object a line. They are the input of `quorum score` and of the HTTP server."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from hashlib import blake2b
from math import isfinite
from pathlib import Path
from typing import Any, get_args

from conf.schema.data import Denotation
from rewards.answers.reader import AnswerInvalid, read_known_answer
from rewards.carriers import KnownAnswer, SqlTask
from rewards.sql.completion import THINK
from rewards.sql.files import SUFFIXES, engine_of, expected_files

NAME_BYTES = 255 - len(".sqlite")
"""Longest database name, in bytes of UTF-8. File systems accept names of up to 255 bytes."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Case:
    """One completion with its task.

    >>> case = Case(id=1, task=task, completion="SELECT count(*) FROM dog")  # doctest: +SKIP
    """

    id: Any
    """The id from the line. It is written back unchanged."""
    task: SqlTask
    completion: str
    """The text to score. It begins with <think> if the line says that the prompt has opened one."""


@dataclass(frozen=True, kw_only=True, slots=True)
class BadLine:
    """A line that cannot be scored, with its number (from 1)."""

    number: int
    reason: str


class CaseInvalid(Exception):
    """The error in a case, as one clause."""


def read_cases(lines: Iterable[bytes], root: Path, *, golds_only: bool = False) -> Iterator[Case | BadLine]:
    """One item for each line that is not blank. With golds_only, lines need no id and no completion."""
    defaults = {"id": None, "completion": ""} if golds_only else {}
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        try:
            yield parse_case(_with_defaults(load_json(line), defaults), root)
        except (ValueError, RecursionError):
            yield BadLine(number=number, reason="not valid JSON")
        except CaseInvalid as error:
            yield BadLine(number=number, reason=str(error))


def load_json(text: bytes) -> Any:
    """Reads one JSON value. Raises ValueError, also for NaN and Infinity, and RecursionError."""
    return json.loads(text, parse_constant=_number, parse_float=_number)


def _number(text: str) -> float:
    number = float(text)
    if not isfinite(number):
        raise ValueError(f"{text} is no JSON number")
    return number


def parse_case(value: object, root: Path) -> Case:
    """Checks the fields. Raises CaseInvalid."""
    if not isinstance(value, dict):
        raise CaseInvalid("not a JSON object")
    answer = _answer(value)
    needed = ("id", "db_id", "gold_sqls", "completion", "denotation")
    # An answer has its own rule of comparison, so it needs no denotation either.
    spared = ("gold_sqls", "denotation") if answer is not None and not value.get("gold_sqls") else ()
    missing = [name for name in needed if name not in value and name not in spared]
    if missing:
        raise CaseInvalid(f"lacks the field {missing[0]!r}")
    golds = [] if spared else value["gold_sqls"]
    if not isinstance(golds, list) or not (golds or spared) or not all(isinstance(gold, str) for gold in golds):
        raise CaseInvalid("gold_sqls is not a list of one or more queries")
    db_id = _database_name(_text(value, "db_id"))
    question = _text(value, "question", default="")
    databases = expected_files(root, db_id, SUFFIXES)
    task = SqlTask(
        id=_task_id(db_id, question, golds, answer),
        db_id=db_id,
        question=question,
        gold_sqls=tuple(golds),
        answer=answer,
        databases=databases,
        dialect=engine_of(databases[0]),
        denotation=_denotation(value.get("denotation", "value")),
        ordered=_flag(value, "ordered", default=False),
        format_required=_flag(value, "thinking", default=True),
    )
    opened = _flag(value, "thinking_opened", default=False)
    return Case(id=value["id"], task=task, completion=(THINK if opened else "") + _text(value, "completion"))


def _with_defaults(value: object, defaults: dict[str, Any]) -> object:
    return {**defaults, **value} if isinstance(value, dict) else value


def _answer(value: dict[str, Any]) -> KnownAnswer | None:
    try:
        return None if value.get("answer") is None else read_known_answer(value["answer"])
    except AnswerInvalid as error:
        raise CaseInvalid(f"answer {error}") from error


def _task_id(db_id: str, question: str, golds: list[str], answer: KnownAnswer | None) -> str:
    """An id that all completions of a question share, whatever the ids of their lines are."""
    content = json.dumps([db_id, question, golds, *([] if answer is None else [answer.written])]).encode()
    return blake2b(content, digest_size=12).hexdigest()


def _text(value: dict[str, Any], name: str, default: str | None = None) -> str:
    text = value.get(name, default)
    if not isinstance(text, str):
        raise CaseInvalid(f"{name} is not a text")
    return text


def _flag(value: dict[str, Any], name: str, *, default: bool) -> bool:
    flag = value.get(name, default)
    if not isinstance(flag, bool):
        raise CaseInvalid(f"{name} is neither true nor false")
    return flag


def _database_name(db_id: str) -> str:
    """A name that can only mean a folder inside the root."""
    try:
        size = len(db_id.encode())
    except UnicodeEncodeError:
        raise CaseInvalid("db_id is not valid Unicode text") from None
    if size > NAME_BYTES:
        raise CaseInvalid(f"db_id has {size} bytes, more than {NAME_BYTES}")
    if "\0" in db_id or db_id in ("", ".", "..") or Path(db_id).name != db_id:
        raise CaseInvalid(f"db_id {db_id!r} is not a plain name")
    return db_id


def _denotation(value: object) -> Denotation:
    for known in get_args(Denotation):
        if value == known:
            found: Denotation = known
            return found
    raise CaseInvalid(f"denotation is none of {', '.join(get_args(Denotation))}")
