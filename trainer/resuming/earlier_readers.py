"""Lets a run of an earlier release go on from question files that today's readers read differently.

An identity has digests of tasks, not of files, and the earlier readers are gone. So a file counts as unchanged unless
something shows otherwise: the number and ids of its tasks, the questions in samples.jsonl, or its time. An edit that
keeps all of these is not noticed. Databases are compared as in any other run.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Any

from conf.schema.data import BirdData, DataConfig, DialogsData, JsonlData, SpiderData, list_files
from records.digests import digest_of
from records.files import read_rows
from records.identity import TRACES, Facts, name_contents, name_ids
from records.run_folder import SAMPLES
from rewards.carriers import SqlTask
from rollout.tasks import TaskSet
from rollout.tasks.published import list_train_files

TRAINING_FACTS = (name_ids("training"), name_contents("training"))
_NUMBER = re.compile(r"(^|/)\d+$")


def find_reread(saved: Facts, now: Facts, tasks: TaskSet, data: DataConfig, run: Path) -> dict[str, str]:
    """The saved values of the facts that differ although their tasks seem the same. Raises RecordsDamaged."""
    if not any(isinstance(source, JsonlData | DialogsData) for source in _list_sources(data)):
        return {}
    changed = {name for name in saved.keys() & now.keys() if saved[name].value != now[name].value}
    if not changed or _asks_otherwise(run, tasks.train):
        return {}
    names = [TRACES]
    for split, own in (("training", tasks.train), ("held-out", tasks.heldout), ("SFT", tasks.sft)):
        if name_ids(split) in changed and saved[name_ids(split)].value != digest_of(_as_float(one.id) for one in own):
            return {}
        names += [name_ids(split), name_contents(split)]
    return {name: saved[name].value for name in names if name in changed}


def find_newer_file(data: DataConfig, reread: Collection[str], since: float) -> Path | None:
    """A file behind the facts in `reread` that was written after the time `since`."""
    heldout = {name_ids("held-out"), name_contents("held-out")}
    for source in _list_sources(data):
        trained, held = _list_files(source)
        files = ((held or trained) if heldout.intersection(reread) else []) + (trained if set(reread) - heldout else [])
        if newer := next((file for file in files if file.is_file() and file.stat().st_mtime > since), None):
            return newer
    return None


def adapt_stream(state: Any, fresh: dict[str, Any], ids: Collection[str]) -> Any:
    """A saved stream for the tasks as they are read now: ids are spelled anew, and a mended gold adds its task. `fresh`
    is the state of their own stream. A state that does not fit is returned as it is, for the stream to refuse.
    """
    present = {earlier: name for name in ids for earlier in (name, _as_float(name))}
    try:
        if "sources" in fresh:
            parts = state["sources"].items()
            return state | {"sources": {name: adapt_stream(one, fresh["sources"][name], ids) for name, one in parts}}
        adapted = state | {"fingerprint": fresh["fingerprint"], "tasks": fresh["tasks"]}
        if "tried" in fresh:
            adapted["open"] = [[position, present[name]] for position, name in state["open"]]
            adapted["tried"] = {present[name]: one for name, one in state["tried"].items() if name in present}
    except (AttributeError, KeyError, TypeError, ValueError):
        return state
    return adapted


def _as_float(task_id: str) -> str:
    """Earlier readers kept the .0 that pandas writes into a column of numbers with a gap."""
    return f"{task_id}.0" if _NUMBER.search(task_id) else task_id


def _asks_otherwise(run: Path, tasks: Sequence[SqlTask]) -> bool:
    """White space does not count, since the parts of a message are joined differently now."""
    asked = {name: task.question for task in tasks for name in (task.id, _as_float(task.id))}
    sampled = ((asked.get(row.get("task_id", "")), row.get("question")) for row in read_rows(run / SAMPLES))
    return any(now and was and "".join(now.split()) != "".join(was.split()) for now, was in sampled)


def _list_sources(data: DataConfig) -> Iterator[object]:
    yield from data.sources.values() if data.type == "mix" else [data]


def _list_files(source: object) -> tuple[list[Path], list[Path]]:
    """The files of a source that are trained on, and those that are only held out."""
    if isinstance(source, JsonlData | DialogsData):
        trained = (source.train, source.sft if isinstance(source, JsonlData) else None)
        return [file for files in trained for file in list_files(files)], list_files(source.heldout)
    if isinstance(source, SpiderData | BirdData):
        return list_train_files(source), [] if source.heldout_databases else [Path(source.root, source.heldout_file)]
    return [], []
