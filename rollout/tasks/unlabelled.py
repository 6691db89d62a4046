"""Lets a run with a teacher, and `quorum prompt`, read questions that have neither a query nor an answer."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from rollout.tasks.carriers import Split

_split: ContextVar[Split | None] = ContextVar("the split that may have unlabelled questions", default=None)


@contextmanager
def allow_unlabelled(split: Split) -> Iterator[None]:
    """In the block, such a line of this split is a task, and no error."""
    token = _split.set(split)
    try:
        yield
    finally:
        _split.reset(token)


def get_unlabelled_split() -> Split | None:
    return _split.get()
