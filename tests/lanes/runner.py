"""Runs jobs side by side in lanes, and shows their output as it comes.

The lanes take the jobs in their order. One more lane takes only light jobs, and so uses the time in which jobs of many
processes wait. A job that fails stops no other.
"""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from tests.lanes.parts import ROOT, Job

LOOK_S = 0.25
STOP_S = 20.0


@dataclass(frozen=True)
class Ended:
    job: Job
    code: int
    seconds: float


class Running:
    """The process of a job. It writes to a file, because what a test has killed may hold a pipe open."""

    def __init__(self, job: Job, logs: Path) -> None:
        self._job, self._log = job, logs / f"{job.name}.log"
        self._shown, self._begun = 0, time.monotonic()
        # Threads that spin while they wait would take the core of another lane.
        variables = os.environ | {"PYTHONUNBUFFERED": "1", "OMP_WAIT_POLICY": "PASSIVE", "OPENBLAS_NUM_THREADS": "1"}
        with self._log.open("wb") as log:
            # Linux divides the cores between sessions first, so Ray's niced actors keep their share beside another job.
            self._process = subprocess.Popen(
                job.command,
                cwd=ROOT,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self._say("begins")

    def poll(self) -> Ended | None:
        """Shows the new lines. None while the job runs."""
        code = self._process.poll()
        with self._log.open("rb") as log:
            log.seek(self._shown)
            new = log.read()
        whole = new[: new.rfind(b"\n") + 1] if code is None else new
        self._shown += len(whole)
        for line in whole.decode(errors="replace").splitlines():
            self._say(line)
        if code is None:
            return None
        ended = Ended(self._job, code, time.monotonic() - self._begun)
        self._say(f"ends with code {code} after {ended.seconds:.0f} s")
        return ended

    def stop(self) -> None:
        """As Ctrl-C does, so that fixtures end what they have started."""
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGINT)
        try:
            self._process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            os.killpg(self._process.pid, signal.SIGKILL)

    def _say(self, line: str) -> None:
        sys.stdout.write(f"[{self._job.name}] {line}\n")
        sys.stdout.flush()


def run_jobs(jobs: Sequence[Job], *, lanes: int, logs: Path) -> list[Ended]:
    """Runs all jobs, and returns them in the order of their ends. Each leaves its output in `logs`."""
    waiting, running, ended = list(jobs), dict[int, Running](), []
    try:
        while waiting or running:
            for lane in range(lanes + 1):
                if lane in running and (done := running[lane].poll()) is not None:
                    ended.append(done)
                    del running[lane]
                fitting = [job for job in waiting if lane < lanes or job.light]
                if lane not in running and fitting:
                    waiting.remove(fitting[0])
                    running[lane] = Running(fitting[0], logs)
            time.sleep(LOOK_S)
    finally:
        for one in running.values():
            one.stop()
    return ended
