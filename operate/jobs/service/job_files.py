"""The files of one job in the service's folder: its log, and a folder for its present attempt."""

import os
import shutil
from codecs import getincrementaldecoder
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from benchmarks.folder import GENERATIONS, SCORES
from conf.buckets import bucket_key, working_folder
from conf.terminal import visible
from operate.jobs.progress import Progress, read_progress
from operate.jobs.service.store import JobRecord
from records.checkpoint import finished_checkpoints, step_of
from records.job_driver import BEGUN, LOG, SUCCEEDED
from records.run_folder import CHECKPOINTS
from rollout.turns import REPLY, REQUEST, Reply, Request, read_letter, write_letter

PART_BYTES = 2**20
TAIL_BYTES = 2**17
"""The end of a log, from which the progress is read."""


def locate_results(results: str) -> Path:
    """The folder of a job's results on the head. For a bucket, it is the one from which the driver uploads."""
    key = bucket_key(results)
    return Path(results) if key is None else working_folder(key)


class JobFiles:
    """Its methods raise OSError."""

    def __init__(self, jobs: Path, job: JobRecord) -> None:
        self._job = job
        self._log = jobs / job.id / LOG
        self.attempt = jobs / job.id / f"attempt-{job.attempt}"

    @property
    def has_begun(self) -> bool:
        return (self.attempt / BEGUN).is_file()

    @property
    def has_succeeded(self) -> bool:
        return (self.attempt / SUCCEEDED).is_file()

    @property
    def has_scores(self) -> bool:
        """Whether a benchmark has written the last of its results."""
        return os.path.isfile(locate_results(self._job.submission.results) / SCORES)

    def read_request(self) -> Request:
        return read_letter(Request, self.attempt / REQUEST) or Request()

    def reply(self, reply: Reply) -> None:
        if read_letter(Reply, self.attempt / REPLY) != reply:
            write_letter(reply, self.attempt / REPLY)

    def give_up_attempt(self) -> None:
        """Ends its driver, should it still live."""
        shutil.rmtree(self.attempt, ignore_errors=True)

    def note(self, line: str) -> None:
        """Adds a line of the service to the log. On a full disk it is left out: the job's record has the same fact."""
        with suppress(OSError):
            self._log.parent.mkdir(parents=True, exist_ok=True)
            is_in_line = self.read_log(-1)[0] not in ("", "\n")  # a driver was killed while it wrote
            with self._log.open("a", encoding="utf-8") as log:
                log.write(("\n" if is_in_line else "") + f"service: {visible(line)}\n")

    def read_log(self, position: int) -> tuple[str, int, bool]:
        """A part of the log from a byte on, the byte after it, and whether the log ends there. A negative position
        counts from the end.
        """
        try:
            log = self._log.open("rb")
        except FileNotFoundError:
            return "", 0, True
        with log:
            size = os.fstat(log.fileno()).st_size
            start = max(0, size + position) if position < 0 else min(position, size)
            log.seek(start)
            part = log.read(PART_BYTES)
        decoder = getincrementaldecoder("utf-8")(errors="replace")
        text = decoder.decode(part)
        half_character, _ = decoder.getstate()
        return text, start + len(part) - len(half_character), start + len(part) >= size

    def read_progress(self) -> Progress:
        """What the end of the log says, and otherwise what was known before."""
        found, known = read_progress(self.read_log(-TAIL_BYTES)[0]), self._job.progress
        if found == Progress():
            return known
        if found.validation_accuracy is None:
            return replace(found, validation_accuracy=known.validation_accuracy)
        return found

    def measure_work(self) -> dict[str, int]:
        """Numbers that rise only as the job gets on."""
        results, progress = locate_results(self._job.submission.results), self.read_progress()
        checkpoints = finished_checkpoints(results / CHECKPOINTS)
        work = {
            "checkpoint": step_of(checkpoints[-1]) if checkpoints else 0,
            "generations": os.path.getsize(results / GENERATIONS) if os.path.isfile(results / GENERATIONS) else 0,
        }
        if progress.stage is not None and progress.step is not None:
            work[progress.stage] = progress.step
        return work
