"""python -m trials.answers_only.curve: the dev accuracy and the entropy of trainings, as one picture.

Each run is a name and its folder: GRPO=runs/grpo "hard EM"=runs/em. The horizontal axis has the minutes of a run.
"""

import sys
from argparse import ArgumentParser
from collections.abc import Mapping, Sequence
from pathlib import Path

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


def list_points(rows: Sequence[Json], metric: str) -> list[tuple[float, float]]:
    return [(row["perf/elapsed_s"] / 60, row[metric]) for row in rows if metric in row]


def draw_curves(runs: Mapping[str, Sequence[Json]], note: str) -> str:
    """`runs` has the rows of each run's metrics. Raises QuorumError for a run or a chart without a point."""
    for name, rows in runs.items():
        if not any(list_points(rows, metric) for metric in PANELS):
            raise QuorumError(f"{name}: the folder of a run with {' or '.join(PANELS)} is expected")
    charts = []
    for metric, (title, unit, window) in PANELS.items():
        points = {name: list_points(rows, metric) for name, rows in runs.items()}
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
    parser.add_argument("runs", nargs="+", metavar="NAME=RUN")
    options = parser.parse_args()
    if not all("=" in run for run in options.runs):
        parser.error("a name is expected for each run, as in GRPO=runs/grpo")
    folders = dict(run.split("=", 1) for run in options.runs)
    runs = {name: list(read_rows(Path(folder, METRICS))) for name, folder in folders.items()}
    replace_text(options.output, draw_curves(runs, options.note))
    return 0


if __name__ == "__main__":
    sys.exit(main())
