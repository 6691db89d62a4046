"""The jobs of a trainer service, with the methods that `JobsClient` has for Ray's own address."""

import hashlib
import json
import os
import re
import secrets
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from http.client import HTTPException
from pathlib import Path
from urllib.request import Request, urlopen

from conf.errors import ConfigError
from conf.terminal import say
from conf.web.address import keep_from_proxy
from conf.web.cluster_token import ADDRESS_VARIABLE, auth_headers, name_submitter
from conf.web.run_address import NAME, RunAddress
from conf.web.service_connection import SILENCE_S, ServiceConnection, ServiceRefused, poll_service
from operate.jobs.client import CODE, FOLDER, RUN, SUBMITTER, JobInfo, JobsClient, JobUnknown
from operate.jobs.service.messages import About, JobList, JobView, LogPart, Order, Submission

PIECE_BYTES = 2**20
LAY_OUT_S = 1800.0
"""Longest wait for the service to put a job's files on its disk, seconds."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ServedJob(JobInfo):
    view: JobView
    address: str
    """The address of its run."""

    def is_called(self, name: str) -> bool:
        return name in (self.id, self.run, self.address, self.address.rpartition("/")[2])


class ServiceClient:
    """Its methods raise ServiceUnavailable and ServiceRefused."""

    def __init__(self, connection: ServiceConnection, about: About) -> None:
        self._connection, self.about = connection, about
        self.address = connection.address

    def jobs(self, run: str | None = None) -> list[JobInfo]:
        """Oldest first."""
        listed = JobList.model_validate(self._connection.get("/api/jobs", run=run))
        return [self._describe(view) for view in listed.jobs]

    def job(self, identity: str) -> ServedJob:
        """Raises JobUnknown."""
        unknown = JobUnknown(f"{self.address}: a job {identity} does not exist")
        if not re.fullmatch(NAME, identity):  # it could lead to another route
            raise unknown
        try:
            return self._ask("GET", _route(identity))
        except ServiceRefused as error:
            if error.status != 404:
                raise
            raise unknown from error

    def logs(self, identity: str) -> str:
        return self._connection.read_text(f"{_route(identity)}/log")

    def follow(self, identity: str) -> Iterator[str]:
        """Yields the output of the job until it has ended, also over a restart of the head."""
        position, told = 0, None

        def read_news() -> tuple[JobView, LogPart]:
            return self.job(identity).view, self._read_log(identity, position)

        for view, part in poll_service(read_news, say):
            if view.status == "PENDING" and (view.place, view.waiting) != told:  # it has no driver to say so
                say(f"place {view.place} in the queue: {view.waiting}")
                told = view.place, view.waiting
            position = part.position
            if part.text:
                yield part.text
            if part.complete:
                return

    def stop(self, identity: str) -> bool:
        """Returns False when the job had already ended."""
        if self.job(identity).ended:
            return False
        self._ask("POST", f"{_route(identity)}/stop", _write_order())
        return True

    def resume(self, identity: str) -> None:
        self._ask("POST", f"{_route(identity)}/resume", _write_order())

    def submit(self, identity: str, submission: Submission) -> ServedJob:
        return self._ask("PUT", _route(identity), submission)

    def locate_run(self, run: RunAddress) -> str:
        """The run's folder on the head. Raises ConfigError."""
        path = f"/runs/{run.run}"
        found = [job for job in self.jobs(run.run) if isinstance(job, ServedJob) and job.view.path == path]
        if not found:
            raise ConfigError(f"{self.address} has no run {run.run}: `quorum jobs list` shows its jobs")
        if run.service != self.address and _find_folder(run.service) != self.about.folder:
            raise ConfigError(f"{run} is a run of another service: fetch its model with `quorum export` first")
        return found[-1].view.results

    def shares(self, files: Sequence[Path]) -> bool:
        """Whether the head sees these same files at their paths. Raises OSError."""
        stats = ((file, file.stat()) for file in files)
        stamps = [{"path": str(file), "size": stat.st_size, "changed_s": int(stat.st_mtime)} for file, stat in stats]
        return bool(self._connection.ask("POST", "/api/inputs/shared", json={"files": stamps})["shared"])

    def send_inputs(self, files: Mapping[str, Path]) -> str:
        """Sends those of the files that the service lacks, and their list. Returns its digest. Raises OSError."""
        digests = {name: digest_file(file) for name, file in files.items()}
        missing = self._list_missing({digests[name]: file for name, file in files.items()})
        if missing:
            size = sum(file.stat().st_size for file in missing.values())
            say(f"sending {len(missing)} of {len(files)} input files, {size / 2**20:.1f} MiB, to {self.address}")
        self._upload(missing)
        with tempfile.TemporaryDirectory() as folder:
            listed = Path(folder, "inputs.json")
            listed.write_text(json.dumps(digests, sort_keys=True), encoding="ascii")
            return self.send_file(listed)

    def send_file(self, file: Path) -> str:
        """Returns its digest. Raises OSError."""
        digest = digest_file(file)
        self._upload(self._list_missing({digest: file}))
        return digest

    def _list_missing(self, files: Mapping[str, Path]) -> dict[str, Path]:
        """Raises ConfigError for a file past the service's limit."""
        digests = self._connection.ask("POST", "/api/inputs/missing", json={"digests": list(files)})["digests"]
        for file in (files[digest] for digest in digests):
            if file.stat().st_size > self.about.max_upload_bytes:
                raise ConfigError(
                    f"{file} is larger than the service's limit of {self.about.max_upload_bytes / 2**30:g} GiB: put it "
                    "on a disk that the cluster sees, and give its absolute path"
                )
        return {digest: files[digest] for digest in digests}

    def _upload(self, files: Mapping[str, Path]) -> None:
        for digest, file in files.items():
            headers = {"Content-Length": str(file.stat().st_size), "Content-Type": "application/octet-stream"}
            body = partial(_read_pieces, file)
            self._connection.ask("PUT", f"/api/uploads/{digest}", body=body, headers=headers)

    def _read_log(self, identity: str, position: int) -> LogPart:
        part = self._connection.get(f"{_route(identity)}/log", position=position)
        return LogPart.model_validate(part)

    def _ask(self, method: str, route: str, message: Submission | Order | None = None) -> ServedJob:
        body = None if message is None else message.model_dump(mode="json")
        timeout = LAY_OUT_S if isinstance(message, Submission) and message.inputs else SILENCE_S
        reply = self._connection.ask(method, route, json=body, timeout=timeout)
        return self._describe(JobView.model_validate(reply))  # a later service may say more

    def _describe(self, view: JobView) -> ServedJob:
        return ServedJob(
            id=view.id,
            status=view.status,
            entrypoint=view.command,
            message=view.message,
            metadata={FOLDER: view.results, CODE: view.code, RUN: view.run, SUBMITTER: view.submitter},
            started_s=view.started_s,
            ended_s=view.ended_s,
            view=view,
            address=self.address + view.path,
        )


Client = JobsClient | ServiceClient


def connect(address: str) -> Client:
    """The client for whichever answers at the address. If nothing does, Ray's client says so at its first request."""
    ray = JobsClient(address, expected="trainer service and no Ray Jobs API")  # it refuses what is no address
    return find_service(ray.address) or ray


def choose_cluster(named: str | None) -> str | None:
    """The address to which a job goes; None for a head on this machine. `named` is the value of cluster.address.

    ADDRESS_VARIABLE counts only if it names a service: with Ray's address there, a job has always run on this machine.
    """
    if named is not None:
        return named
    service = find_service(os.environ.get(ADDRESS_VARIABLE) or None)
    return service.address if service else None


def find_service(address: str | None) -> ServiceClient | None:
    """None unless a trainer service answers at the address."""
    if address is None:
        return None
    try:
        keep_from_proxy(address)
        request = Request(f"{address.rstrip('/')}/api/version")
        for name, value in auth_headers().items():
            request.add_unredirected_header(name, value)
        with urlopen(request, timeout=SILENCE_S) as reply:
            about = json.load(reply)
    except (OSError, ValueError, HTTPException):
        return None
    if not isinstance(about, dict) or about.get("service") != "quorum":
        return None
    return ServiceClient(ServiceConnection(address, has_answered=True), About.model_validate(about))


def digest_file(file: Path) -> str:
    stat = file.stat()
    return _digest_once(file, stat.st_ino, stat.st_size, stat.st_ctime_ns)


@lru_cache(maxsize=100_000)
def _digest_once(file: Path, *stamp: int) -> str:
    """The runs of a sweep read the same files."""
    with file.open("rb") as opened:
        return hashlib.file_digest(opened, "sha256").hexdigest()


def _find_folder(address: str) -> str | None:
    other = find_service(address)
    return other.about.folder if other else None


def _read_pieces(file: Path) -> Iterator[bytes]:
    with file.open("rb") as opened:
        while piece := opened.read(PIECE_BYTES):
            yield piece


def _route(identity: str) -> str:
    return f"/api/jobs/{identity}"


def _write_order() -> Order:
    return Order(by=name_submitter(), request=secrets.token_hex(8))
