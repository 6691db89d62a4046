"""Gives SFT the queries that a search finds for a run's questions without SQL.

The engine executes each one, and the rule of evaluations judges it. GRPO still rewards by the answer alone. The run
keeps the queries for its user, and so that a resumed run has the same ones whatever the machine's speed.
"""

import json
import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from time import monotonic

from pydantic import BaseModel, ValidationError

from conf.runtime.copies import public_files
from conf.runtime.errors import first_line
from conf.runtime.garbage import postpone_full_collections
from conf.runtime.output import replace_text
from conf.runtime.terminal import visible
from conf.schema.root import TrainConfig
from querying.carriers import SqlTask
from querying.sql.executor import ExecutorPool
from records.files import RecordsDamaged
from rollout.short.learned import seen_joins
from rollout.tasks.carriers import TaskSet
from trainer.evaluation.known_questions import known_questions
from trainer.prepared.searchable import FOUND_QUERIES, list_open_tasks
from trainer.prepared.validation import omit_validation_questions
from trainer.search.cache import locate_search
from trainer.search.databases import Databases
from trainer.search.find import Searcher
from trainer.search.given import Given, choose_guesses, read_given
from trainer.search.known import TOGETHER, LookupSearcher
from trainer.search.labels import Labels
from trainer.search.templates.write import write_questions
from trainer.search.turns import Worker, take_turns

logger = logging.getLogger(__name__)

FILE = FOUND_QUERIES
TEMPLATES_FILE = "template_questions.jsonl"
HEAD_START, TRIAL, SEARCH_END = 0.4, 0.08, 0.85
"""Shares of sft.search_minutes: what the look-up has before the search may begin; over which the finds of each are
counted; and after which the search ends, so that the engine can execute its queries."""


class _Line(BaseModel):
    id: str
    question: str
    sql: str


def with_found_queries(config: TrainConfig, tasks: TaskSet, run: Path, *, again: bool, cached: bool = False) -> TaskSet:
    """The tasks with an SFT task and a trace for each query found. `again`: search even if the folder `run` has the
    result of a search. `cached`: share the search with other runs through sft.cache. Raises DatabaseUnreadable,
    RecordsDamaged.
    """
    asked, file = list_open_tasks(config, tasks), run / FILE
    with ExecutorPool(config.reward.server.executors) as pool:
        if not again and file.is_file():
            labels = _read_labels(config, asked, pool, file)
        elif (given := read_given(run)) or not cached:
            labels = _search(config, tasks, asked, pool, given)
        else:
            labels = _search_once(config, tasks, asked, pool)
        tasks = _add_templates(config, tasks, asked, pool, run / TEMPLATES_FILE)
    found = [labels.tasks[task.id] for task in asked if task.id in labels.tasks]
    traces = {task.id: labels.traces[task.id] for task in found}
    _write(file, found)
    logger.info(
        f"a search found a query for {len(found)} of {len(asked)} questions without SQL. Each gives its answer, some "
        f"by chance: {file} lists them"
    )
    return replace(tasks, sft=(*tasks.sft, *found), traces={**tasks.traces, **traces})


def _search_once(config: TrainConfig, tasks: TaskSet, asked: Sequence[SqlTask], pool: ExecutorPool) -> Labels:
    """Returns the queries from the cache, or else those of a search, which then go there."""
    file = locate_search(config, asked, known_questions(tasks.sft))
    if not file.is_file():
        found = _search(config, tasks, asked, pool)
        # Runs that search at the same time take the first result, so that they can share their SFT stage too.
        if not file.is_file():
            _keep(file, list(found.tasks.values()))
            return found
    logger.info(f"another run has made the same search: its queries are in {file}")
    return _read_labels(config, asked, pool, file)


def _search(
    config: TrainConfig, tasks: TaskSet, asked: Sequence[SqlTask], pool: ExecutorPool, given: Sequence[Given] = ()
) -> Labels:
    labels = Labels(config, asked, pool)
    labels.confirm({one.id: one.sql for one in given if one.probability is None})
    if len(labels.tasks) < len(asked):
        with postpone_full_collections():  # the queries of all questions stay alive, and are millions of objects
            _Stage(config, tasks, asked, labels, pool).run(given)
    return labels


def _read_labels(config: TrainConfig, asked: Sequence[SqlTask], pool: ExecutorPool, file: Path) -> Labels:
    labels = Labels(config, asked, pool)
    labels.confirm(_read(file))
    return labels


def _keep(file: Path, found: Sequence[SqlTask]) -> None:
    """A read-only cache is enough for a run whose SFT stage it holds."""
    try:
        with public_files():
            file.parent.mkdir(parents=True, exist_ok=True)
        _write(file, found)
    except OSError as error:
        logger.warning(f"other runs will search again, because sft.cache cannot be written: {error}")


def _add_templates(
    config: TrainConfig, tasks: TaskSet, asked: Sequence[SqlTask], pool: ExecutorPool, file: Path
) -> TaskSet:
    """The tasks with sft.templates further SFT tasks, which `file` lists for the user."""
    if not config.sft.templates:
        return tasks
    written = write_questions(asked, config.sft.templates, pool, config.reward.execution.budget)
    written = omit_validation_questions(written, (*tasks.heldout, *tasks.unasked))
    labels = Labels(config, written, pool)
    labels.add({task.id: task.gold_sqls[0] for task in written})
    _write(file, written)
    logger.info(f"templates gave {len(written)} further questions for SFT: {file} lists them")
    return replace(tasks, sft=(*tasks.sft, *written), traces={**tasks.traces, **labels.traces})


class _Stage:
    """Fills `labels` within sft.search_minutes. The look-up comes first, because its queries are written as the user
    writes them. If it has not ended after its head start, it takes turns with the search. In the end it tries again
    with what the search has found.
    """

    def __init__(
        self, config: TrainConfig, tasks: TaskSet, asked: Sequence[SqlTask], labels: Labels, pool: ExecutorPool
    ) -> None:
        self._minutes, self._asked, self._labels = config.sft.search_minutes, asked, labels
        self._started, self._seconds = monotonic(), 60 * config.sft.search_minutes
        known, end = known_questions(tasks.sft), self._after(SEARCH_END)
        budget, seen = config.reward.execution.budget, seen_joins(config.prompt.database)
        shows_cells = config.prompt.linking == "cells"
        databases = Databases(
            asked, pool, budget, seen=seen, known=known, shows_cells=shows_cells, late=lambda: monotonic() >= end
        )
        self._databases = databases
        if asked:  # or else reading the tables would count as a step of the look-up
            databases.needs_of(asked[0])
        self._searcher = Searcher(asked, databases, end, monotonic)
        self._lookup = LookupSearcher(known, asked if config.evaluation.lookup else (), databases, pool, config.reward)

    def run(self, given: Sequence[Given] = ()) -> None:
        guesses = (one for one in given if one.id not in self._labels.tasks)
        self._labels.confirm(choose_guesses(guesses, self._asked, self._databases))
        self._lookup.learn({name: task.gold_sqls[0] for name, task in self._labels.tasks.items()})
        window, work = TRIAL * self._seconds, partial(take_turns, clock=monotonic)
        lookup = Worker(self._look_up(), window)
        search = Worker(self._searcher.steps(lambda task: task.id not in self._labels.tasks), window)
        work([lookup], self._after(HEAD_START))
        work([lookup, search], self._after(SEARCH_END), while_working=search)
        result = self._searcher.finish()
        work([Worker(self._confirm(result.queries), window)], self._after(1))
        if lookup.ended and any(name in self._labels.tasks for name in result.queries):
            lookup = Worker(self._look_up(), window, longest=lookup.longest)
        work([lookup], self._after(1))
        if not self._searcher.is_complete or not lookup.ended:
            logger.info(
                f"sft.search_minutes={self._minutes:g} ended the stage, and more may find more. The search has tried "
                f"{result.searched} of {len(self._asked)} questions"
            )
        if names := result.left_out:
            logger.info(
                f"too large for the search, or unreadable: {visible(', '.join(names[:5]))}{', ...' * (len(names) > 5)}"
            )

    def _after(self, share: float) -> float:
        return self._started + share * self._seconds

    def _look_up(self) -> Iterator[int]:
        for found in self._lookup.steps():
            self._labels.add(found)
            yield len(found)

    def _confirm(self, queries: Mapping[str, str]) -> Iterator[int]:
        new = [(name, sql) for name, sql in queries.items() if name not in self._labels.tasks]
        for start in range(0, len(new), TOGETHER):
            right = self._labels.confirm(dict(new[start : start + TOGETHER]))
            self._lookup.learn(right)
            yield len(right)


def _write(file: Path, tasks: Sequence[SqlTask]) -> None:
    lines = (_Line(id=task.id, question=task.question, sql=task.gold_sqls[0]).model_dump() for task in tasks)
    replace_text(file, "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines))


def _read(file: Path) -> dict[str, str]:
    try:
        return {line.id: line.sql for line in map(_Line.model_validate_json, file.read_bytes().splitlines())}
    except (OSError, ValidationError) as error:
        reason = first_line(error, otherwise="it cannot be read")
        raise RecordsDamaged(f"{file} is damaged ({reason}): remove it to search again") from error
