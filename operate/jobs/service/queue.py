"""The jobs of a service, and what users do to them: submit, stop and resume. The dispatcher does the rest.

Guarantees: a call returns after its change is on the disk, and may be repeated without a second effect. At most one
unfinished job writes to a run.
"""

import logging
import os
import time
from itertools import count
from pathlib import Path

from conf.buckets import bucket_key
from conf.errors import QuorumError
from conf.web.run_address import make_plain
from operate.jobs.resuming import is_continued
from operate.jobs.service.job_files import JobFiles, locate_results
from operate.jobs.service.messages import Order, Submission
from operate.jobs.service.store import JobRecord, JobStore, Outcome
from operate.jobs.service.uploads import INPUTS, MAX_UPLOAD_BYTES, Uploads
from records.index.job_models import JOBS, OWN_FILES
from records.index.register import record_stopped
from records.run_folder import has_rows

logger = logging.getLogger(__name__)


class JobRefused(QuorumError):
    """The request conflicts with a job or a run."""


class JobQueue:
    """Any thread may call the methods. They raise QuorumError and OSError."""

    def __init__(self, folder: Path, *, max_upload_bytes: int = MAX_UPLOAD_BYTES) -> None:
        self.folder = folder
        self.uploads = Uploads(folder / OWN_FILES / "uploads", folder / INPUTS, max_bytes=max_upload_bytes)
        self.store = JobStore(folder / JOBS)

    def open_files(self, job: JobRecord) -> JobFiles:
        return JobFiles(self.folder / OWN_FILES / "jobs", job)

    def submit(self, identity: str, submission: Submission) -> JobRecord:
        """The submitter chooses the id, so that a repeated request finds its job."""
        self.uploads.find(submission.package)
        if submission.inputs is not None:
            self.uploads.lay_out_inputs(submission.inputs)
        with self.store.lock:
            known = self.store.find(identity)
            if known is not None:
                if known.submission != submission:
                    raise JobRefused(f"another job has the id {identity}")
                return known
            job = JobRecord(
                id=identity,
                submission=submission,
                run_name=self._name_run(submission),
                sequence=self._count_next(),
                submitted_s=time.time(),
            )
            self._refuse_used_run(job)
            self._refuse_earlier_results(job)
            return self.store.put(job)

    def stop(self, identity: str, order: Order) -> JobRecord:
        """A job with a driver ends a little later, when that has saved a checkpoint. An ended job stays as it is."""
        with self.store.lock:
            job = self._get(identity)
            if job.outcome is not None or job.stopped_by is not None or order.request in job.orders:
                return job
            job = self.store.update(identity, stopped_by=order.by, orders=_add_order(job, order))
            self.open_files(job).note(f"{order.by} stops the job")
            return job if job.has_driver else self.end(job, "STOPPED", f"stopped by {order.by}")

    def resume(self, identity: str, order: Order) -> JobRecord:
        """Puts an ended job at the end of the queue, with the source code and inputs that it had."""
        with self.store.lock:
            job = self._get(identity)
            if order.request in job.orders:
                return job
            if job.outcome is None:
                raise JobRefused(f"{job.id} has not ended: stop it before it is resumed")
            self._refuse_used_run(job)
            if job.submission.kind == "benchmark" and job.outcome == "SUCCEEDED":
                raise JobRefused(f"{job.id} has its scores, so there is nothing to resume")
            if self.uploads.list_missing([job.submission.package]):
                raise JobRefused(f"the files of {job.id} were removed: submit its command again, with resume=auto")
            self.open_files(job).note(f"{order.by} resumes the job")
            return self.store.update(
                identity,
                sequence=self._count_next(),
                outcome=None,
                ended_s=None,
                message="",
                stopped_by=None,
                fruitless=0,
                orders=_add_order(job, order),
            )

    def end(self, job: JobRecord, outcome: Outcome, message: str) -> JobRecord:
        """Records the end of a job, whose driver has ended."""
        with self.store.lock:
            files = self.open_files(job)
            if outcome != "SUCCEEDED":
                files.note(message)
            if outcome != "SUCCEEDED" and job.attempt + job.has_driver > 1:
                _record_killed_run(job, message)
            return self.close_attempt(job, outcome=outcome, message=message, ended_s=time.time())

    def close_attempt(self, job: JobRecord, **changes: object) -> JobRecord:
        """Records that the job has no driver any more, together with `changes`."""
        files = self.open_files(job)
        attempt = job.attempt + 1 if job.has_driver else job.attempt
        changes |= {"attempt": attempt, "has_driver": False, "parking": False, "progress": files.read_progress()}
        closed = self.store.update(job.id, **changes)
        files.give_up_attempt()
        return closed

    def _get(self, identity: str) -> JobRecord:
        job = self.store.find(identity)
        assert job is not None, "no job is ever removed"
        return job

    def _count_next(self) -> int:
        return 1 + max((job.sequence for job in self.store.list_jobs()), default=0)

    def _name_run(self, submission: Submission) -> str:
        """Runs in different folders may have one name. The later ones get a number in their address."""
        if not os.path.isabs(submission.results) and bucket_key(submission.results) is None:
            raise JobRefused(f"the results need an absolute path on the head, and not {submission.results}")
        names = {os.path.normpath(job.submission.results): job.run_name for job in self.store.list_jobs()}
        plain, taken = make_plain(submission.run), set(names.values())
        candidates = (plain if number == 1 else f"{plain}-{number}" for number in count(1))
        return names.get(os.path.normpath(submission.results)) or next(name for name in candidates if name not in taken)

    def _refuse_used_run(self, job: JobRecord) -> None:
        for other in self.store.list_unfinished():
            if other.run_name == job.run_name:
                raise JobRefused(
                    f"{job.submission.results} is in use by the job {other.id} of {other.submission.submitter}: "
                    f"wait for its end, or choose another {_name_setting(job)}"
                )

    def _refuse_earlier_results(self, job: JobRecord) -> None:
        """The driver refuses them too. But after an interruption, it would take them for its own."""
        submission = job.submission
        if submission.kind == "benchmark" and self.open_files(job).has_scores:
            raise JobRefused(f"{submission.results} holds earlier results: choose another output")
        is_new_run = submission.kind == "training" and not is_continued(submission.arguments)
        if is_new_run and bucket_key(submission.results) is None and has_rows(Path(submission.results)):
            raise JobRefused(
                f"{submission.results} holds a run: continue it with resume=auto, or choose another run.name"
            )


def _name_setting(job: JobRecord) -> str:
    return "output" if job.submission.kind == "benchmark" else "run.name"


def _add_order(job: JobRecord, order: Order) -> tuple[str, ...]:
    return job.orders if order.request is None else (*job.orders, order.request)


def _record_killed_run(job: JobRecord, cause: str) -> None:
    """A driver that was killed has written no summary, so its run would stay "running" in the index."""
    try:
        record_stopped(locate_results(job.submission.results), cause)
    except (QuorumError, OSError) as error:
        logger.warning(f"the end of {job.submission.results} could not be recorded: {error}")
