"""The tables of task sources and samplers.

To add one, write a loader or a stream in a new file, a schema variant in conf/schema/data.py or algo.py, and a line
here.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from types import MappingProxyType
from typing import Any

from conf.public_data import GENERATED
from conf.runtime.copies import note_sources
from conf.schema.algo import ByDatabaseSampler, DifficultySampler, SamplerConfig, UniformSampler
from conf.schema.data import DataConfig, MixData
from querying.carriers import SqlTask
from querying.sql.scripts.rows import is_row_script
from rollout.tasks import dialogs
from rollout.tasks.by_database import ByDatabaseStream
from rollout.tasks.carriers import DataError, TaskSet
from rollout.tasks.demo import load_demo
from rollout.tasks.difficulty import DifficultyStream
from rollout.tasks.jsonl import load_jsonl
from rollout.tasks.mix import MixedStream, joined
from rollout.tasks.published import load_bird, load_spider
from rollout.tasks.stream import Stream, TaskStream
from rollout.tasks.unlabelled import allow_unlabelled
from rollout.tasks.wtq.loader import load_wtq


def _load_dialogs(config: Any) -> TaskSet:
    own: dict[str, Callable[[Any], TaskSet]] = {"dialogs": dialogs.load_own, "demo_dialogs": dialogs.load_made}
    return own[config.type](config) if config.type in own else dialogs.load_published(config)


def _load_mix(config: MixData) -> TaskSet:
    return joined({name: load_tasks(source) for name, source in config.sources.items()})


LOADERS: dict[str, Callable[[Any], TaskSet]] = {
    "demo": load_demo,
    "spider": load_spider,
    "bird": load_bird,
    "wtq": load_wtq,
    "jsonl": load_jsonl,
    "dialogs": _load_dialogs,
    "demo_dialogs": _load_dialogs,
    "sparc": _load_dialogs,
    "cosql": _load_dialogs,
    "mix": _load_mix,
}


def load_tasks(config: DataConfig, *, transcripts_suffice: bool = False, unlabelled: bool = False) -> TaskSet:
    """The tasks of all splits, before golds and prompts are checked. SFT gets only those with something to imitate.
    Raises DataError, also when there is no training task, unless `transcripts_suffice` and SFT has rows of messages.
    `unlabelled`: a training question needs neither a query nor an answer.
    """
    with allow_unlabelled("train") if unlabelled else nullcontext():
        tasks = LOADERS[config.type](config)
    if config.type not in (*GENERATED, "wtq", "mix"):  # a mix has loaded each source, and the others make theirs
        note_databases((*tasks.sft, *tasks.train, *tasks.heldout))
    transcripts = any(task.transcript for task in tasks.sft)
    if not tasks.train and not (transcripts and transcripts_suffice):
        lacking = (
            " with 'sql': if the golds have another key, name it in the setting columns.sql" if transcripts else ""
        )
        raise DataError(f"data={config.type}: the training file holds no question{lacking}")
    without_sql = {task.id for task in tasks.sft if task.answer_only or task.unlabelled}
    shown = (task for task in tasks.sft if task.id not in without_sql or task.id in tasks.traces or task.transcript)
    return replace(tasks, sft=tuple(shown))


def note_databases(tasks: Iterable[SqlTask]) -> None:
    """Makes the command's copies follow the tasks' databases. A script in a question file follows that file."""
    databases = {database for task in tasks for database in task.databases}
    note_sources(database for database in databases if not is_row_script(database))


def _uniform(config: UniformSampler, tasks: Sequence[SqlTask], seed: int, group_size: int) -> Stream:
    return TaskStream(tasks, seed)


def _difficulty(config: DifficultySampler, tasks: Sequence[SqlTask], seed: int, group_size: int) -> Stream:
    return DifficultyStream(tasks, seed, config=config, group_size=group_size)


def _by_database(config: ByDatabaseSampler, tasks: Sequence[SqlTask], seed: int, group_size: int) -> Stream:
    return ByDatabaseStream(tasks, seed, questions=config.questions)


SAMPLERS: dict[str, Callable[[Any, Sequence[SqlTask], int, int], Stream]] = {
    "uniform": _uniform,
    "difficulty": _difficulty,
    "by_database": _by_database,
}


def mix_weights(config: DataConfig) -> Mapping[str, float]:
    """The weight of each source of a mix; empty for a single source."""
    return config.weights if isinstance(config, MixData) else {}


def build_stream(
    config: SamplerConfig,
    tasks: Sequence[SqlTask],
    *,
    seed: int,
    group_size: int,
    weights: Mapping[str, float] = MappingProxyType({}),
) -> Stream:
    """The stream for `config.type`. With `weights`, each source of a mix has its own stream, and they take turns.
    Raises DataError when there is no task.
    """

    def stream(own: Sequence[SqlTask]) -> Stream:
        return SAMPLERS[config.type](config, own, seed, group_size)

    if not weights:
        return stream(tasks)
    by_source = {name: [task for task in tasks if task.source == name] for name in weights}
    for name, own in by_source.items():
        if not own:
            raise DataError(f"no training task of data.{name} remains: see why it was left out, or mix without it")
    return MixedStream({name: stream(own) for name, own in by_source.items()}, weights)
