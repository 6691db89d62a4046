"""Renders the prompts of a run, or takes those that earlier runs have kept."""

from collections.abc import Sequence
from dataclasses import asdict, fields
from datetime import UTC, date, datetime
from functools import partial
from pathlib import Path
from typing import Any

from conf.schema.rollout import PromptConfig
from querying.carriers import SqlTask
from records.digests import digest_of, files_digest
from rollout.carriers import Prompt
from rollout.prompt.chat import ChatTokenizer, Tools, date_tokenizer
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.fitting import reads_date
from rollout.prompt.tokenizer import open_tokenizer, tokenizer_files
from rollout.tasks.by_database import map_by_database
from rollout.tasks.carriers import Dropped
from rollout.tasks.check import check_prompts
from rollout.tasks.own_databases import has_own_database
from trainer.prepared.cache import reuse

_KEPT = tuple(field.name for field in fields(Prompt) if field.name not in ("task", "learned", "messages"))
"""The other fields are the same in every run that finds the entry, and large, or empty."""


class PromptMaker:
    """Makes the prompts for the policy in a folder. Raises QuorumError for an unusable tokenizer."""

    def __init__(self, config: PromptConfig, policy: Path, now: datetime | None = None, tools: Tools = ()) -> None:
        """`now`: the moment that the run's queries see. None: the real one. `tools` are the user's own."""
        self.tokenizer = date_tokenizer(open_tokenizer(policy), config, now or datetime.now(UTC))
        self.renderer = DialogRenderer(config, self.tokenizer, tools=tools)
        self._learned = config.database
        self._settings = [
            "prompts",
            digest_of([repr(config), *map(repr, tools)]),
            _name_tokenizer(policy, self.tokenizer),
        ]

    def make_prompts(self, tasks: Sequence[SqlTask]) -> tuple[list[Prompt], list[Dropped]]:
        """Like `check_prompts`."""
        rows = reuse(self._settings, tasks, partial(map_by_database, self._render), lasts=_lasts)
        prompts = [self._read_prompt(task, row) for task, row in zip(tasks, rows, strict=True) if "reason" not in row]
        return prompts, [Dropped(**row) for row in rows if "reason" in row]

    def check_unrendered(self, tasks: Sequence[SqlTask]) -> None:
        """Raises what `make_prompts` would, if the chat template or the tokenizer refuses the text of a task or the
        description of its database. The script of a row is not run for that.
        """
        self.renderer.check_texts(tasks)
        shared = (task for task in tasks if not task.messages and not has_own_database(task))
        examples = list({task.databases[0]: task for task in shared}.values())
        verdicts = reuse([*self._settings, "schemas"], examples, partial(map, self.renderer.accepts_schema))
        refused = {task.databases[0] for task, accepted in zip(examples, verdicts, strict=True) if not accepted}
        # A prompt may show only a part of its schema, so each must be tried.
        self.make_prompts([task for task in tasks if task.databases[0] in refused])

    def _render(self, task: SqlTask) -> dict[str, Any]:
        prompts, dropped = check_prompts([task], self.renderer.render)
        return {name: getattr(prompts[0], name) for name in _KEPT} if prompts else asdict(dropped[0])

    def _read_prompt(self, task: SqlTask, row: dict[str, Any]) -> Prompt:
        values = dict(row)
        values["token_ids"] = tuple(row["token_ids"])
        values["cut_columns"] = tuple(map(tuple, row["cut_columns"]))
        return Prompt(task=task, learned=self._learned, **values)


def _lasts(row: dict[str, Any]) -> bool:
    return row.get("reason") != "database unreadable"


def _name_tokenizer(policy: Path, tokenizer: ChatTokenizer) -> str:
    """Some chat templates show a date: the run's, which is then in their text, or today's."""
    own = tokenizer.chat_template
    templates = "".join(own.values()) if isinstance(own, dict) else own
    today = date.today().isoformat() if reads_date(templates) else ""
    return digest_of([files_digest(policy, tokenizer_files(policy)), templates, today])
