"""The JSON of the routes that show and free the service's disk."""

from typing import Literal

from pydantic import ConfigDict

from operate.jobs.service.messages import Label, Message, Name


class Item(Message):
    """Something that takes room on the disk."""

    kind: Literal["run", "job", "checkpoint", "stage", "inputs", "caches", "logs"]
    """A run includes its jobs. A job is only its record and its log."""
    name: str
    owner: str | None = None
    bytes: int


class DiskUsage(Message):
    folder: str
    total_bytes: int
    free_bytes: int
    items: list[Item]
    """What the service's folder holds, the largest first."""


class Cleanup(Message):
    """Asks what can be deleted, or confirms a deletion."""

    model_config = ConfigDict(extra="forbid")

    by: Label
    """The name of the user who asks."""
    force: bool = False
    """It includes what belongs to other users."""
    confirmed: list[str] | None = None
    """The names of the items to delete, from the reply to the same request without them. Null deletes nothing."""


class Deletion(Cleanup):
    jobs: list[Name]
    """Their ids. Those that the service does not know are passed over."""


class Deleted(Message):
    items: list[Item]
    """What is deleted, or would be."""
    kept: list[str]
    """A sentence for each thing that stays."""
