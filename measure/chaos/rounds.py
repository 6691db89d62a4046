"""Fault: `quorum improve` is killed while it trains. The former model must stay, and the next round must work."""

import json
import subprocess
import time
from pathlib import Path

import psutil

from conf.runtime.errors import QuorumError
from conf.runtime.processes import module_command
from conf.schema.data import DemoData
from conf.schema.measure import FaultName
from curation.folders import write_lines
from measure.chaos.ledgers import read_ledger
from measure.chaos.scene import TrainerRun, TrialFailed
from measure.chaos.trial import PASSED, SMALL, TRAINER, Lab, Row
from records.project_paths import SETTINGS
from records.run.checkpoint import check_whole, finished_checkpoints
from records.run.run_folder import CHECKPOINTS
from records.versions import current_version, list_versions
from rollout.tasks import load_tasks

ROUND_FAULT: FaultName = "improve_dies"
_SIZES = ("data.", "model.")
_PROJECT = {
    "defaults": [{"experiment": "quickstart"}, {"data": "jsonl"}],
    "data": {"train": "${here}/train.jsonl", "heldout": "${here}/heldout.jsonl"},
    "model": {"layers": 2},
    "run": {"name": "first", "dir": "${here}/runs"},
    "sft": {"cache": "${here}/runs/.cache/sft"},
}


def kill_round(lab: Lab) -> Row:
    """Causes the fault in a project of the demo's questions. The result is a row in every case."""
    trial = _Trial(lab)
    try:
        trial.train()
        trial.kill()
        status = PASSED
    except (QuorumError, psutil.Error, subprocess.SubprocessError, OSError) as error:
        status = f"failed: {error}"
    return Row(
        fault=ROUND_FAULT,
        injected_at_step=trial.killed_at,
        detected_s=None,
        recovered_s=trial.recovered_s,
        steps_done=max((one.step for one in read_ledger(trial.runs / "improve-002" / "ledger.jsonl")), default=0),
        steps_requested=lab.config.steps,
        groups_lost=0,
        groups_trained_twice=0,
        status=status,
    )


class _Trial:
    """Its methods raise TrialFailed."""

    def __init__(self, lab: Lab) -> None:
        self._lab, self._project = lab, lab.clear(ROUND_FAULT)
        self.runs, self.killed_at = self._project / "runs", 0
        self.recovered_s: float | None = None
        small = (one for one in SMALL if not one.startswith((*_SIZES, "experiment=")))
        self._settings = (*small, f"seed={lab.config.seed}", *lab.config.settings)

    def train(self) -> None:
        """Trains the first version, and adds lines as feedback would."""
        tasks = load_tasks(DemoData(root=str(self._lab.place / "demo"), train_size=64, heldout_size=12))
        train, heldout = (
            [{"question": one.question, "sql": one.gold_sqls[0], "database": one.databases[0]} for one in part]
            for part in (tasks.train, tasks.heldout)
        )
        self._project.mkdir()
        (self._project / SETTINGS).write_text(json.dumps(_PROJECT), encoding="utf-8")
        write_lines(self._project / "train.jsonl", train[: len(train) // 2])
        write_lines(self._project / "heldout.jsonl", heldout)
        with self._open([*TRAINER, f"config={self._project / SETTINGS}"], "first", 1) as run:
            run.start()
            _expect(run.wait() == 0, f"the first training failed: see {run.log}")
        write_lines(self._project / "train.jsonl", train)

    def kill(self) -> None:
        project, config = self._project, self._lab.config
        former, lines = current_version(project), (project / "train.jsonl").read_bytes()
        # The lines are right, and a model this small gives the checks on them nothing to go by.
        command = module_command("operate.improve", str(project), "--trust")
        with self._open(command, "improve-001", config.steps) as run:
            run.start()
            run.until_step(config.at_step)
            run.remember()
            run.process.kill()
            began, self.killed_at = time.monotonic(), run.step
            run.wait()
            _expect(current_version(project) == former, "the killed round has changed the current version")
            check_whole(former.checkpoint)
            _expect(not (left := run.left_behind()), f"processes were left behind: {left}")
        sides = (project / "sides.json").read_bytes()
        with self._open(command, "improve-002", config.steps) as run:
            run.start()
            run.until(lambda: run.step > 0, "a step of the next round")
            self.recovered_s = time.monotonic() - began
            _expect(run.wait() == 0 and run.logged("the current model"), f"the next round failed: see {run.log}")
        _expect((project / "sides.json").read_bytes() == sides, "questions have changed sides")
        _expect((project / "train.jsonl").read_bytes() == lines, "train.jsonl was changed")
        _expect(not finished_checkpoints(self.runs / "improve-001" / CHECKPOINTS), "the killed round's weights remain")
        for version in list_versions(project):
            check_whole(version.checkpoint)

    def _open(self, command: list[str], name: str, steps: int) -> TrainerRun:
        return TrainerRun(
            [*command, *self._settings, f"pipeline.steps={steps}"],
            folder=self.runs / name,
            log=Path(f"{self._project}.log"),
            limit_s=self._lab.config.run_timeout_s,
        )


def _expect(holds: bool, problem: str) -> None:
    if not holds:
        raise TrialFailed(problem)
