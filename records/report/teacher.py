"""The tiles of a run with a teacher: its own validation score, and the student's distance to it."""

from collections.abc import Sequence
from statistics import fmean

from records.files import Json
from records.report.chart import number
from records.report.headline import REWARD_STEPS
from records.report.page import Tile


def list_teacher_tiles(steps: Sequence[Json]) -> list[Tile]:
    """`steps` has the metrics of each step. A value that was not measured has no tile."""
    tiles = []
    if scores := [row["eval/teacher_ex"] for row in steps if row.get("eval/teacher_ex") is not None]:
        note = "greedy, on the student's validation questions"
        tiles.append(Tile(label="Teacher's accuracy", value=number(scores[-1], "share"), note=note))
    if distances := [row["policy/kl_teacher"] for row in steps if row.get("policy/kl_teacher") is not None]:
        count = max(1, min(REWARD_STEPS, len(distances) // 2))
        began, last = fmean(distances[:count]), fmean(distances[-count:])
        values = {"value": f"{last:.3f}", "before": f"{began:.3f}", "change": f"{last - began:+.3f}"}
        tiles.append(Tile(label="Distance to the teacher", note="reverse KL divergence, nats per token", **values))
    return tiles
