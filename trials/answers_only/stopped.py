"""python -m trials.answers_only.stopped: a training that is killed and resumed twice, and then left alone.

stopped.json in the run's folder counts the groups that were lost or trained twice. It also has the peak memory of all
processes in each ten minutes after the last start.
"""

import json
import sys
from argparse import REMAINDER, ArgumentParser
from collections.abc import Sequence
from itertools import batched
from pathlib import Path

from conf.loading.load import load
from conf.runtime.output import refuse_existing, replace_text
from conf.runtime.terminal import tell_errors
from conf.schema.root import TrainConfig
from measure.chaos.ledgers import read_ledger
from measure.chaos.scene import TrainerRun
from measure.chaos.trial import TRAINER
from records.files import Json
from records.run.run_folder import LEDGER
from trials.long_run.stops import READ_EVERY_S, STALL_S, count_groups, kill_and_resume, watch_to_the_end
from trials.long_run.usage import Usage

WINDOW_S = 600


def list_peaks(readings: Sequence[Usage]) -> list[Json]:
    """The last step and the peak memory of each window of time."""
    windows = batched(readings, round(WINDOW_S / READ_EVERY_S))  # noqa: B911, since `strict` needs Python 3.13
    return [
        {"step": window[-1].step, "memory_gib": round(max(usage.memory_gib for usage in window), 2)}
        for window in windows
    ]


def run_trial(settings: Sequence[str]) -> Json:
    """Raises QuorumError."""
    config = load(TrainConfig, "train", list(settings))
    folder = Path(config.run.dir, config.run.name)
    refuse_existing("run.name", folder)
    folder.parent.mkdir(parents=True, exist_ok=True)
    steps, every = config.pipeline.steps, config.checkpoint.every
    # One kill comes between two checkpoints, and one while a checkpoint is written.
    killed_after = (every + 3, 2 * every)
    with TrainerRun([*TRAINER, *settings], folder=folder, log=folder.with_suffix(".log"), limit_s=STALL_S) as run:
        run.start()
        before_kills = [entry for step in killed_after for entry in kill_and_resume(run, step)]
        readings = watch_to_the_end(run, folder / "usage.jsonl", steps=steps)
    positions = steps * config.pipeline.prompts_per_step
    result = count_groups(read_ledger(folder / LEDGER), before_kills, positions=positions)
    result |= {"killed_after": killed_after, "peaks": list_peaks(readings)}
    replace_text(folder / "stopped.json", json.dumps(result, indent=1) + "\n")
    return result


@tell_errors
def main() -> int:
    parser = ArgumentParser(prog="python -m trials.answers_only.stopped", description=__doc__)
    parser.add_argument("settings", nargs=REMAINDER, help="those of `quorum train`, for a run without an SFT stage")
    sys.stdout.write(json.dumps(run_trial(parser.parse_args().settings), indent=1) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
