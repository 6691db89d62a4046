"""python -m trials.long_run: all 4,000 steps of the reference experiment, with a tiny model.

The training is killed and resumed twice, and then left alone. OUTPUT/result.json counts the groups that were lost or
trained twice, and compares the last 500 steps with steps 500 to 1,000.
"""

import json
import sys
import time
from argparse import ArgumentParser
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

from conf.loading.quoting import quoted
from conf.runtime.output import replace_text
from conf.runtime.terminal import tell_errors
from measure.chaos.ledgers import Consumed, account, read_ledger
from measure.chaos.scene import TrainerRun, TrialFailed
from measure.chaos.trial import TRAINER
from records.files import Json, read_rows
from records.run.heldout import METRICS
from records.run.run_folder import LEDGER
from trials.long_run.usage import Usage, describe_steps, read_usage

STEPS = 4000
KILLED_AFTER = (130, 300)
"""The first lies between two checkpoints, and the second is where one is written."""
EARLY, LATE = range(500, 1001), range(3500, STEPS + 1)
READ_EVERY_S = 5.0
STALL_S = 900.0


def kill_and_resume(run: TrainerRun, step: int) -> list[Consumed]:
    """Returns the ledger as the killed driver left it. Raises TrialFailed."""
    run.until(lambda: run.step >= step, f"step {step}")
    run.remember()
    run.process.kill()
    run.wait()
    if left := run.left_behind():
        raise TrialFailed(f"{len(left)} processes outlived the driver: {left[0]}")
    ledger = read_ledger(run.folder / LEDGER)
    run.start("resume=auto")
    return ledger


def watch_to_the_end(run: TrainerRun, file: Path) -> list[Usage]:
    """Returns the readings, which `file` gets as they are taken. Raises TrialFailed."""
    readings = []
    with file.open("w", encoding="utf-8", buffering=1) as lines:
        while run.exit_code is None and run.step < STEPS:
            readings.append(read_usage(run))
            lines.write(json.dumps(asdict(readings[-1])) + "\n")
            time.sleep(READ_EVERY_S)
    if code := run.wait():
        raise TrialFailed(f"the run ended with exit code {code}: see {run.log}")
    return readings


def count_groups(ledger: Sequence[Consumed], before_kills: Sequence[Consumed]) -> Json:
    """A group is lost if its position is unused, or has another question than it had before a kill."""
    unused = set(range(STEPS)) - {entry.position for entry in ledger if not entry.unscorable}
    compared = account([entry for entry in before_kills if entry.position not in unused], ledger, steps=STEPS)
    return {
        "groups": len(ledger),
        "groups_trained": sum(entry.trained for entry in ledger),
        "groups_lost": len(unused) + compared.groups_lost,
        "groups_trained_twice": compared.groups_trained_twice,
    }


def run_trial(model: str, output: Path) -> int:
    """Raises TrialFailed."""
    if output.exists():
        raise TrialFailed(f"{output} exists: name a new folder")
    output.mkdir(parents=True)
    settings = [f"config={Path(__file__).with_name('tiny.yaml')}", f"model.path={quoted(model)}"]
    settings += [f"run.dir={quoted(str(output))}", "run.name=long"]
    with TrainerRun([*TRAINER, *settings], folder=output / "long", log=output / "long.log", limit_s=STALL_S) as run:
        run.start()
        before_kills = [entry for step in KILLED_AFTER for entry in kill_and_resume(run, step)]
        readings = watch_to_the_end(run, output / "usage.jsonl")
    metrics = list(read_rows(run.folder / METRICS))
    result = count_groups(read_ledger(run.folder / LEDGER), before_kills)
    result["early"] = describe_steps(EARLY, readings, metrics)
    result["late"] = describe_steps(LATE, readings, metrics)
    result["greedy_accuracy"] = {row["step"]: row["eval/greedy_ex"] for row in metrics if "eval/greedy_ex" in row}
    text = json.dumps(result, indent=1) + "\n"
    replace_text(output / "result.json", text)
    sys.stdout.write(text)
    return 0


@tell_errors
def main() -> int:
    parser = ArgumentParser(prog="python -m trials.long_run", description=__doc__)
    parser.add_argument("model", help="a run of `quorum sft experiment=quickstart_reasoning`")
    parser.add_argument("output", type=Path, help="a new folder for the run, its log and result.json")
    arguments = parser.parse_args()
    return run_trial(arguments.model, arguments.output)


if __name__ == "__main__":
    sys.exit(main())
