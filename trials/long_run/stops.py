"""Kills and resumes a training, watches it to its end, and counts the groups that were lost or trained twice."""

import json
import math
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

from measure.chaos.ledgers import Consumed, account, read_ledger
from measure.chaos.scene import TrainerRun, TrialFailed
from records.files import Json
from records.run.run_folder import LEDGER
from trials.long_run.usage import Usage, read_usage

READ_EVERY_S = 5.0
STALL_S = 900.0


def kill_and_resume(run: TrainerRun, step: int) -> list[Consumed]:
    """Returns the ledger as the killed driver left it. Raises TrialFailed."""
    run.until_step(step)
    run.remember()
    run.process.kill()
    run.wait()
    if left := run.left_behind():
        raise TrialFailed(f"{len(left)} processes outlived the driver: {left[0]}")
    ledger = read_ledger(run.folder / LEDGER)
    run.start("resume=auto")
    return ledger


def watch_to_the_end(run: TrainerRun, file: Path, *, steps: float = math.inf) -> list[Usage]:
    """Returns the readings, which `file` gets as they are taken. With `steps` they end at that step, and otherwise
    they include the last evaluation. Raises TrialFailed.
    """
    readings = []
    with file.open("w", encoding="utf-8", buffering=1) as lines:
        for step in run.follow(READ_EVERY_S):
            if step >= steps:
                break
            readings.append(read_usage(run))
            lines.write(json.dumps(asdict(readings[-1])) + "\n")
    if code := run.wait():
        raise TrialFailed(f"the run ended with exit code {code}: see {run.log}")
    return readings


def count_groups(ledger: Sequence[Consumed], before_kills: Sequence[Consumed], *, positions: int) -> Json:
    """A group is lost if its position is unused, or has another question than it had before a kill."""
    unused = set(range(positions)) - {entry.position for entry in ledger if not entry.unscorable}
    expected = [entry for entry in before_kills if entry.position not in unused]
    compared = account(expected, ledger, steps=ledger[-1].step)
    return {
        "groups": len(ledger),
        "groups_trained": sum(entry.trained for entry in ledger),
        "groups_lost": len(unused) + compared.groups_lost,
        "groups_trained_twice": compared.groups_trained_twice,
    }
