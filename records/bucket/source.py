"""A folder on another machine from which a run is read: in a bucket (store.py), or on the service (service_run.py)."""

from pathlib import Path
from typing import Protocol

Stamp = tuple[int, float]
"""(bytes, Unix time of the last change)."""
OVERLAP_BYTES = 4096
"""The end of a copy that is fetched again, to see that the file still goes on from it."""


class Source(Protocol):
    """Names are relative to the folder, and stay inside it. Every method raises QuorumError."""

    address: str

    def files(self, folder: str = "", *, deep: bool = True) -> dict[str, Stamp]:
        """The files below a folder, by their names in it."""

    def read(self, name: str) -> bytes | None:
        """A small file; None if there is none."""

    def download(self, name: str, file: Path) -> None:
        """Replaces `file` by rename."""

    def extend(self, name: str, file: Path) -> bool:
        """Appends to the copy `file` what a growing file has gained. Returns False, and changes nothing, if that file
        has been written anew.
        """
