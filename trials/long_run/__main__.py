"""python -m trials.long_run: all 4,000 steps of the reference experiment, with a tiny model.

The training is killed and resumed twice, and then left alone. OUTPUT/result.json counts the groups that were lost or
trained twice, and compares the last 500 steps with steps 500 to 1,000.
"""

import json
import sys
from argparse import ArgumentParser
from pathlib import Path

from conf.loading.quoting import quoted
from conf.runtime.output import replace_text
from conf.runtime.terminal import tell_errors, terminable
from measure.chaos.ledgers import read_ledger
from measure.chaos.scene import TrainerRun, TrialFailed
from measure.chaos.trial import TRAINER
from records.files import read_rows
from records.run.heldout import METRICS
from records.run.run_folder import LEDGER
from trials.long_run.stops import STALL_S, count_groups, kill_and_resume, watch_to_the_end
from trials.long_run.usage import describe_steps

STEPS = 4000
KILLED_AFTER = (130, 300)
"""The first lies between two checkpoints, and the second is where one is written."""
EARLY, LATE = range(500, 1001), range(3500, STEPS + 1)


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
        readings = watch_to_the_end(run, output / "usage.jsonl", steps=STEPS)
    metrics = list(read_rows(run.folder / METRICS))
    result = count_groups(read_ledger(run.folder / LEDGER), before_kills, positions=STEPS)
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
    with terminable():  # otherwise SIGTERM would leave the training's process running
        return run_trial(arguments.model, arguments.output)


if __name__ == "__main__":
    sys.exit(main())
