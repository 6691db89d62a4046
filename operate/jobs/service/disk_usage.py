"""Measures what the service's folder holds. Jobs may write to it meanwhile."""

import os
import shutil
from contextlib import suppress
from pathlib import Path

from operate.jobs.service.housekeeping_messages import DiskUsage, Item
from operate.jobs.service.ownership import RESULT_FOLDERS, Runs, is_in_service
from operate.jobs.service.queue import JobQueue


def measure_usage(queue: JobQueue) -> DiskUsage:
    """Raises OSError."""
    owners = [job for job in Runs(queue.store.list_jobs()).owners.values() if is_in_service(job, queue.folder)]
    items = [
        Item(kind="run", name=job.run_name, owner=job.submission.submitter, bytes=measure_bytes(job.folder))
        for job in owners
    ]
    known = {job.folder for job in owners}
    folders = [folder for name in RESULT_FOLDERS for folder in (queue.folder / name).glob("*/") if folder not in known]
    caches = [folder for folder in folders if folder.name.startswith(".")]
    items += [Item(kind="run", name=run.name, bytes=measure_bytes(run)) for run in folders if run not in caches]
    items += [
        Item(kind="inputs", name="sent files", bytes=measure_bytes(queue.uploads.files, queue.uploads.inputs)),
        Item(kind="caches", name="SFT stages and checked data", bytes=measure_bytes(*caches)),
        Item(kind="logs", name="of all jobs", bytes=measure_bytes(queue.store.job_folders)),
    ]
    items.sort(key=lambda item: item.bytes, reverse=True)
    disk = shutil.disk_usage(queue.folder)
    return DiskUsage(folder=str(queue.folder), total_bytes=disk.total, free_bytes=disk.free, items=items)


def measure_bytes(*folders: Path) -> int:
    """A file with several hard links counts once."""
    sizes = {}
    for folder in folders:
        for place, _, names in os.walk(folder):
            for name in names:
                with suppress(FileNotFoundError):  # a job has just removed it
                    status = os.lstat(os.path.join(place, name))
                    sizes[status.st_dev, status.st_ino] = status.st_size
    return sum(sizes.values())
