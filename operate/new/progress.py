"""Says what `quorum new` is doing, once it takes long enough for the user to wonder."""

import threading
import time
from collections.abc import Callable
from typing import Self

QUIET_S = 1.5
"""The interpreter's own start comes on top of this."""
PAUSE_S = 5.0


class Progress:
    """While its block runs, `show` gets the present `step` after QUIET_S seconds, and then every PAUSE_S seconds.

    >>> with Progress(print) as progress:
    ...     progress.begin("reading the database")
    """

    def __init__(self, show: Callable[[str], None]) -> None:
        self._show, self._step = show, "starting"
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._report, daemon=True)

    def begin(self, step: str) -> None:
        self._step = step

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._ended.set()
        self._thread.join()

    def _report(self) -> None:
        began, wait = time.monotonic(), QUIET_S
        while not self._ended.wait(wait):
            self._show(f"{time.monotonic() - began:3.0f} s: {self._step}")
            wait = PAUSE_S
