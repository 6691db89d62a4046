"""Shares a limited time between workers: the next step goes to the one that has lately found most in a second.

A step cannot be interrupted. So none begins unless the time that is left would hold its worker's longest one.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from math import exp, inf


class Worker:
    """Each of `steps` says how much it has found. The rate forgets what lies more than about `window` seconds of own
    work back. Until it has worked that long, a worker is on trial and goes first.
    """

    def __init__(self, steps: Iterator[int], window: float, *, longest: float = 0.0) -> None:
        self._steps, self._window = steps, window
        self._spent = self._found = self._seconds = 0.0
        self.longest = longest
        """Its longest step, seconds."""
        self.ended = False

    @property
    def rate(self) -> float:
        """Finds in a second."""
        return inf if self._spent <= self._window else self._found / self._seconds

    def step(self, clock: Callable[[], float]) -> None:
        started, found = clock(), next(self._steps, None)
        seconds = clock() - started
        kept = exp(-seconds / self._window)
        self._found, self._seconds = kept * self._found + (found or 0), kept * self._seconds + seconds
        self._spent, self.longest, self.ended = self._spent + seconds, max(self.longest, seconds), found is None


def take_turns(
    workers: Sequence[Worker],
    deadline: float,
    *,
    while_working: Worker | None = None,
    clock: Callable[[], float] = time.monotonic,
) -> None:
    """Runs steps until the deadline, or until all workers have ended, or the one `while_working` has."""
    while not (while_working and while_working.ended):
        left = deadline - clock()
        if not (ready := [one for one in workers if not one.ended and one.longest < left]):
            return
        max(ready, key=lambda one: one.rate).step(clock)
