"""Says which machine writes a run in a bucket. A bucket has no locks, so the writer renews an object now and then."""

import json
import time
from dataclasses import asdict, dataclass

from pydantic import TypeAdapter, ValidationError

from records.bucket.store import Bucket, BucketFailed

LEASE = ".writer.json"
RENEW_S = 3.0
WAIT_S = 15.0
"""A writer that has not renewed its lease in this time has ended, for one that wants to take its place."""
FRESH_S = 60.0
"""The same for readers, who compare their clock with the server's in place of waiting."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Lease:
    writer: str
    """A random name of the folder whose files the bucket has."""
    host: str
    renewals: int
    running: bool

    def write(self, bucket: Bucket) -> None:
        bucket.write(LEASE, json.dumps(asdict(self)).encode())


def read_lease(bucket: Bucket) -> Lease | None:
    """Raises BucketFailed."""
    content = bucket.read(LEASE)
    try:
        return None if content is None else TypeAdapter(Lease).validate_json(content)
    except ValidationError as error:
        raise BucketFailed(f"{bucket.address}/{LEASE} is damaged: remove it") from error


def is_running(bucket: Bucket) -> bool:
    """Whether a training writes to the run now. Raises BucketFailed."""
    lease = read_lease(bucket)
    if lease is None or not lease.running:
        return False
    _, written = bucket.files(deep=False).get(LEASE, (0, 0.0))
    return time.time() - written < FRESH_S


def wait_for_writer(bucket: Bucket, lease: Lease) -> None:
    """Returns if the writer of `lease` has ended. Raises BucketFailed if it lives."""
    limit = time.monotonic() + WAIT_S
    while lease.running and time.monotonic() < limit:
        time.sleep(RENEW_S / 3)
        now = read_lease(bucket)
        if now is None or not now.running:
            return
        if now != lease:
            raise BucketFailed(f"{bucket.address} is in use by a training on {now.host}")
