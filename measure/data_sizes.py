"""quorum bench data-sizes: measures what more training questions are worth to supervised fine-tuning.

Runs `quorum sft` for each number of questions, one after the other. All runs have the same number of steps, and each
has its own folder. The same command continues where it was stopped. After every run, the table data_sizes.md, the plot
data_sizes.svg and data_sizes.json in the output folder are updated. They show the accuracy of greedy answers to
held-out questions.

Examples:
  quorum bench data-sizes output=DIR settings=[data.root=DIR]
  quorum bench data-sizes output=DIR sizes=[1000,4000] settings=[data.root=DIR,sft.patience=3]
"""

import json
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from conf.command_line.cli import run_entrypoint
from conf.loading.load import load
from conf.loading.quoting import quoted
from conf.runtime.errors import ConfigError
from conf.runtime.output import replace_text
from conf.schema.measure import DataSizesConfig
from conf.schema.root import TrainConfig
from records.files import read_rows
from records.report.chart import Chart, Series, draw
from records.report.page import picture
from records.statistics.intervals import share_interval
from rollout.tasks import load_tasks
from rollout.tasks.records import evenly_spaced
from trainer.planned_runs import PlannedRun, check_earlier_runs, finished, train


@dataclass(frozen=True, kw_only=True, slots=True)
class Point:
    """The best evaluation of one run."""

    questions: int
    """Number of questions that the run used. A file may have fewer than requested."""
    greedy_ex: float
    low: float
    high: float
    """Ends of its 95 % confidence interval."""
    step: int
    minutes: float


def planned(config: DataSizesConfig) -> list[PlannedRun]:
    """A run for each size, the smallest first. Raises ConfigError for settings that the trainer refuses."""
    plans = [_plan(config, size) for size in sorted(set(config.sizes))]
    sft = load(TrainConfig, "train", plans[0].arguments).sft
    if not sft.evaluate or (sft.epochs is None and sft.every > sft.steps):
        raise ConfigError(
            f"nothing would be measured in {sft.steps} steps: settings=[sft.evaluate=true,sft.every=N] does it every N "
            "steps"
        )
    return plans


def _plan(config: DataSizesConfig, size: int) -> PlannedRun:
    name = f"questions-{size}"
    arguments = (
        "experiment=smollm2_spider",
        f"run.dir={quoted(config.output)}",
        f"run.name={name}",
        "resume=auto",
        "logging.progress=plain",
        "sft.epochs=null",
        f"sft.steps={config.steps}",
        *config.settings,
        f"data.train_size={size}",
    )
    return PlannedRun(module="trainer.sft", folder=Path(config.output) / name, arguments=arguments)


def point(plan: PlannedRun) -> Point:
    """The best evaluation of a finished run. Raises OSError, ValueError or KeyError for a folder without one."""
    config = load(TrainConfig, "train", plan.arguments)
    tasks = load_tasks(config.data)
    evaluations = [row for row in read_rows(plan.folder / "metrics.jsonl") if row.get("eval/greedy_ex") is not None]
    best = max((row for row in evaluations if row["step"]), key=lambda row: row["eval/greedy_ex"])
    share = share_interval(best["eval/greedy_ex"], len(evenly_spaced(tasks.heldout, config.evaluation.tasks)))
    summary = json.loads((plan.folder / "summary.json").read_text(encoding="utf-8"))
    return Point(
        questions=len(tasks.sft),
        greedy_ex=share.mean,
        low=share.low,
        high=share.high,
        step=best["step"],
        minutes=summary["wall_s"] / 60,
    )


def markdown(points: Sequence[Point]) -> str:
    """The table; accuracies in percent."""
    lines = [
        "| questions | greedy accuracy | 95 % interval | best at step | minutes |",
        "| --- | --- | --- | --- | --- |",
    ]
    for one in points:
        interval = f"{100 * one.low:.1f} to {100 * one.high:.1f}"
        lines.append(f"| {one.questions} | {100 * one.greedy_ex:.1f} | {interval} | {one.step} | {one.minutes:.1f} |")
    return "\n".join(lines) + "\n"


def plot(points: Sequence[Point]) -> str:
    """An SVG document."""
    series = Series(
        label="greedy accuracy",
        points=tuple((one.questions, one.greedy_ex) for one in points),
        intervals=tuple((one.low, one.high) for one in points),
    )
    chart = draw(Chart(title="", unit="share", x="", height=240, series=(series,)))
    return picture(
        [chart],
        title="Held-out accuracy against training questions",
        note="band: 95 % interval over held-out questions",
    )


def run(config: DataSizesConfig) -> int:
    """Makes the missing runs and writes the results of all. Raises RunFailed."""
    plans = planned(config)
    check_earlier_runs(plans)
    output = Path(config.output)
    output.mkdir(parents=True, exist_ok=True)
    points: list[Point] = []
    for plan in plans:
        if not finished(plan):
            sys.stderr.write(f"training {plan.name}: {plan.log}\n")
            train(plan, timeout_s=config.run_timeout_s)
        points.append(point(plan))
        replace_text(output / "data_sizes.json", json.dumps([asdict(one) for one in points], indent=1) + "\n")
        replace_text(output / "data_sizes.md", markdown(points))
        replace_text(output / "data_sizes.svg", plot(points))
    sys.stdout.write(markdown(points))
    return 0


def main(arguments: Sequence[str]) -> int:
    return run_entrypoint(DataSizesConfig, "data_sizes", run, __doc__ or "", arguments)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
