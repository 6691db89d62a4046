"""Gives SFT the queries that a search finds for a run's questions without SQL.

The engine executes each one, and the rule of evaluations judges it. GRPO still rewards by the answer alone. The run
keeps the queries for its user, and so that a resumed run has the same ones whatever the machine's speed.
"""

import json
import logging
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from pydantic import BaseModel, ValidationError

from conf.errors import first_line
from conf.schema.root import TrainConfig
from conf.terminal import visible
from records.files import RecordsDamaged, write_atomically
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.sql.executor import ExecutorPool
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import CHECKED_TOGETHER, Verdicts
from rollout.short.learned import seen_joins
from rollout.tasks.carriers import TaskSet, Trace
from trainer.data import plain_answers
from trainer.evaluate import evaluation_reward
from trainer.known_questions import known_questions
from trainer.search.find import find_queries
from trainer.search.known import find_by_lookup
from trainer.sft.short import short_answers

logger = logging.getLogger(__name__)

FILE = "found_queries.jsonl"
LOOKUP_SHARE, SEARCH_SHARE = 0.75, 0.85
"""With a look-up: its most of sft.search_minutes at first, and the search's most of what remains."""


class _Line(BaseModel):
    id: str
    question: str
    sql: str


def can_search(config: TrainConfig, tasks: TaskSet) -> bool:
    """Whether a run searches. Agents and conversations do not."""
    return config.sft.enabled and config.sft.search_minutes > 0 and bool(_open_tasks(config, tasks))


def with_found_queries(config: TrainConfig, tasks: TaskSet, run: Path, *, again: bool) -> TaskSet:
    """The tasks with an SFT task and a trace for each query found. `again`: search even if the folder `run` has the
    result of a search. Raises DatabaseUnreadable, RecordsDamaged.
    """
    asked, file = _open_tasks(config, tasks), run / FILE
    with ExecutorPool(config.reward.server.executors) as pool:
        search = partial(_search_and_look_up, tasks) if config.evaluation.lookup else _search
        queries = search(config, asked, pool) if again or not file.is_file() else _read(file)
        found = _confirmed(config, asked, queries, pool)
        traces = {task.id: Trace(reasoning="", sql=task.gold_sqls[0]) for task in found}
        traces |= plain_answers(found, config, pool, say=False)
        if config.prompt.language == "short":
            traces = short_answers([(task, traces[task.id]) for task in found], config, pool, say=False)
    lines = (_Line(id=task.id, question=task.question, sql=task.gold_sqls[0]).model_dump() for task in found)
    write_atomically(file, "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines))
    logger.info(
        f"a search found a query for {len(found)} of {len(asked)} questions without SQL. Each gives its answer, some "
        f"by chance: {file} lists them"
    )
    return replace(tasks, sft=(*tasks.sft, *found), traces={**tasks.traces, **traces})


def _open_tasks(config: TrainConfig, tasks: TaskSet) -> list[SqlTask]:
    """Every query without rows gives an empty answer, so those are left out."""
    if config.environment.type != "none":
        return []
    shown = {task.id for task in tasks.sft}
    with_rows = (task for task in tasks.train if task.answer_only and task.answer and task.answer.rows)
    return [task for task in with_rows if task.needs_query and not task.dialog and task.id not in shown]


def _search_and_look_up(
    shown: TaskSet, config: TrainConfig, tasks: Sequence[SqlTask], pool: ExecutorPool
) -> dict[str, str]:
    """The look-up comes first, because its queries are written as the user writes them. It then tries again with what
    the search has found for the rest.
    """
    known, found = known_questions(shown.sft), dict[str, str]()
    seconds = 60 * config.sft.search_minutes
    deadline = time.monotonic() + seconds

    def rest() -> list[SqlTask]:
        return [task for task in tasks if task.id not in found]

    found |= find_by_lookup(known, tasks, pool, config.reward, seconds=LOOKUP_SHARE * seconds)
    if rest() and (left := deadline - time.monotonic()) > 0:
        found |= _search(config, rest(), pool, seconds=SEARCH_SHARE * left)
        known += known_questions(replace(task, gold_sqls=(found[task.id],)) for task in tasks if task.id in found)
        found |= find_by_lookup(known, rest(), pool, config.reward, seconds=deadline - time.monotonic())
    return found


def _search(
    config: TrainConfig, tasks: Sequence[SqlTask], pool: ExecutorPool, *, seconds: float | None = None
) -> dict[str, str]:
    minutes, budget, seen = (
        config.sft.search_minutes,
        config.reward.execution.budget,
        seen_joins(config.prompt.database),
    )
    search = find_queries(tasks, pool, budget, seconds=60 * minutes if seconds is None else seconds, seen=seen)
    if search.searched < len(tasks):
        logger.info(f"sft.search_minutes={minutes:g} were enough for {search.searched} of {len(tasks)} questions")
    if names := search.left_out:
        logger.info(
            f"too large for the search, or unreadable: {visible(', '.join(names[:5]))}{', ...' * (len(names) > 5)}"
        )
    return search.queries


def _read(file: Path) -> dict[str, str]:
    try:
        return {line.id: line.sql for line in map(_Line.model_validate_json, file.read_bytes().splitlines())}
    except (OSError, ValidationError) as error:
        reason = first_line(error, otherwise="it cannot be read")
        raise RecordsDamaged(f"{file} is damaged ({reason}): remove it to search again") from error


def _confirmed(
    config: TrainConfig, tasks: Sequence[SqlTask], queries: Mapping[str, str], pool: ExecutorPool
) -> list[SqlTask]:
    """The tasks whose query is right, with that query as their gold."""
    verdicts = Verdicts(evaluation_reward(config.reward, "primary"), pool)
    pairs = [(task, [queries[task.id]]) for task in tasks if task.id in queries]
    right = []
    for start in range(0, len(pairs), CHECKED_TOGETHER):
        part = pairs[start : start + CHECKED_TOGETHER]
        for (task, [sql]), verdict in zip(part, verdicts.compare(part), strict=True):
            if not verdict.usable:
                raise DatabaseUnreadable(f"{task.databases[0]}: the query found for {task.id} could not be executed")
            if verdict.of(sql).executed.level == RIGHT:
                right.append(replace(task, gold_sqls=(sql,)))
    return right
