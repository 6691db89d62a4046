"""python -m trials.answers_only.curve: the dev accuracy and the entropy of trainings, as one picture.

An arm is a name and the runs of its stages, in their order: GRPO=runs/start,runs/grpo SFT=runs/long_sft. The horizontal
axis has the minutes of training. Every step counts as the median step of its stage, which leaves out evaluations
and restarts. A machine that is slow for most of a stage still stretches its curve.
"""

import sys
from argparse import ArgumentParser
from collections.abc import Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from statistics import median

from conf.runtime.errors import QuorumError
from conf.runtime.output import replace_text
from conf.runtime.terminal import tell_errors
from records.files import Json, read_rows
from records.report.chart import Chart, Series, draw
from records.report.page import picture
from records.run.heldout import METRICS

PANELS = {
    "eval/greedy_ex": ("Right greedy answers on dev", "share", 1),
    "policy/entropy": ("Entropy of a trained token", "nats", 15),
}
"""By metric: the title, the unit, and the steps of the moving mean."""
STEP_METRICS = ("sft/loss", "reward/accuracy")
"""A row with one of these ends a step of training."""

type Stage = Sequence[Json]
"""The rows of a run's metrics."""


def list_step_reports(stage: Stage) -> list[Json]:
    return [row for row in stage if any(metric in row for metric in STEP_METRICS)]


def measure_step_minutes(stage: Stage) -> float:
    """The median time of a step. SFT does not report every step."""
    step_seconds = (
        (later["perf/elapsed_s"] - earlier["perf/elapsed_s"]) / (later["step"] - earlier["step"])
        for earlier, later in pairwise(list_step_reports(stage))
    )
    return float(median(step_seconds)) / 60


def list_points(stages: Sequence[Stage], metric: str) -> list[tuple[float, float]]:
    """Each stage begins at the minute at which the one before it has ended."""
    points, begun = [], 0.0
    for stage in stages:
        step_minutes = measure_step_minutes(stage)
        points += [(begun + row["step"] * step_minutes, row[metric]) for row in stage if metric in row]
        begun += max(row["step"] for row in stage) * step_minutes
    return points


def draw_curves(arms: Mapping[str, Sequence[Stage]], note: str) -> str:
    """Raises QuorumError for an arm or a chart without a point."""
    for name, stages in arms.items():
        if any(len(list_step_reports(stage)) < 2 for stage in stages):
            raise QuorumError(f"{name}: the folder of a run with at least two steps is expected for each stage")
        if not any(list_points(stages, metric) for metric in PANELS):
            raise QuorumError(f"{name}: the folder of a run with {' or '.join(PANELS)} is expected")
    charts = []
    for metric, (title, unit, window) in PANELS.items():
        points = {name: list_points(stages, metric) for name, stages in arms.items()}
        series = tuple(Series(label=name, points=line, window=window) for name, line in points.items() if line)
        if not series:
            raise QuorumError(f"no run has the metric {metric}")
        charts.append(draw(Chart(title=title, unit=unit, series=series, x="min")))
    return picture(charts, title="Learning from answers alone, on WikiTableQuestions", note=note, columns=len(charts))


@tell_errors
def main() -> int:
    parser = ArgumentParser(prog="python -m trials.answers_only.curve", description=__doc__)
    parser.add_argument("output", type=Path, help="the SVG file")
    parser.add_argument("note", help="the line below the title, with the model and the machine")
    parser.add_argument("arms", nargs="+", metavar="NAME=RUN[,RUN]")
    options = parser.parse_args()
    if not all("=" in arm for arm in options.arms):
        parser.error("a name is expected for each arm, as in GRPO=runs/start,runs/grpo")
    folders = dict(arm.split("=", 1) for arm in options.arms)
    arms = {
        name: [list(read_rows(Path(folder, METRICS))) for folder in listed.split(",")]
        for name, listed in folders.items()
    }
    replace_text(options.output, draw_curves(arms, options.note))
    return 0


if __name__ == "__main__":
    sys.exit(main())
