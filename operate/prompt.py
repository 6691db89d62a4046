"""quorum prompt: prints what a model will see for a question.

Without a model it prints the messages as an endpoint gets them, one JSON list for each question. With model.path it
prints the text of the model's chat template, shortened to prompt.max_tokens, and the number of tokens on stderr. No
weights are loaded. The default is prompt=finer_bird, as in `quorum bench jsonl`, or the prompt that the model carries.
With your own environment, it is prompt=tools, as in training. The text that `reset` returns ends the last message, and
the chat template shows the tools.

Examples:
  quorum prompt data.database=shop.sqlite question="How many orders are open?" prompt=bare
  quorum prompt data.questions=FILE limit=3 model.path=FOLDER
  quorum prompt data.questions=FILE model.path=FOLDER environment.tools=tools.py:glossary
"""

import json
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from conf.command_line.cli import run_entrypoint
from conf.runtime.errors import DataError
from conf.runtime.terminal import say, visible
from conf.schema.data import JsonlData, list_files
from conf.schema.learner import PretrainedModel
from conf.schema.prompt_command import PromptCommand
from conf.schema.reward import BudgetConfig
from conf.shipped import is_shipped
from querying.carriers import SqlTask
from querying.sql.files import describe_absence, engine_of
from records.carried import read_carried
from records.model_code import check_named
from records.models.model_folder import model_folder, read_shipped
from rollout.environments.openings import attach_prompts, list_openings
from rollout.environments.own_code import list_own_tools
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.messages import add_opening
from rollout.prompt.profiled import open_schemas
from rollout.prompt.tokenizer import open_tokenizer
from rollout.tasks.jsonl import read_files, read_rows
from rollout.tasks.unlabelled import allow_unlabelled
from rollout.tools.definitions import index_tools

_WITHOUT_WEIGHTS = ["*.json", "*.jinja", "*.txt", "*.model"]


def show(config: PromptCommand) -> int:
    """Raises QuorumError."""
    tasks = _tasks(config)
    if config.model.path is not None:
        _show_texts(config, config.model.path, tasks)
        return 0
    prompted = attach_prompts(tasks, config.prompt)
    for task, opening in zip(prompted, list_openings(prompted, config.environment, BudgetConfig()), strict=True):
        messages = [{"role": role, "content": content} for role, content in task.messages]
        _print(json.dumps(add_opening(messages, opening), ensure_ascii=False, indent=1))
    if tools := index_tools(list_own_tools(config.environment)):
        say(visible(f"a model's chat template adds the description of {', '.join(tools)}: model.path=MODEL shows it"))
    return 0


def _show_texts(config: PromptCommand, model: str, tasks: Sequence[SqlTask]) -> None:
    folder = model_folder(PretrainedModel(path=model), _WITHOUT_WEIGHTS)
    carried = read_shipped(model) if is_shipped(model) else read_carried(folder)
    if carried is not None:
        check_named(carried.environment, config.environment, model)
    settings = config.over(carried.prompt) if carried else config.prompt
    schemas, tools = open_schemas(settings, is_shipped=is_shipped(model)), list_own_tools(config.environment)
    renderer = DialogRenderer(settings, open_tokenizer(folder), schemas, tools=tools)
    prompted = [replace(task, messages=renderer.render_episode(task, "").messages) for task in tasks]
    for task, opening in zip(tasks, list_openings(prompted, config.environment, BudgetConfig()), strict=True):
        prompt = renderer.render_episode(task, opening)
        cut = f", without {prompt.dropped_columns} columns" if prompt.dropped_columns else ""
        say(visible(f"{task.id}: {len(prompt.token_ids)} tokens{cut}"))
        _print(prompt.text)
    if renderer.remark:
        say(renderer.remark)


def _print(text: str) -> None:
    """A pipe gets the exact text. A terminal gets no control characters of the data."""
    sys.stdout.write(("\n".join(map(visible, text.split("\n"))) if sys.stdout.isatty() else text) + "\n")


def _tasks(config: PromptCommand) -> Sequence[SqlTask]:
    """Raises DataError."""
    data = config.data
    if data.database is not None and (absence := describe_absence(data.database, "there is no such file")):
        raise DataError(f"data.database={absence}")
    if data.questions is None:
        assert config.question is not None
        assert data.database is not None
        task = SqlTask(
            id="question",
            db_id=Path(data.database).stem,
            question=config.question.strip(),
            evidence=(config.evidence or "").strip(),
            gold_sqls=(),
            databases=(data.database,),
            dialect=engine_of(data.database),
        )
        return [task]
    files = list_files(data.questions)
    source = JsonlData(train=data.questions, database=data.database, databases=data.databases, columns=data.columns)
    with allow_unlabelled("heldout"):  # a prompt needs no answer, and the questions for a teacher have none
        loaded, _ = read_rows(source, read_files(source, files)[: config.limit], "heldout", imitates=True)
    if loaded.dropped or not loaded.tasks:
        raise DataError(
            loaded.dropped[0].detail if loaded.dropped else f"{files[0]}: at least one question is expected"
        )
    return loaded.tasks


if __name__ == "__main__":
    sys.exit(run_entrypoint(PromptCommand, "show_prompt", show, __doc__ or "", sys.argv[1:]))
