"""The routes that submit, list, stop and resume jobs, and that take their files."""

from typing import Annotated, Literal

from fastapi import FastAPI, Header, HTTPException, Query, Request
from starlette.requests import ClientDisconnect

from conf.web.service_connection import VERSION_HEADER, describe_versions, read_version
from operate.jobs.service.dispatcher import Dispatcher
from operate.jobs.service.job_record import JobRecord
from operate.jobs.service.messages import (
    About,
    Digest,
    Digests,
    FileStamps,
    JobList,
    JobView,
    LogPart,
    MissingFiles,
    Name,
    Order,
    Shared,
    State,
    Submission,
    WantedFiles,
)
from operate.jobs.service.queue import JobQueue
from operate.jobs.service.uploads import has_same_files
from operate.jobs.service.views import Views

UPLOADS = "/api/uploads/"
_ClientVersion = Annotated[str | None, Header(alias=VERSION_HEADER, description="The version of the client's Quorum.")]
_BYTES = {"content": {"application/octet-stream": {"schema": {"type": "string", "format": "binary"}}}}


def add_job_routes(app: FastAPI, queue: JobQueue, dispatcher: Dispatcher) -> None:
    def find(identity: str) -> JobRecord:
        job = queue.store.find(identity)
        if job is None:
            raise HTTPException(404, f"a job {identity} does not exist")
        return job

    def view(job: JobRecord) -> JobView:
        return Views(queue.store.list_jobs(), dispatcher).view(job)

    @app.put("/api/jobs/{job}", tags=["jobs"])
    def submit_job(job: Name, submission: Submission, version: _ClientVersion = None) -> JobView:
        """Records a job under an id of the submitter's choice. The same request again changes nothing."""
        is_new = queue.store.find(job) is None
        with queue.uploads.submitting(submission):
            record = queue.submit(job, submission)
        if is_new and version != read_version():
            difference = describe_versions(client=version or "of an unknown version", service=read_version())
            queue.open_files(record).note(difference)
        return view(record)

    @app.get("/api/jobs/{job}", tags=["jobs"])
    def read_job(job: str) -> JobView:
        return view(find(job))

    @app.post("/api/jobs/{job}/stop", tags=["jobs"])
    def stop_job(job: str, order: Order) -> JobView:
        """Takes a job out of the queue, or lets it save a checkpoint and end."""
        return view(queue.stop(find(job).id, order))

    @app.post("/api/jobs/{job}/resume", tags=["jobs"])
    def resume_job(job: str, order: Order) -> JobView:
        """Puts an ended job at the end of the queue. It goes on from its last checkpoint."""
        return view(queue.resume(find(job).id, order))

    @app.get("/api/jobs/{job}/log", tags=["jobs"])
    def read_log(job: str, position: int = 0) -> LogPart:
        """Up to 1 MiB of all that the job has printed, from a byte on. A negative position counts from the end."""
        record = find(job)  # first: an ended job has written all of its log
        text, after, is_at_end = queue.open_files(record).read_log(position)
        return LogPart(text=text, position=after, complete=is_at_end and record.outcome is not None)


def add_list_route(app: FastAPI, queue: JobQueue, dispatcher: Dispatcher) -> None:
    @app.get("/api/jobs", tags=["jobs"])
    def list_jobs(
        run: Annotated[str | None, Query(description="A job's id, a run's name, or the name in its address.")] = None,
        search: Annotated[str, Query(description="A part of the id, the run or the submitter.")] = "",
        user: Annotated[str | None, Query(description="The name of the submitter.")] = None,
        state: State | None = None,
        order: Literal["submitted", "queue"] = "submitted",
        offset: Annotated[int, Query(ge=0)] = 0,
        limit: Annotated[int | None, Query(ge=0)] = None,
    ) -> JobList:
        """`order=queue` has the running jobs first, then the queue, then the ended jobs with the newest first."""
        jobs = queue.store.list_jobs()
        views, submitters = Views(jobs, dispatcher), sorted({job.submission.submitter for job in jobs})
        if user is not None:
            jobs = [job for job in jobs if job.submission.submitter == user]
        if run is not None:
            jobs = [job for job in jobs if run in (job.id, job.run, job.run_name)]
        if search:
            jobs = [job for job in jobs if _mentions(job, search)]
        if state is not None:
            jobs = [job for job in jobs if views.read_state(job) == state]
        if order == "queue":
            jobs.sort(key=views.rank)
        shown = [views.view(job) for job in jobs[offset:][:limit]]
        return JobList(total=len(jobs), jobs=shown, submitters=submitters)


def add_upload_routes(app: FastAPI, queue: JobQueue) -> None:
    uploads = queue.uploads
    about = About(version=read_version(), folder=str(queue.folder), max_upload_bytes=uploads.max_bytes)

    @app.get("/api/version", tags=["service"])
    def describe_service() -> About:
        """Ray's dashboard has this route too, so a client learns here which of the two it has reached."""
        return about

    @app.post("/api/inputs/missing", tags=["uploads"])
    def list_missing_files(wanted: WantedFiles) -> MissingFiles:
        """Those of the files that the service lacks. It refuses them if its disk has no room for them."""
        received = uploads.expect(wanted.digests, wanted.sizes)
        return MissingFiles(digests=list(received), received=received)

    @app.post("/api/inputs/shared", tags=["uploads"])
    def compare_files(stamps: FileStamps) -> Shared:
        """Whether the head sees all these files of the submitter at the same paths, so that none need be sent."""
        return Shared(shared=has_same_files(stamps.files))

    @app.put(UPLOADS + "{digest}", tags=["uploads"], openapi_extra={"requestBody": _BYTES})
    async def upload_file(digest: Digest, request: Request, offset: Annotated[int, Query(ge=0)] = 0) -> Digests:
        """Takes a file, or its rest from the byte `offset` on, within the limit that /api/version states."""
        try:
            await uploads.receive(digest, request.stream(), int(request.headers.get("content-length", 0)), offset)
        except ClientDisconnect:
            raise HTTPException(400, "the file did not arrive whole") from None
        return Digests(digests=[digest])


def _mentions(job: JobRecord, text: str) -> bool:
    return any(text.casefold() in name.casefold() for name in (job.id, job.run, job.submission.submitter))
