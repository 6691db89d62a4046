"""A stream in which several questions about one database follow each other, so that engines and learner read its schema
once for all of them. Every question comes once in each epoch, and the order depends only on the tasks and the seed.
"""

import random
from collections.abc import Callable, Sequence
from typing import Any

from querying.carriers import SqlTask
from rollout.tasks.stream import check_identity, stream_identity


class ByDatabaseStream:
    def __init__(self, tasks: Sequence[SqlTask], seed: int, *, questions: int) -> None:
        """`questions` follow each other. Raises DataError for an empty sequence."""
        self._identity = stream_identity(tasks, seed, "by_database")
        self._tasks, self._seed, self._size = tuple(tasks), seed, questions
        self._epoch = -1
        self._order: list[SqlTask] = []

    def __len__(self) -> int:
        return len(self._tasks)

    def task_at(self, position: int) -> SqlTask:
        """The question at any position, past or future."""
        epoch, offset = divmod(position, len(self._tasks))
        if epoch != self._epoch:
            self._epoch, self._order = epoch, self._shuffled(epoch)
        return self._order[offset]

    def record(self, position: int, correct: Sequence[bool]) -> None:
        """Does nothing: results do not matter here."""

    def state_dict(self) -> dict[str, Any]:
        return dict(self._identity)

    def load_state_dict(self, state: dict[str, Any]) -> bool:
        return check_identity(state, self._identity)

    def _shuffled(self, epoch: int) -> list[SqlTask]:
        """The portions of each database are spread evenly over the epoch, so that neighbours are about different ones.

        The questions that fill no portion come last, but for those that complete the last portion of the epoch before.
        So portions begin at multiples of their size, where steps begin too.
        """
        rng, size = random.Random(f"{self._seed}/{epoch}"), self._size
        by_database: dict[str, list[SqlTask]] = {}
        for task in rng.sample(self._tasks, len(self._tasks)):
            by_database.setdefault(task.databases[0] if task.databases else "", []).append(task)
        portions: list[tuple[float, list[SqlTask]]] = []
        rest: list[SqlTask] = []
        for own in by_database.values():
            count, begin = len(own) // size, rng.random()
            portions += [((part + begin) / count, own[part * size : (part + 1) * size]) for part in range(count)]
            rest += own[count * size :]
        first = -epoch * len(self._tasks) % size
        whole = [task for _, portion in sorted(portions, key=lambda one: one[0]) for task in portion]
        return [*rest[:first], *whole, *rest[first:]]


def order_by_database(tasks: Sequence[SqlTask]) -> list[int]:
    """Returns the places of the tasks, with those about each database in a row. An engine that is asked in this order
    finds their schema in its prefix cache.
    """
    places: dict[str, list[int]] = {}
    for place, task in enumerate(tasks):
        places.setdefault(task.db_id, []).append(place)
    return [place for own in places.values() for place in own]


def map_by_database[Result](work: Callable[[SqlTask], Result], tasks: Sequence[SqlTask]) -> list[Result]:
    """Returns the results in the order of the tasks. It works on one database after another, so that a cache of a few
    databases reads each only once.
    """
    results = {place: work(tasks[place]) for place in order_by_database(tasks)}
    return [results[place] for place in range(len(tasks))]
