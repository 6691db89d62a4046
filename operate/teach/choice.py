"""Chooses the rows among the right samples: both twins, no near-duplicates, the shortest, and some recoveries. Pure."""

import re
from collections.abc import Sequence
from dataclasses import replace

from conf.schema.teach import Keep
from operate.teach.samples import Reason, Sample


def choose(samples: Sequence[Sample], keep: Keep) -> list[Sample]:
    """The samples in their order. Those that are not dropped afterwards are the rows."""
    usable = {one.task.id for one in samples if one.dropped is None}
    dropped: dict[int, Reason] = {}
    seen: set[object] = set()
    by_task: dict[str, list[int]] = {}
    candidates = [at for at, one in enumerate(samples) if one.dropped is None]
    for at in sorted(candidates, key=lambda at: samples[at].length):
        task = samples[at].task
        asked = tuple(re.findall(r"\w+", f"{task.question} {task.evidence}".casefold()))
        key = (task.databases[0], asked, samples[at].skeleton)
        if keep.both_twins and task.expected and task.expected.twin and task.expected.twin not in usable:
            dropped[at] = "twin"
        elif key in seen:
            dropped[at] = "duplicate"
        else:
            seen.add(key)
            by_task.setdefault(task.id, []).append(at)
    taken = _shortest(samples, list(by_task.values()), keep)
    dropped |= {at: "surplus" for own in by_task.values() for at in own if at not in taken}
    return [replace(one, dropped=dropped[at]) if at in dropped else one for at, one in enumerate(samples)]


def _shortest(samples: Sequence[Sample], groups: Sequence[Sequence[int]], keep: Keep) -> set[int]:
    """The first places of each group. The shortest episodes have no failed call, and a student that never saw one does
    not learn to go on after it. So recoveries replace others, first where that adds the least text.
    """
    taken = {at for own in groups for at in own[: keep.per_question]}
    swaps: list[tuple[int, int, int]] = []
    for own in groups:
        smooth = [at for at in reversed(own[: keep.per_question]) if not samples[at].recovered]
        spare = [at for at in own[keep.per_question :] if samples[at].recovered]
        swaps += [
            (samples[new].length - samples[old].length, old, new) for old, new in zip(smooth, spare, strict=False)
        ]
    recovered = sum(samples[at].recovered for at in taken)
    for _, old, new in sorted(swaps):
        if recovered / len(taken) >= keep.recovered:
            break
        taken.remove(old)
        taken.add(new)
        recovered += 1
    return taken
