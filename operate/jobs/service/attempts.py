"""Follows the present attempt of each job on Ray, and decides what its end means for the job.

A job fails only if its own command has failed while Ray was well. Every other end that no user has asked for is an
interruption, after which the job keeps its place and goes on from its checkpoint.
"""

import logging
from collections.abc import Callable
from pathlib import Path
from typing import Protocol

from conf.buckets import bucket_key
from conf.web.run_address import RUN_ADDRESS, SERVICE_ADDRESS, RunAddress
from operate.jobs.client import SERVICE_JOB, JobInfo, JobUnknown, RayJob
from operate.jobs.resuming import continued
from operate.jobs.service.queue import JobQueue
from operate.jobs.service.store import JobRecord
from operate.jobs.submit import describe_job, write_command
from records import job_driver
from rollout.turns import TURN_FOLDER

logger = logging.getLogger(__name__)

MAX_FRUITLESS = 5
"""A job ends at so many interruptions in a row without progress."""
SETTLE_S = 3.0
"""A failure counts if Ray still reports it so much later. A head that is going down makes its drivers fail too."""
_SIGNALLED = 128


class Cluster(Protocol):
    """Ray's Jobs API, as `JobsClient` offers it. Methods raise JobsUnavailable, and JobUnknown for an unknown id.

    >>> cluster: Cluster = JobsClient("http://127.0.0.1:8265")  # doctest: +SKIP
    """

    address: str

    def job(self, identity: str) -> JobInfo: ...

    def start(self, job: RayJob, package: Path) -> None: ...

    def stop(self, identity: str) -> bool: ...

    def answers(self) -> bool: ...


class Attempts:
    def __init__(self, queue: JobQueue, cluster: Cluster, clock: Callable[[], float]) -> None:
        self._queue, self._cluster, self._clock = queue, cluster, clock
        self._failed_at: dict[str, float] = {}

    def follow(self, job: JobRecord) -> None:
        """Starts, stops or closes the attempt of a job that has a driver. Raises QuorumError and OSError."""
        files = self._queue.open_files(job)
        if files.has_succeeded:
            self._queue.end(job, "SUCCEEDED", "")
            return
        try:
            on_ray = self._cluster.job(job.ray_id)
        except JobUnknown:
            if files.has_begun or job.stopped_by is not None:
                self._close(job, None)
            else:
                self._start(job)
            return
        if on_ray.ended:
            self._close(job, on_ray)
        elif job.stopped_by is not None or job.parking:
            self._cluster.stop(job.ray_id)
        else:
            self._queue.store.update(job.id, progress=files.read_progress())

    def _start(self, job: JobRecord) -> None:
        submission, folder = job.submission, self._queue.open_files(job).attempt
        folder.mkdir(parents=True, exist_ok=True)
        arguments = submission.arguments if job.attempt == 1 else continued(submission.module, submission.arguments)
        plain = describe_job(
            job.id,
            command=[submission.python, submission.module, *arguments],
            name=submission.run,
            folder=submission.results,
            code=submission.code,
            submitter=submission.submitter,
        )
        variables = {TURN_FOLDER: str(folder), SERVICE_ADDRESS: submission.service}
        if bucket_key(submission.results) is None and submission.kind != "other":  # a project has no address
            variables[RUN_ADDRESS] = str(RunAddress(service=submission.service, run=job.run_name))
        driver = write_command(submission.python, job_driver.__name__, str(folder))
        attempt = RayJob(
            id=job.ray_id,
            entrypoint=f"{driver} {plain.entrypoint}",
            variables=plain.variables | variables,
            metadata=plain.metadata | {SERVICE_JOB: job.id},
        )
        self._cluster.start(attempt, self._queue.uploads.find(submission.package))

    def _close(self, job: JobRecord, on_ray: JobInfo | None) -> None:
        """`on_ray` is None if Ray has forgotten the attempt."""
        with self._queue.store.lock:
            job = self._queue.store.find(job.id) or job  # a user may have stopped it meanwhile
            files = self._queue.open_files(job)
            status = on_ray.status if on_ray else None
            has_scores = job.submission.kind == "benchmark" and files.has_scores
            if status == "SUCCEEDED" or files.has_succeeded or (has_scores and not _has_failed(on_ray)):
                self._queue.end(job, "SUCCEEDED", "")
            elif job.stopped_by is not None:
                self._queue.end(job, "STOPPED", f"stopped by {job.stopped_by}")
            elif job.parking:
                files.note("the job goes on waiting without its driver, to make room on the head")
                self._queue.close_attempt(job)
            elif status == "STOPPED":
                self._queue.end(job, "STOPPED", "stopped through Ray's own address")
            elif on_ray is None:
                self._interrupt(job, "Ray's head was restarted")
            elif not _has_failed(on_ray):
                self._interrupt(job, _describe_loss(on_ray))
            elif self._clock() - self._failed_at.setdefault(job.ray_id, self._clock()) >= SETTLE_S:
                del self._failed_at[job.ray_id]
                self._queue.end(job, "FAILED", f"failed with exit code {on_ray.exit_code}: {_last_line(on_ray)}")

    def _interrupt(self, job: JobRecord, cause: str) -> None:
        files = self._queue.open_files(job)
        work = files.measure_work()
        gains = {measure: amount for measure, amount in work.items() if amount > job.furthest.get(measure, 0)}
        was_working = files.read_request().phase in ("preparing", "holding")
        fruitless = 0 if gains else job.fruitless + int(was_working)
        counts = {"interruptions": job.interruptions + 1, "fruitless": fruitless, "furthest": job.furthest | gains}
        logger.info(f"{job.id} was interrupted: {cause}")
        if fruitless < MAX_FRUITLESS:
            files.note(f"the job was interrupted, and keeps its place: {cause}")
            self._queue.close_attempt(job, **counts)
        else:
            reason = f"interrupted {fruitless} times in a row without progress; the last time, {cause}"
            self._queue.end(self._queue.store.update(job.id, **counts), "FAILED", reason)


def _has_failed(on_ray: JobInfo | None) -> bool:
    """Whether the command itself has ended with an error."""
    return on_ray is not None and on_ray.status == "FAILED" and 0 < (on_ray.exit_code or 0) <= _SIGNALLED


def _describe_loss(on_ray: JobInfo) -> str:
    if on_ray.exit_code is None:
        return f"Ray lost its driver ({_last_line(on_ray)})"
    return f"its driver was ended by signal {abs(on_ray.exit_code) % _SIGNALLED}"


def _last_line(on_ray: JobInfo) -> str:
    """Ray's message about a failed command ends with the last lines of its output."""
    return "".join(on_ray.message.strip().splitlines()[-1:])[:1000] or "no reason is known"
