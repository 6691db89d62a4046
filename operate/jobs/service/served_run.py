"""What the routes for a run's files know of it."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, kw_only=True, slots=True)
class ServedRun:
    """The results of a training or of a benchmark, as its newest job names them."""

    name: str
    """The name in its address. No other run of the service has it."""
    folder: Path
    """It may not exist yet. The submitter has chosen it, so it need not hold a run."""
    has_ended: bool
    """False while a job of the run waits or runs."""


FindRun = Callable[[str], ServedRun]
"""Finds a run by the name in its address. Raises HTTPException with the status 404."""
