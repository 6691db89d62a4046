"""A folder on another machine from which a run is read: in a bucket, or on the trainer service."""

from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from records.adapter_base import Base
from records.run_index import RunRow

Stamp = tuple[int, float]
"""(bytes, Unix time of the last change)."""
OVERLAP_BYTES = 4096
"""The end of a copy that is fetched again, to see that the file still goes on from it."""
ORIGIN, DESCRIPTION = ".origin", "origin.json"
"""In the copy of a run: the folder with the licences of the model from which it started, and their list."""


class Source(Protocol):
    """Names are relative to the folder, and stay inside it. Every method raises QuorumError.

    >>> Bucket("team/runs/mine").files(deep=False)["config.yaml"]  # doctest: +SKIP
    (5310, 1767225600.0)
    """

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


@dataclass(frozen=True, kw_only=True, slots=True)
class Activity:
    """Whether more is to come of a run."""

    has_ended: bool
    waiting: str = ""
    """Why its job does not train yet, in words that follow "the job is"."""
    failure: str = ""
    """Why its job has ended without success."""
    is_benchmark: bool = False


class RemoteRun(Source, Protocol):
    """A Source that holds one run.

    >>> open_run("http://head:8266/runs/mine").read_activity().has_ended  # doctest: +SKIP
    True
    """

    @property
    def copy(self) -> Path:
        """Where this machine keeps what it has read of the run."""

    def read_activity(self) -> Activity: ...

    def read_row(self) -> RunRow | None:
        """What the run index knows of the run; None before it has begun."""

    def digest_weights(self) -> str | None:
        """A digest of the newest checkpoint; None if there is none, or if only a download could tell."""

    def download_base(self, checkpoint: Path, base: Base) -> None:
        """Fetches the model to which the adapters of a copied checkpoint belong, if it is there to be had."""

    def download_origin(self) -> None:
        """Fills the folder ORIGIN of the copy, if the source knows the run's starting model."""
