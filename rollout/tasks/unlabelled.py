"""Lets a run with a teacher read training questions that have neither a query nor an answer."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_allowed: ContextVar[bool] = ContextVar("unlabelled questions are allowed", default=False)


@contextmanager
def allow_unlabelled() -> Iterator[None]:
    """In the block, such a line of a training file is a task, and no error."""
    token = _allowed.set(True)
    try:
        yield
    finally:
        _allowed.reset(token)


def allows_unlabelled() -> bool:
    return _allowed.get()
