"""The service's record of each job, in SQLite. A change is on the disk before anybody learns of it."""

import sqlite3
import threading
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, ValidationError

from conf.errors import QuorumError, first_line
from operate.jobs.progress import Progress
from operate.jobs.service.messages import Submission

FORMAT = 1
Outcome = Literal["SUCCEEDED", "FAILED", "STOPPED"]


class StoreUnusable(QuorumError):
    """The file of the jobs cannot be read or written."""


class JobRecord(BaseModel):
    """Times are Unix times."""

    model_config = ConfigDict(frozen=True)

    id: str
    submission: Submission
    run_name: str
    """The name in the address of its run. All jobs with the same results have the same one."""
    sequence: int
    """Jobs start in the order of this number. Only a user's resume gives a job a new one."""
    submitted_s: float
    started_s: float | None = None
    ended_s: float | None = None
    outcome: Outcome | None = None
    message: str = ""
    attempt: int = 1
    """The number of its present or next Ray job."""
    has_driver: bool = False
    """The present attempt is meant to be on Ray."""
    parking: bool = False
    """The service is stopping the driver to make room on the head, and the job goes on waiting."""
    stopped_by: str | None = None
    interruptions: int = 0
    fruitless: int = 0
    """Interruptions since the job last made progress."""
    furthest: dict[str, int] = {}
    """The most that the job had reached at any interruption, by each measure of its progress."""
    progress: Progress = Progress()
    orders: tuple[str, ...] = ()
    """The words of the requests that have stopped or resumed it."""

    @property
    def ray_id(self) -> str:
        return self.id if self.attempt == 1 else f"{self.id}~{self.attempt}"


class JobStore:
    """All records are also in memory. Any thread may call the methods, which raise StoreUnusable."""

    def __init__(self, file: Path) -> None:
        self.lock = threading.RLock()
        """Held by whoever decides on a change from what it has read."""
        self._file = file
        try:
            self._connection = sqlite3.connect(file, check_same_thread=False, isolation_level=None)
            self._create_table()
            rows = self._connection.execute("SELECT record FROM jobs ORDER BY rowid").fetchall()
            self._jobs = {job.id: job for job in (JobRecord.model_validate_json(text) for (text,) in rows)}
        except (sqlite3.Error, ValidationError) as error:
            raise StoreUnusable(f"{file} cannot be read: {first_line(error, otherwise='it is damaged')}") from error

    def find(self, identity: str) -> JobRecord | None:
        return self._jobs.get(identity)

    def list_jobs(self) -> list[JobRecord]:
        """In the order of their submission."""
        with self.lock:
            return list(self._jobs.values())

    def list_unfinished(self) -> list[JobRecord]:
        """In the order of the queue."""
        return sorted((job for job in self.list_jobs() if job.outcome is None), key=lambda job: job.sequence)

    def put(self, job: JobRecord) -> JobRecord:
        upsert = "INSERT INTO jobs VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET record = excluded.record"
        with self.lock:
            try:
                self._connection.execute(upsert, (job.id, job.model_dump_json()))
            except sqlite3.Error as error:
                raise StoreUnusable(f"{self._file} cannot be written: {error}") from error
            self._jobs[job.id] = job
        return job

    def update(self, identity: str, **changes: Any) -> JobRecord:
        with self.lock:
            job = self._jobs[identity]
            changed = job.model_copy(update=changes)
            return job if changed == job else self.put(changed)

    def close(self) -> None:
        with self.lock:
            self._connection.close()

    def _create_table(self) -> None:
        (found,) = self._connection.execute("PRAGMA user_version").fetchone()
        if found > FORMAT:
            raise StoreUnusable(f"a later release of Quorum has written {self._file}: start the service with that one")
        # A commit removes the journal, and only EXTRA waits until that is on the disk too.
        self._connection.execute("PRAGMA synchronous = EXTRA")
        self._connection.execute("CREATE TABLE IF NOT EXISTS jobs (id TEXT PRIMARY KEY, record TEXT NOT NULL)")
        self._connection.execute(f"PRAGMA user_version = {FORMAT}")
