"""The lines whose folder of tables counts as missing, because the release that began a run could not read it.

They must be gone before the questions are divided, or other ones would be held out.
"""

import os
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

from rollout.tasks.carriers import Dropped

NO_FILE = ": no file "
"""In the detail of a line whose database is missing, the path follows this."""
_missing: ContextVar[frozenset[tuple[str, str]]] = ContextVar("task ids with their folders", default=frozenset())


@contextmanager
def keep_missing(dropped: Iterable[Dropped]) -> Iterator[None]:
    """In the block, the loaders leave these lines out again if their missing database is a folder."""
    pairs = set()
    for entry in (entry for entry in dropped if entry.reason == "database missing"):
        name = Path(entry.detail.partition(NO_FILE)[2]).name  # the run may have moved with its data
        pairs |= {(entry.id, name), (entry.id.partition("/")[2], name)}  # a mix puts its source's name before an id
    token = _missing.set(frozenset(pairs))
    try:
        yield
    finally:
        _missing.reset(token)


def stays_missing(task_id: str, database: str) -> bool:
    missing = _missing.get()
    return bool(missing) and (task_id, Path(database).name) in missing and os.path.isdir(database)
