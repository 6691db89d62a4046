"""Counts what a cache keeps alive."""

import gc


def count_live(kind):
    gc.collect()
    return sum(type(live) is kind for live in gc.get_objects())
