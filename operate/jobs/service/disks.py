"""Finds out whether the disks that jobs write to are full. A job waits while one of its disks is."""

import errno
import logging
import os
import shutil
import tempfile
from collections.abc import Sequence
from pathlib import Path

from conf.web.housekeeping import describe_bytes
from operate.jobs.service.job_record import JobRecord

logger = logging.getLogger(__name__)

FULL_BYTES = 64 * 2**20
"""With less free space, a disk counts as full."""
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT)


class Disks:
    """The service's own disk, and those of its jobs' results."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._full: list[Path] = []
        self._free_bytes: dict[Path, int] = {}

    def look(self, jobs: Sequence[JobRecord]) -> None:
        places = dict.fromkeys([self._folder, *(job.folder.parent for job in jobs)])
        full = [place for place in places if is_full(place)]
        if self._folder in full:  # one line is enough for all that lies in it
            full = [self._folder]
        for place in set(full) - set(self._full):
            logger.warning(f"the disk of {place} is full; its jobs wait, and `quorum jobs disk` shows what is on it")
        for place in (set(self._full) - set(full)) & set(places):
            logger.info(f"the disk of {place} has room again")
        self._full = full
        self._free_bytes = {job.folder: _measure_free(job.folder) for job in jobs if job.disk_bytes}

    def explain_wait(self, job: JobRecord) -> str | None:
        """For what the job waits, as of the last look; None if its disks have room."""
        for place in self._full:
            if place in (self._folder, job.folder.parent):
                return f"free space: the disk of {place} is full"
        if self._free_bytes.get(job.folder, 0) < job.disk_bytes:
            needed = describe_bytes(job.disk_bytes)
            return f"free space: its checkpoints need {needed} on the disk of {job.folder.parent}"
        return None


def is_full(folder: Path) -> bool:
    """The folder need not exist yet. A quota, or a lack of inodes, shows only when a file is written."""
    existing = _find_existing(folder)
    try:
        disk = shutil.disk_usage(existing)
        if disk.total and disk.free < FULL_BYTES:  # a mounted object store has no size
            return True
        with tempfile.TemporaryFile(dir=existing, buffering=0) as probe:
            probe.write(b"\0")
    except OSError as error:  # any other fault of the folder is for the job's driver to report
        return error.errno in _NO_ROOM
    return False


def _measure_free(folder: Path) -> int:
    try:
        return shutil.disk_usage(_find_existing(folder)).free
    except OSError:  # the disk is out of reach, so the job goes on waiting
        return 0


def _find_existing(folder: Path) -> Path:
    return next(place for place in (folder, *folder.parents) if os.path.isdir(place))


def names_full_disk(error: str) -> bool:
    """Whether the message of an error quotes the system's words for a full disk."""
    return any(os.strerror(code) in error for code in _NO_ROOM)
