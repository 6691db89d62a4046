"""python -m trials.answers_only.stopped: a training that is killed and resumed twice, and then left alone.

stopped.json in the run's folder counts the groups that were lost or trained twice. It also has the peak and the median
memory of all processes in each ten minutes after the last start.
"""

import json
import sys
from argparse import REMAINDER, ArgumentParser
from collections.abc import Sequence
from itertools import batched
from pathlib import Path
from statistics import median

from conf.loading.load import load
from conf.runtime.errors import QuorumError
from conf.runtime.output import refuse_existing, replace_text
from conf.runtime.terminal import tell_errors, terminable
from conf.schema.root import TrainConfig
from measure.chaos.ledgers import read_ledger
from measure.chaos.scene import TrainerRun
from measure.chaos.trial import TRAINER
from records.files import Json
from records.run.run_folder import LEDGER
from trials.long_run.stops import READ_EVERY_S, STALL_S, count_groups, kill_and_resume, watch_to_the_end
from trials.long_run.usage import Usage

WINDOW_S = 600
STEPS_PAST_CHECKPOINT = 3


def list_peaks(readings: Sequence[Usage]) -> list[Json]:
    """The last step, the peak memory and the median memory of each window of time."""
    windows = batched(readings, round(WINDOW_S / READ_EVERY_S))  # noqa: B911, since `strict` needs Python 3.13
    return [
        {
            "step": window[-1].step,
            "memory_gib": round(max(usage.memory_gib for usage in window), 3),
            "median_gib": round(median(usage.memory_gib for usage in window), 3),
        }
        for window in windows
    ]


def choose_kills(config: TrainConfig) -> tuple[int, int]:
    """One step between two checkpoints, and one at which a checkpoint is written. Raises QuorumError if the run has
    no such steps, or if its groups cannot be counted in advance.
    """
    pipeline, every = config.pipeline, config.checkpoint.every
    if config.sft.enabled:
        raise QuorumError("an SFT stage has no ledger: train it first, and write sft.enabled=false")
    if config.algo.resample or pipeline.minutes is not None or config.evaluation.patience is not None:
        raise QuorumError("algo.resample, pipeline.minutes and evaluation.patience change the number of groups")
    killed_after = (every + STEPS_PAST_CHECKPOINT, 2 * every)
    if not killed_after[0] < killed_after[1] < pipeline.steps:
        raise QuorumError(f"checkpoint.every must be above {STEPS_PAST_CHECKPOINT}, and below half of pipeline.steps")
    return killed_after


def run_trial(settings: Sequence[str]) -> Json:
    """Raises QuorumError."""
    config = load(TrainConfig, "train", list(settings))
    killed_after, steps = choose_kills(config), config.pipeline.steps
    folder = Path(config.run.dir, config.run.name)
    refuse_existing("run.name", folder)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with TrainerRun([*TRAINER, *settings], folder=folder, log=Path(f"{folder}.log"), limit_s=STALL_S) as run:
        run.start()
        before_kills = [entry for step in killed_after for entry in kill_and_resume(run, step)]
        readings = watch_to_the_end(run, folder / "usage.jsonl")
    positions = steps * config.pipeline.prompts_per_step
    result = count_groups(read_ledger(folder / LEDGER), before_kills, positions=positions)
    result |= {"killed_after": killed_after, "peaks": list_peaks(readings)}
    replace_text(folder / "stopped.json", json.dumps(result, indent=1) + "\n")
    return result


@tell_errors
def main() -> int:
    parser = ArgumentParser(prog="python -m trials.answers_only.stopped", description=__doc__)
    parser.add_argument("settings", nargs=REMAINDER, help="those of `quorum train`, for a run without an SFT stage")
    with terminable():  # otherwise SIGTERM would leave the training's process running
        result = run_trial(parser.parse_args().settings)
    sys.stdout.write(json.dumps(result, indent=1) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
