"""The loop of the service: it follows the drivers on Ray, answers their requests, and starts the next ones."""

import logging
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import replace

from conf.errors import QuorumError
from operate.jobs.client import JobsUnavailable
from operate.jobs.service.attempts import Attempts, Cluster
from operate.jobs.service.order import Standing, choose_launches, reply_to, split_aside
from operate.jobs.service.queue import JobQueue
from operate.jobs.service.store import JobRecord
from rollout.turns import Request

logger = logging.getLogger(__name__)

TICK_S = 0.25
RAY_EVERY_S = 2.0
"""Pause between two looks at the drivers on Ray."""
PREPARE_S = 300.0
"""Later jobs wait so long for a driver to ask for its turn. It may be searching for queries, for an hour."""
PARK_S = 1800.0
"""A parked job gets a driver again when a wait of its kind has ended, and after so long at the latest."""
REFUSED_S = 600.0
"""A job fails if Ray answers, and yet it cannot be started for so long."""


class Dispatcher:
    """One thread calls `run` or `step`. The others read `standings`, `requests` and `trouble`."""

    def __init__(self, queue: JobQueue, cluster: Cluster, clock: Callable[[], float] = time.monotonic) -> None:
        self._queue, self._cluster, self._clock = queue, cluster, clock
        self._attempts = Attempts(queue, cluster, clock)
        self.standings: dict[str, Standing] = {}
        self.requests: dict[str, Request] = {}
        """What the drivers have last said."""
        self.trouble: str | None = None
        """Why Ray cannot be used at present."""
        self._next_look = clock()
        self._preparing_since: dict[str, float] = {}
        """By the Ray job."""
        self._refused_since: dict[str, float] = {}
        self._parked: dict[str, tuple[float, str | None]] = {}
        """Since when, and why."""
        self._aside: set[str] = set()

    def run(self, stop: threading.Event) -> None:
        """Goes on over a full disk, since the jobs may outlast it."""
        told = None
        while not stop.wait(TICK_S):
            try:
                self.step()
                told = None
            except (QuorumError, OSError) as error:
                if str(error) != told:
                    logger.warning(f"{error}; trying again")
                told = str(error)

    def step(self) -> None:
        """Raises QuorumError and OSError if the service's folder cannot be used."""
        if self._clock() >= self._next_look:
            self._follow_attempts()
            self._next_look = self._clock() + RAY_EVERY_S
        queue = self._read_standings()
        if self._park(queue):
            queue = self._read_standings()
        for standing in queue:
            if standing.serial:
                self._reply(standing, queue)
        for identity in choose_launches(queue):
            self._launch(identity)

    def _follow_attempts(self) -> None:
        trouble = None
        for job in self._queue.store.list_unfinished():
            if not job.has_driver:
                continue
            try:
                self._attempts.follow(job)
                self._refused_since.pop(job.id, None)
            except (QuorumError, OSError) as error:  # the fault of one job must not hold up the others
                if isinstance(error, JobsUnavailable) and not self._cluster.answers():
                    trouble = str(error)
                    self._refused_since.clear()
                    break
                self._note_refusal(job, str(error))
        if (trouble is None) != (self.trouble is None):
            logger.info(f"{trouble}; the jobs wait" if trouble else f"Ray answers at {self._cluster.address}")
        self.trouble = trouble

    def _note_refusal(self, job: JobRecord, reason: str) -> None:
        files = self._queue.open_files(job)
        if job.id not in self._refused_since:
            files.note(f"{reason}; trying again")
        since = self._refused_since.setdefault(job.id, self._clock())
        if self._clock() - since >= REFUSED_S and not files.has_begun:
            del self._refused_since[job.id]
            self._queue.end(job, "FAILED", f"it could not be started for {REFUSED_S:g} s: {reason}")

    def _read_standings(self) -> list[Standing]:
        jobs = self._queue.store.list_unfinished()
        self.requests = {job.id: self._queue.open_files(job).read_request() for job in jobs if job.has_driver}
        preparing = [job for job in jobs if job.has_driver and self._is_preparing(job)]
        self._preparing_since = {job.ray_id: self._preparing_since.get(job.ray_id, self._clock()) for job in preparing}
        self._parked = {job.id: self._parked[job.id] for job in jobs if job.id in self._parked}
        queue: list[Standing] = []
        earlier_runs: set[str] = set()
        for job in jobs:
            queue.append(self._place_driver(job) if job.has_driver else self._place_waiting(job, earlier_runs))
            earlier_runs.add(job.run_name)
        self.standings = {standing.job: standing for standing in queue}
        return queue

    def _is_preparing(self, job: JobRecord) -> bool:
        """The time in which Ray is down, or has not begun the driver, does not count."""
        return self.requests[job.id].phase == "preparing" and self._queue.open_files(job).has_begun

    def _place_driver(self, job: JobRecord) -> Standing:
        request = self.requests[job.id]
        if job.parking:
            return Standing(job=job.id, phase="deferred", reason=request.reason)
        is_working = request.phase == "holding" or (not job.submission.reserves and job.ray_id in self._preparing_since)
        if is_working and job.started_s is None:
            self._queue.store.update(job.id, started_s=time.time())
        preparing_s = self._clock() - self._preparing_since.get(job.ray_id, self._clock())
        return Standing(
            job=job.id,
            phase=request.phase,
            is_expected=job.submission.reserves and preparing_s < PREPARE_S,
            shape=request.shape,
            serial=request.serial,
            reason=request.reason,
        )

    def _place_waiting(self, job: JobRecord, earlier_runs: set[str]) -> Standing:
        deferred = Standing(job=job.id, phase="deferred")
        if awaited := sorted(earlier_runs.intersection(job.submission.after)):
            return replace(deferred, reason=f"the end of the run {awaited[0]}")
        since, reason = self._parked.get(job.id, (None, None))
        if since is not None and self._clock() - since < PARK_S:
            return replace(deferred, reason=reason)
        return Standing(job=job.id, phase="queued", is_expected=job.submission.reserves)

    def _park(self, queue: Sequence[Standing]) -> bool:
        """Returns whether the standings have changed."""
        kept, surplus = split_aside(queue)
        aside = {standing.job for standing in (*kept, *surplus)}
        has_wait_ended = bool(self._parked and self._aside - aside)
        if has_wait_ended:
            self._parked.clear()
        self._aside = {standing.job for standing in kept}
        for standing in surplus:
            self._queue.store.update(standing.job, parking=True)
            self._parked[standing.job] = (self._clock(), standing.reason)
        return has_wait_ended or bool(surplus)

    def _reply(self, standing: Standing, queue: Sequence[Standing]) -> None:
        job = self._queue.store.find(standing.job)
        # A driver that is told to stop must not start meanwhile.
        if job is not None and job.stopped_by is None:
            self._queue.open_files(job).reply(reply_to(standing, queue))

    def _launch(self, identity: str) -> None:
        with self._queue.store.lock:
            job = self._queue.store.find(identity)
            if job is not None and job.outcome is None:
                self._queue.store.update(identity, has_driver=True)
                self._parked.pop(identity, None)
                self._next_look = self._clock()
