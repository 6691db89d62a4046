"""What the routes for a run's files know of it."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from operate.jobs.service.messages import State


@dataclass(frozen=True, kw_only=True, slots=True)
class ServedRun:
    """The results of a training or of a benchmark, as its newest job names them."""

    name: str
    """The name in its address. No other run of the service has it."""
    folder: Path
    """It may not exist yet. The submitter has chosen it, so it need not hold a run."""
    state: State | None = None
    """Of the job that owns it. None for a run that the service has found in its folder."""


FindRun = Callable[[str], ServedRun]
"""Finds a run by the name in its address. Raises HTTPException with the status 404."""
