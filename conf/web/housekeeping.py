"""Orders to the trainer service that the command and Python share. Functions raise QuorumError."""

import secrets
from typing import Any

from conf.web.cluster_token import name_submitter
from conf.web.service_connection import ServiceConnection

DELETE, CLEAN, DISK = "/api/delete", "/api/clean", "/api/disk"
DELETING_S = 1800.0
"""Longest wait for the service to measure and delete files, seconds."""


def write_order() -> dict[str, str]:
    """The body of a request that stops, resumes or moves a job. With its random word, it may be repeated."""
    return {"by": name_submitter(), "request": secrets.token_hex(8)}


def send_deletion(connection: ServiceConnection, route: str, **order: Any) -> Any:
    """Asks DELETE or CLEAN. Without `confirmed`, the service only says what it would delete."""
    return connection.ask("POST", route, json={"by": name_submitter(), **order}, timeout=DELETING_S)


def describe_bytes(size: int) -> str:
    """A size for a list of what is on a disk.

    >>> describe_bytes(5 * 2**19), describe_bytes(3 * 2**30)
    ('2.5 MiB', '3.0 GiB')
    """
    return f"{size / 2**20:.1f} MiB" if size < 2**30 else f"{size / 2**30:.1f} GiB"
