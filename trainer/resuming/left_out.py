"""Lets a resumed run go on without the questions that it left out, although this release could use them.

A release may read a database or run a gold query that the one before could not. The run's dropped.jsonl says what it
has left out, and its identity and its saved stream still decide whether it may go on.
"""

from collections.abc import Callable, Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

from conf.reading import use_reading
from conf.schema.root import TrainConfig
from records.checkpoint import Checkpoint
from records.digests import split_digest
from records.identity import Facts, name_databases
from records.run_folder import read_dropped
from rewards.carriers import SqlTask
from rewards.sql.files import is_table_set
from rollout.tasks import Dropped, TaskSet
from rollout.tasks.missing_folders import keep_missing
from rollout.tasks.stream import StreamMismatch
from trainer.data import PreparedData, restore
from trainer.resuming.reading import choose_reading
from trainer.resuming.saved_run import Saved
from trainer.sft.begun import read_stage_facts

_ONLY_OF_SFT = ("episode fails", "trace not exact", "trace too long")


def load_as_begun(load: Callable[[], TaskSet], config: TrainConfig, before: Saved | None) -> TaskSet:
    """The tasks that `load` gives. For a run that has begun, folders and archives of tables stay unread if they were
    then. From here on, the process has the run's reading of tables. Raises DataError, RecordsDamaged.
    """
    use_reading(choose_reading(config, has_rows=before is not None))
    run = Path(config.run.dir, config.run.name)
    facts = before.facts if before else read_stage_facts(config)
    dropped = read_dropped(run) if before or facts else []
    with keep_missing(dropped):
        tasks = load()
    return _keep_archives_unread(tasks, dropped, facts or {})


def _keep_archives_unread(tasks: TaskSet, dropped: Sequence[Dropped], facts: Facts) -> TaskSet:
    """A release that could not read an archive of tables took it for an SQLite file, and its digest is that of one."""
    unreadable = {entry.id for entry in dropped if entry.reason == "database unreadable"}
    listed = (task for task in (*tasks.sft, *tasks.train, *tasks.heldout) if task.id in unreadable and task.databases)
    archives = set(filter(is_table_set, {task.databases[0] for task in listed}))
    if not archives:
        return tasks

    def read_earlier(split: Sequence[SqlTask]) -> tuple[SqlTask, ...]:
        return tuple(task if archives.isdisjoint(task.databases) else replace(task, dialect="sqlite") for task in split)

    sft, train, heldout = map(read_earlier, (tasks.sft, tasks.train, tasks.heldout))
    splits = {name_databases("SFT"): sft, name_databases("training"): train, name_databases("held-out"): heldout}
    fits = all(facts[name].value == split_digest(split).databases for name, split in splits.items() if name in facts)
    return replace(tasks, sft=sft, train=train, heldout=heldout) if fits else tasks


def omit_mended(tasks: TaskSet, data: PreparedData, dropped: Sequence[Dropped], resumed: Checkpoint) -> TaskSet | None:
    """The checked tasks without those that the run has `dropped`, and that `data` has nevertheless; None if there are
    none. Raises CheckpointInvalid.
    """
    still = {entry.id for entry in data.dropped}
    mended = {entry.id: entry for entry in dropped if entry.id not in still and entry.reason not in _ONLY_OF_SFT}
    # The files of two splits may use the same ids, and an entry does not say of which it is.
    train = mended.keys() & data.prompts.keys()
    if train and _continues(data, resumed):
        train = set()
    learned = {task.id for task in (*tasks.sft, *tasks.list_training())}
    heldout = (mended.keys() & {task.id for task in tasks.heldout}) - learned
    if not train and not heldout:
        return None
    return replace(
        tasks,
        train=tuple(task for task in tasks.train if task.id not in train),
        heldout=tuple(task for task in tasks.heldout if task.id not in heldout),
        dropped=(*tasks.dropped, *(entry for name, entry in mended.items() if name in train or name in heldout)),
    )


def _continues(data: PreparedData, resumed: Checkpoint) -> bool:
    try:
        restore(deepcopy(data.stream), resumed)
    except StreamMismatch:
        return False
    return True
