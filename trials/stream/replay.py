"""The stages of a replay. Each runs the product's own command, and is recorded once it has ended."""

import json
import os
import shutil
import subprocess
import time
from argparse import Namespace
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from random import Random

from conf.runtime.errors import DataError, QuorumError
from conf.runtime.output import replace_text
from conf.runtime.processes import module_command
from conf.runtime.terminal import say
from conf.schema.data import JsonlData
from conf.shipped import START
from curation.folders import write_lines
from querying.carriers import SqlTask
from records.files import Json, read_rows
from records.project_paths import SETTINGS
from records.versions import current_version
from rollout.tasks.carriers import Split
from rollout.tasks.jsonl import read_split
from rollout.tasks.records import evenly_spaced
from trials.stream.visitors import give_feedback, make_wrong, score_project

FIXED = ("db", "questions", "test", "feedback", "golds", "rounds", "asked", "tested")
"""The arguments that must stay the same when a replay goes on."""


class Replay:
    """Its methods raise QuorumError."""

    def __init__(self, arguments: Namespace) -> None:
        self._arguments, self._output = arguments, arguments.output.absolute()
        self._database, self._file = arguments.db.absolute(), self._output / "result.json"
        if arguments.minutes <= 0 or (arguments.control is not None and arguments.control <= 0):
            raise QuorumError("--minutes and --control must be above 0")
        tasks = self._read(arguments.questions, "train")
        Random(0).shuffle(tasks)
        self._golds, rest = tasks[: arguments.golds], tasks[arguments.golds :][: arguments.asked]
        if len(rest) < arguments.rounds:
            raise DataError(f"{arguments.questions} has {len(tasks)} gold queries: too few for --golds and --rounds")
        self._batches = [rest[start :: arguments.rounds] for start in range(arguments.rounds)]
        self._test = evenly_spaced(self._read(arguments.test, "heldout"), arguments.tested)
        fixed = {name: str(vars(arguments)[name]) for name in FIXED}
        self._result: Json = json.loads(self._file.read_bytes()) if self._file.is_file() else {"arguments": fixed}
        if self._result["arguments"] != fixed:
            raise QuorumError(f"{self._file} is of a replay with other arguments: choose another folder")
        self._output.mkdir(parents=True, exist_ok=True)

    def run(self) -> list[str]:
        """Makes the stages that are missing. Returns a line for each stage."""
        arguments, start, project = self._arguments, self._output / "start", self._output / "project"
        golds = [{"question": one.question, "evidence": one.evidence, "sql": one.gold_sqls[0]} for one in self._golds]
        self._stage("start", partial(self._train, start, golds, arguments.minutes))
        self._stage("start: test", partial(score_project, start, self._test))
        for number, batch in enumerate(self._batches, start=1):
            self._round(f"round {number}", project, batch, copy=number == 1)
            is_latest = f"round {number + 1}: feedback" not in self._result
            if is_latest and (arguments.each_round or number == arguments.rounds):
                self._stage(f"round {number}: test", partial(score_project, project, self._test))
        for kind in arguments.wrong:
            self._round(f"wrong, {kind}", self._output / kind, make_wrong(self._batches[0], kind), copy=True)
        if arguments.control:
            control = self._output / "control"
            lines = [row for name in ("train.jsonl", "heldout.jsonl") for row in read_rows(project / name)]
            self._stage("control", partial(self._train, control, lines, arguments.control))
            self._stage("control: test", partial(score_project, control, self._test))
        return [f"{name}: {json.dumps(values)}" for name, values in self._result.items()]

    def _read(self, file: Path, split: Split) -> list[SqlTask]:
        data = JsonlData(train=str(file), database=str(self._database))
        tasks = [one for one in read_split(data, file.absolute(), split, None, imitates=True)[0].tasks if one.has_gold]
        if not tasks:
            raise DataError(f"{file} has no question with a gold query and a database")
        return tasks

    def _stage(self, name: str, make: Callable[[], Json]) -> None:
        if name not in self._result:
            say(f"{name} ...")
            began = time.monotonic()
            self._result[name] = make() | {"seconds": round(time.monotonic() - began)}
            replace_text(self._file, json.dumps(self._result, indent=1) + "\n")
            say(f"{name}: {json.dumps(self._result[name])}")

    def _round(self, name: str, project: Path, batch: Sequence[SqlTask], *, copy: bool) -> None:
        def ask() -> Json:
            if copy:
                copy_project(self._output / "start", project)
            return give_feedback(project, batch, self._arguments.feedback)

        self._stage(f"{name}: feedback", ask)
        self._stage(f"{name}: improve", partial(self._improve, project))

    def _train(self, project: Path, lines: Iterable[Json], minutes: float) -> Json:
        shutil.rmtree(project, ignore_errors=True)
        file = project.with_suffix(".jsonl")
        write_lines(file, ({key: one[key] for key in one if key != "database"} for one in lines))
        # A named start: the replay must not depend on this machine's speed.
        given = ("--db", str(self._database), "--questions", str(file), "--model", START)
        self._call(project, "operate.new", str(project), *given)
        settings = (f"config={project / SETTINGS}", f"pipeline.minutes={minutes}", *self._arguments.settings)
        return {"said": self._call(project, "trainer", *settings)}

    def _improve(self, project: Path) -> Json:
        before, settings = current_version(project), self._arguments.settings
        said = self._call(project, "operate.improve", str(project), f"--minutes={self._arguments.minutes}", *settings)
        return {"replaced": current_version(project).number != before.number, "said": said}

    def _call(self, project: Path, module: str, *arguments: str) -> str:
        """Runs a command. Returns the last line of the project's log."""
        log = project.with_suffix(".log")
        with log.open("ab") as file:
            code = subprocess.run(module_command(module, *arguments), stdout=file, stderr=file, check=False).returncode
        last = log.read_text(encoding="utf-8", errors="replace").rstrip().rpartition("\n")[2]
        if code:
            raise QuorumError(f"{module} ended with exit code {code}, see {log}: {last}")
        return last


def copy_project(source: Path, target: Path) -> None:
    """Weights are never written again, so the copy shares them."""

    def copy(file: str, to: str) -> None:
        if file.endswith((".safetensors", ".pt")):
            os.link(file, to)
        else:
            shutil.copy2(file, to)

    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, copy_function=copy)
