"""The tools of an agent: how its prompt describes them, and how its calls of them are read."""

from conf.moved_modules import find_earlier_name


def __getattr__(name: str) -> object:
    return find_earlier_name(__name__, name)
