"""The keyword arguments of a reward function: those of TRL's GRPOTrainer, and what Quorum knows besides."""

import filecmp
import math
import os
import shutil
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from conf.output import replace_path
from rewards.carriers import Answer, RewardResult, SqlTask
from rewards.record_layouts import read_prompt_column
from rewards.sql.files import located
from rewards.sql.sqlite.script import load_script

ALWAYS_GIVEN = (
    "prompts", "completions", "completion_ids", "trainer_state", "log_metric", "log_extra",
    "completion_sql", "completion_correct", "question", "evidence", "db_id", "database", "database_file", "sql",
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
    epochs_per_step: float = 0.0
    known: Mapping[str, Any] = field(default_factory=dict)
    """Further fields of transformers' `TrainerState`."""
    releases: Mapping[str, str] = field(default_factory=dict)
    """By a function's name, the earlier release that began the run with it, and whose arguments it keeps."""

    def build_trainer_state(self) -> dict[str, Any]:
        """The fields of `TrainerState` that have a value here."""
        return {
            "global_step": self.step,
            "max_steps": self.steps,
            "epoch": self.step * self.epochs_per_step,
            "num_train_epochs": math.ceil(round(self.steps * self.epochs_per_step, 9)),
            **self.known,
        }


@dataclass(frozen=True, kw_only=True, slots=True)
class Convention:
    """How a function gets the arguments in which TRL and release 0.6.0 differ. The defaults are TRL's.

    >>> Convention(form="texts").describe_change(Convention())
    'prompts and completions as texts'
    """

    form: str | None = None
    """Either "texts" or "messages"; None: that of each row."""
    earlier_prompt: bool = False
    written_cells: bool = False
    script: bool = False

    def describe_change(self, before: "Convention") -> str:
        changes = {
            f"prompts and completions as {self.form}": self.form != before.form,
            "cells as the file has them, without conversion": self.written_cells != before.written_cells,
            "the SQL script as its database": self.script != before.script,
        }
        return " and ".join(words for words, is_changed in changes.items() if is_changed)


@dataclass(frozen=True, kw_only=True, slots=True)
class PromptForms:
    """A prompt in both forms, and the `form` that its row asks for."""

    text: str
    messages: list[dict[str, Any]]
    form: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Call:
    """The arguments for one group, in every convention."""

    arguments: dict[str, Any]
    """TRL's, without the prompts, and with the completions as texts."""
    prompt: PromptForms
    earlier: PromptForms
    """The prompt of release 0.6.0, which a column `prompt` did not decide."""
    written_cells: dict[str, object]
    """The cells that have another type in the file."""
    script: str | None
    """The SQL script from which the argument `database` was made."""

    def find_form(self, convention: Convention) -> str:
        return convention.form or self._choose_prompt(convention).form

    def build(self, convention: Convention) -> tuple[dict[str, Any], str]:
        """The arguments of `Caller.call` (child.py)."""
        prompt, form = self._choose_prompt(convention), self.find_form(convention)
        texts = self.arguments["completions"]
        row = dict(self.written_cells) if convention.written_cells else {}
        if convention.script and self.script:
            row["database"] = self.script
        row["prompts"] = prompt.text
        given = self.arguments | {name: [value] * len(texts) for name, value in row.items()}
        if form == "messages":
            given["prompts"] = [list(prompt.messages) for _ in texts]
            given["completions"] = [[{"role": "assistant", "content": text}] for text in texts]
        return given, form

    def blank_texts(self) -> "Call":
        """The same call with a prompt and completions that say nothing."""
        messages = [message | {"content": "?"} for message in self.prompt.messages]
        arguments = self.arguments | {"completions": ["?"] * len(self.arguments["completions"])}
        return replace(self, arguments=arguments, prompt=replace(self.prompt, text="?", messages=messages))

    def _choose_prompt(self, convention: Convention) -> PromptForms:
        return self.earlier if convention.earlier_prompt else self.prompt


def list_columns(tasks: Iterable[SqlTask]) -> frozenset[str]:
    return frozenset(name for task in tasks for name in task.columns)


def build_call(
    task: SqlTask,
    answers: Sequence[Answer],
    results: Sequence[RewardResult],
    sampled: Sampled | None,
    state: TrainingState,
) -> Call:
    """`sampled` is None outside of a training. Raises DatabaseUnreadable, OSError."""
    count = len(answers)
    database = _prepare_database(task)
    row: dict[str, Any] = dict.fromkeys(state.columns) | {
        "question": task.question,
        "evidence": task.evidence,
        "db_id": task.db_id,
        "database": database,
        "database_file": database,
        "sql": next(iter(task.gold_sqls), None),
        **task.columns,
    }
    arguments: dict[str, Any] = {name: [value] * count for name, value in row.items()}
    opened = sampled.opened if sampled else ""
    of_group = {
        "completions": [answer.text.removeprefix(opened) for answer in answers],
        "completion_ids": list(map(list, sampled.token_ids)) if sampled else [None] * count,
        "completion_sql": [result.sql for result in results],
        "completion_correct": [result.correct for result in results],
        "trainer_state": state.build_trainer_state(),
    }
    written = {name: task.written.get(name, value) for name, value in task.columns.items() if name not in of_group}
    prompt = _find_prompt(task, sampled)
    is_made = database != task.databases[0] and "database" not in task.columns
    return Call(
        arguments=arguments | of_group,
        prompt=_follow_prompt_column(task, prompt),
        earlier=prompt,
        written_cells={name: cell for name, cell in written.items() if type(cell) is not type(task.columns[name])},
        script=task.databases[0] if is_made else None,
    )


def _find_prompt(task: SqlTask, sampled: Sampled | None) -> PromptForms:
    said = task.messages or (("user", task.question),)
    return PromptForms(
        text=sampled.prompt if sampled else task.question,
        messages=[{"role": role, "content": content} for role, content in said],
        form="messages" if task.messages else "texts",
    )


def _follow_prompt_column(task: SqlTask, prompt: PromptForms) -> PromptForms:
    """As in TRL, a column `prompt` decides the form."""
    column = read_prompt_column(task.written)
    if column is None:
        return prompt
    if isinstance(column, str):
        return replace(prompt, text=column if task.messages else prompt.text, form="texts")
    return replace(prompt, messages=column if "role" in column[0] else prompt.messages, form="messages")


def _prepare_database(task: SqlTask) -> str:
    """The task's database; for a script, the SQLite file that it makes. Raises DatabaseUnreadable, OSError."""
    database = task.databases[0]
    loaded = load_script(*located(database)) if task.dialect == "sqlite" and os.path.isfile(database) else None
    if loaded is None:
        return database
    # A function may run a completion's DROP TABLE, which must not reach the file that all runs score on.
    copy = Path(loaded).with_suffix(".copy.sqlite")
    if not (copy.is_file() and filecmp.cmp(loaded, copy)):
        with replace_path(copy) as partial:
            shutil.copy2(loaded, partial)
    return str(copy)
