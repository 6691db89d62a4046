"""Divides the time until a run's next step among the stages that it prints."""

import re
from collections.abc import Iterable

_BEGINS = re.compile(r"(?P<stage>[a-zA-Z][^:]*) \.\.\.")
_ENDS = re.compile(r"(?P<stage>[a-zA-Z][^:]*) done in .*")
_STEP = re.compile(r"step [1-9]\d*(/\d+)? .*")


def divide_time(lines: Iterable[tuple[float, str]], step_s: float) -> dict[str, float]:
    """The seconds of each part, from printed lines with their time since the command. They add up to the beginning of
    the first step, which took `step_s`. Raises ValueError if no step is printed.

    >>> lines = [(2.0, "checking the data ..."), (5.0, "checking the data done in 3.0 s"), (16.0, "step 1  reward 1")]
    >>> divide_time(lines, step_s=10.0)
    {'before checking the data': 2.0, 'checking the data': 3.0, 'before the step': 1.0}
    """
    parts: dict[str, float] = {}
    last_s = 0.0
    for at_s, line in lines:
        if _STEP.fullmatch(line):
            return parts | {"before the step": at_s - step_s - last_s}
        if begun := _BEGINS.fullmatch(line):
            name = f"before {begun['stage']}"
        elif ended := _ENDS.fullmatch(line):
            name = ended["stage"]
        else:
            continue
        parts[name] = parts.get(name, 0.0) + at_s - last_s
        last_s = at_s
    raise ValueError("the run has printed no step")
