"""Copies of runs in a bucket, for the commands that only read them. Every function raises BucketFailed."""

import fcntl
import posixpath
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from conf.buckets import bucket_key, reading_folder
from conf.terminal import say
from records.adapter_base import read_base
from records.bucket.download import download_checkpoint, download_manifests, download_records, read_row
from records.bucket.folders import download_folder
from records.bucket.lease import RENEW_S, is_running
from records.bucket.store import Bucket, BucketFailed
from records.checkpoint import MERGED, POLICY
from records.run_folder import CHECKPOINTS, CONFIG, LOCK
from records.run_index import RunIndex


def copy_run(key: str) -> Path:
    """A run's records, and the manifests of its policies. `copy_policy` fetches one of them."""
    bucket, folder = Bucket(key), reading_folder(key)
    if bucket.read(CONFIG) is None:
        raise BucketFailed(f"{bucket.address} holds no run; `quorum runs --index s3://BUCKET/FOLDER list` lists them")
    with _writing(folder):
        download_records(bucket, folder)
        download_manifests(bucket, folder, only="policy/")
    return folder


def copy_policy(key: str, checkpoint: Path) -> None:
    """For a policy of adapters also their base, if the training has uploaded that."""
    with _writing(checkpoint):
        download_checkpoint(Bucket(key), checkpoint)
        base = read_base(checkpoint / POLICY)
        if base and base.relative and not (checkpoint / MERGED).is_dir():
            base_key = posixpath.normpath(f"{key}/{CHECKPOINTS}/{checkpoint.name}/{POLICY}/{base.relative}")
            if not base_key.startswith((".", "/")):  # otherwise it lay outside the folders that stand for buckets
                download_folder(base_key, reading_folder(base_key))


@contextmanager
def following(run: Path) -> Iterator[Path]:
    """A folder that follows a run in a bucket while the block runs; any other run as it is. The copy is locked while
    the training lives, as the training's own folder is.
    """
    key = bucket_key(run)
    if key is None:
        yield run
        return
    bucket, stop = Bucket(key), threading.Event()
    running, folder = is_running(bucket), copy_run(key)
    with (folder / LOCK).open("ab") as lock:

        def show(running: bool) -> None:
            with suppress(BlockingIOError):  # another reader holds it
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB if running else fcntl.LOCK_UN)

        def follow() -> None:
            failing = False
            while not stop.wait(RENEW_S):
                try:
                    running = is_running(bucket)  # first: a run that has ended has uploaded its summary
                    download_records(bucket, folder)
                except (BucketFailed, OSError) as error:
                    if not failing:
                        say(f"{error}; trying again")
                    failing = True
                else:
                    failing = False
                    show(running)

        show(running)
        thread = threading.Thread(target=follow, name="download of records", daemon=True)
        thread.start()
        try:
            yield folder
        finally:
            stop.set()
            thread.join()


def copy_index(key: str, file: Path) -> RunIndex:
    """An index in the new `file` of the runs in a folder of a bucket. A row's folder is the run's address."""
    index = RunIndex(file)
    for name in Bucket(key).folders():
        bucket = Bucket(f"{key}/{name}")
        row = read_row(bucket)
        if row is not None:
            if row.outcome == "running" and not is_running(bucket):
                row = replace(row, outcome="stopped", error="its driver no longer writes to the bucket")
            index.put(replace(row, folder=bucket.address))
    return index


@contextmanager
def _writing(folder: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise BucketFailed(f"{folder} cannot be written ({error.strerror}): set XDG_CACHE_HOME") from error
