"""Gathers what is going on in jobs: their resources, their progress, and what they wait for.

If the cluster does not tell one of these, stderr says so, and the jobs are still listed.
"""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from typing import Any

from conf.terminal import say
from operate.jobs.client import CODE, FOLDER, JobInfo, JobsClient, JobsUnavailable, JobUnknown
from operate.jobs.progress import Progress, read_progress
from rollout.reservations import WAITING, Reservation, Resources, describe_resources, read_wait

PARALLEL_REQUESTS = 8


@dataclass(frozen=True, kw_only=True, slots=True)
class JobOverview:
    job: JobInfo
    resources: Resources
    """What the job holds or waits for now."""
    waiting: str | None
    """A sentence that says for what the job waits; None if it does not wait."""
    progress: Progress

    @property
    def state(self) -> str:
        """Ray's status in lower case, or "waiting": for Ray, a job runs as soon as its driver does."""
        return "waiting" if self.waiting else self.job.status.lower()

    def as_json(self) -> dict[str, Any]:
        job = self.job
        return {
            "id": job.id,
            "run": job.run,
            "submitter": job.submitter,
            "state": self.state,
            "status": job.status,
            "waiting": self.waiting,
            "resources": dict(self.resources),
            **asdict(self.progress),
            "started_s": job.started_s,
            "ended_s": job.ended_s,
            "results": job.metadata.get(FOLDER),
            "code": job.metadata.get(CODE),
            "command": job.entrypoint,
            "message": job.message,
        }


def inspect_jobs(client: JobsClient, jobs: Sequence[JobInfo], *, with_progress: bool = True) -> list[JobOverview]:
    """An overview of each job, in order. Without progress, only the logs of jobs that may wait are downloaded."""
    reservations = {} if all(job.ended for job in jobs) else _fetch_reservations(client)

    def inspect(job: JobInfo) -> JobOverview:
        reservation = None if job.ended else reservations.get(job.id)
        may_wait = job.status == "RUNNING" and not (reservation and reservation.granted)
        log = _fetch_log(client, job) if may_wait or with_progress else ""
        return JobOverview(
            job=job,
            resources=reservation.resources if reservation else {},
            waiting=_describe_wait(log, reservation) if may_wait else None,
            progress=read_progress(log),
        )

    with ThreadPoolExecutor(PARALLEL_REQUESTS) as pool:
        return list(pool.map(inspect, jobs))


def _describe_wait(log: str, reservation: Reservation | None) -> str | None:
    sentence = read_wait(log)
    if sentence is None and reservation is not None:  # the job has not said yet who holds them
        return WAITING + describe_resources(reservation.resources)
    return sentence


def _fetch_reservations(client: JobsClient) -> dict[str, Reservation]:
    try:
        return client.reservations()
    except (JobsUnavailable, JobUnknown) as error:
        say(f"the resources of the jobs are not known: {error}")
        return {}


def _fetch_log(client: JobsClient, job: JobInfo) -> str:
    try:
        return client.logs(job.id)
    except (JobsUnavailable, JobUnknown) as error:
        say(f"the progress of {job.id} is not known: {error}")
        return ""
