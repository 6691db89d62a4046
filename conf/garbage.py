"""Keeps Python's garbage collector from slowing large imports."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

_NEVER = 2**30


@contextmanager
def postpone_full_collections() -> Iterator[None]:
    """In the block, only young objects are collected, unless `gc.collect` is called. Also a decorator.

    torch, transformers and vLLM make a million objects when they are imported. Python would look at all of them each
    time their number has grown by a quarter, and find no garbage.
    """
    before = gc.get_threshold()[2]
    gc.set_threshold(*gc.get_threshold()[:2], _NEVER)
    try:
        yield
    finally:
        if before != _NEVER:  # otherwise another block began first, and restores it
            gc.set_threshold(*gc.get_threshold()[:2], before)
