"""Runs a training in its own process and watches its ledger, log and processes. Also defines what a fault is: the
settings it needs, how it is caused, and how the run should react.
"""

import contextlib
import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import psutil

from conf.runtime.errors import QuorumError
from conf.runtime.events import EventKind
from records.files import Json, read_rows
from records.run.events import EVENTS

POLL_S = 0.02
WAIT_S = 0.2
STOP_S = 90.0
"""Longest wait for processes that should have ended, seconds. Ray's agents need a while to notice that their head was
killed."""


class TrialFailed(QuorumError):
    """A run did not react to a fault as it should."""


class TrainerRun:
    """A running training. Use it as a context manager: leaving it ends all processes that are left."""

    def __init__(self, command: Sequence[str], *, folder: Path, log: Path, limit_s: float) -> None:
        """`folder` is the run folder, and `limit_s` the longest wait for the next step or for any other event of the
        run.
        """
        self.folder = folder
        self.log = log
        self._command = list(command)
        self._limit_s = limit_s
        self._process: subprocess.Popen[bytes] | None = None
        self._seen: dict[int, psutil.Process] = {}

    def start(self, *settings: str) -> None:
        """Starts the run, or continues it if resume=auto is in `settings`."""
        with self.log.open("ab") as file:
            self._process = subprocess.Popen(
                [*self._command, *settings],
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=subprocess.STDOUT,
                env=os.environ | {"PYTHONUNBUFFERED": "1"},
                start_new_session=True,
            )

    @property
    def process(self) -> psutil.Process:
        assert self._process is not None, "the run has not been started"
        return psutil.Process(self._process.pid)

    @property
    def exit_code(self) -> int | None:
        """None while it runs. Negative: the signal that ended it."""
        return None if self._process is None else self._process.poll()

    @property
    def step(self) -> int:
        """The last optimizer step in the ledger."""
        ledger = self.folder / "ledger.jsonl"
        if not ledger.is_file():
            return 0
        rows = ledger.read_bytes().splitlines(keepends=True)
        whole = [row for row in rows if row.endswith(b"\n")]
        return int(json.loads(whole[-1])["step"]) if whole else 0

    def logged(self, text: str, *, since: int = 0) -> bool:
        """Whether the log contains `text` after its first `since` bytes."""
        return text in self.log.read_bytes()[since:].decode(errors="replace")

    def log_size(self) -> int:
        return self.log.stat().st_size

    def events(self) -> list[Json]:
        """The events in the run's events.jsonl so far."""
        return list(read_rows(self.folder / EVENTS))

    def reports(self, kind: EventKind, *, since: int, why: str = "") -> bool:
        """Whether there is such an event after the first `since`, with `why` in its sentence."""
        return any(event["kind"] == kind and why in event["why"] for event in self.events()[since:])

    def actors(self, title: str) -> list[psutil.Process]:
        """Running Ray actors of this class, in this run or in a cluster that this process has started."""
        return [each for each in self.descendants() if command_of(each).startswith(f"ray::{title}")]

    def executors(self) -> list[psutil.Process]:
        """SQLite processes of the reward actors."""
        children = [child for actor in self.actors("RewardActor") for child in _children(actor)]
        return [child for child in children if "querying.sql.sqlite.sandbox" in command_of(child)]

    def descendants(self) -> list[psutil.Process]:
        """All processes that were started from this one, except zombies."""
        self.remember()
        return [each for each in _children(psutil.Process()) if not _is_zombie(each)]

    def remember(self) -> None:
        """Records the run's own processes, which must end with it."""
        if self.exit_code is None:
            self._seen.update({each.pid: each for each in _children(self.process)})

    def until(self, true: Callable[[], bool], what: str) -> float:
        """Waits until something is true. Returns the seconds. Raises TrialFailed when the run ends before, or when
        nothing happens in time.
        """
        begun = time.monotonic()
        while not true():
            if self.exit_code is not None and not true():
                raise TrialFailed(f"the run ended with exit code {self.exit_code} before {what}: see {self.log}")
            if time.monotonic() - begun > self._limit_s:
                raise TrialFailed(f"{what} was not seen within {self._limit_s:g} s: see {self.log}")
            time.sleep(POLL_S)
        return time.monotonic() - begun

    def until_step(self, step: int) -> None:
        """Waits for this step, however many come before it. Raises TrialFailed when the run ends or stands still."""
        reached = any(seen >= step for seen in self.follow(POLL_S))
        if not reached and self.step < step:
            raise TrialFailed(f"the run ended with exit code {self.exit_code} before step {step}: see {self.log}")

    def wait(self) -> int:
        """Waits for the exit code. Raises TrialFailed when the run stands still."""
        assert self._process is not None
        for _ in self.follow(WAIT_S):
            pass
        return self._process.wait()

    def follow(self, every_s: float) -> Iterator[int]:
        """Yields the run's step until it ends. Raises TrialFailed when it neither makes a step nor ends in time."""
        step, since = self.step, time.monotonic()
        while self.exit_code is None:
            if self.step != step:
                step, since = self.step, time.monotonic()
            if time.monotonic() - since > self._limit_s:
                raise TrialFailed(f"the run stood still for {self._limit_s:g} s after step {step}: see {self.log}")
            yield step
            time.sleep(every_s)

    def left_behind(self) -> list[str]:
        """Commands of the run's processes that still exist STOP_S after its end. They are then killed."""
        _, alive = psutil.wait_procs(list(self._seen.values()), timeout=STOP_S)
        left = [each for each in alive if each.is_running() and not _is_zombie(each)]
        commands = [command_of(each)[:80] for each in left]
        for each in left:
            with contextlib.suppress(psutil.NoSuchProcess):
                each.kill()
        return commands

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._process is not None and self._process.poll() is None:
            self.remember()
            self._process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(STOP_S)
            self._process.kill()
            self._process.wait()
            self.left_behind()


def command_of(process: psutil.Process) -> str:
    """The command line of a process; empty for one that has ended."""
    try:
        return " ".join(process.cmdline())
    except (psutil.NoSuchProcess, psutil.ZombieProcess):
        return ""


def _children(process: psutil.Process) -> list[psutil.Process]:
    try:
        return process.children(recursive=True)
    except psutil.NoSuchProcess:
        return []


def _is_zombie(process: psutil.Process) -> bool:
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


Noticed = Callable[[], bool]
Allowed = Callable[[TrainerRun], float]
"""Computes the allowed seconds after the run has recovered, because they may depend on what it has written."""


class NotPossible(QuorumError):
    """The fault cannot be caused on this machine."""


def nothing() -> None:
    """For a fault after which nothing needs to be repaired."""


def no_problem(run: TrainerRun) -> str | None:
    """For a fault after which only the counts matter."""
    return None


@dataclass(frozen=True, kw_only=True, slots=True)
class Scene:
    """A fault that is ready to be caused."""

    inject: Callable[[TrainerRun], Noticed | None]
    """Causes the fault, as its last action. Returns a function that says whether the run has noticed; None when the run
    may simply wait."""
    settings: tuple[str, ...] = ()
    """Settings of the trainer."""
    launcher: tuple[str, ...] = ()
    """Words before the trainer's command."""
    exit_code: int | None = None
    """The exit code of the run because of the fault; None: it continues by itself."""
    resumes: bool = True
    """Whether a run that has ended is started again with resume=auto."""
    heal: Callable[[], None] = nothing
    """Ends the fault after the run has noticed it."""
    check: Callable[[TrainerRun], str | None] = no_problem
    """Other problems after the run, in words."""
    at_step: int | None = None
    """Step of the fault, if it differs from the suite's; 0 for a fault from the start."""
    steps: int | None = None
    """Number of steps of the run, if it differs from the suite's."""
    allowed_s: Allowed | None = None
    """Seconds that the fault may cost in addition to a usual step (None: no limit)."""


Opening = Callable[[Path], AbstractContextManager[Scene]]
"""Prepares a fault for a run folder. Raises NotPossible."""
