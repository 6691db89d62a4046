"""The keyword arguments of a reward function: those of TRL's GRPOTrainer, and what Quorum knows besides."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

from rewards.carriers import Answer, RewardResult, SqlTask

ALWAYS_GIVEN = (
    "prompts", "completions", "completion_ids", "trainer_state", "log_metric", "log_extra",
    "completion_sql", "completion_correct", "question", "evidence", "db_id", "database", "sql",
)  # fmt: skip


@dataclass(frozen=True, kw_only=True, slots=True)
class Sampled:
    """How the answers of a group were generated.

    >>> sampled = Sampled(prompt="How many dogs?<think>", opened="<think>", token_ids=[(58, 16), (58, 17)])
    """

    prompt: str
    """After the chat template."""
    opened: str
    """The beginning of each answer that belongs to the prompt."""
    token_ids: Sequence[Sequence[int]]
    """The sampled tokens of each answer."""


@dataclass(frozen=True, kw_only=True, slots=True)
class TrainingState:
    """What functions learn of the training that calls them.

    >>> state = TrainingState(step=3, steps=40, columns=frozenset({"level"}))
    """

    step: int = 0
    """Finished steps."""
    steps: int = 0
    columns: frozenset[str] = frozenset()
    """All columns of the data set. A row that lacks one has None there, as in `datasets`."""


def list_columns(tasks: Iterable[SqlTask]) -> frozenset[str]:
    return frozenset(name for task in tasks for name in task.columns)


def build_call(
    task: SqlTask,
    answers: Sequence[Answer],
    results: Sequence[RewardResult],
    sampled: Sampled | None,
    state: TrainingState,
) -> tuple[dict[str, Any], list[dict[str, str]], str]:
    """The arguments of `Caller.call` (child.py) for one group. `sampled` is None outside of a training."""
    count = len(answers)
    row: dict[str, Any] = dict.fromkeys(state.columns) | {
        "question": task.question,
        "evidence": task.evidence,
        "db_id": task.db_id,
        "database": task.databases[0],
        "sql": next(iter(task.gold_sqls), None),
        **task.columns,
    }
    arguments: dict[str, Any] = {name: [value] * count for name, value in row.items()}
    opened = sampled.opened if sampled else ""
    arguments |= {
        "prompts": [sampled.prompt if sampled else task.question] * count,
        "completions": [answer.text.removeprefix(opened) for answer in answers],
        "completion_ids": list(map(list, sampled.token_ids)) if sampled else [None] * count,
        "completion_sql": [result.sql for result in results],
        "completion_correct": [result.correct for result in results],
        "trainer_state": SimpleNamespace(global_step=state.step, max_steps=state.steps),
    }
    said = task.messages or (("user", task.question),)
    messages = [{"role": role, "content": content} for role, content in said]
    return arguments, messages, "messages" if task.messages else "texts"
