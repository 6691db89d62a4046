"""What a training's processes use, and the figures of a range of its steps."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from statistics import fmean

import psutil

from measure.chaos.scene import TrainerRun
from measure.chaos.soak import memory_of
from records.files import Json

OF_ACTORS = ("perf/generate_s", "perf/score_s", "perf/train_s", "perf/sync_s")
BETWEEN_STEPS = ("perf/evaluate_s", "perf/checkpoint_s")


@dataclass(frozen=True, kw_only=True, slots=True)
class Usage:
    """Of the driver and its descendants together, unless the name says otherwise."""

    step: int
    memory_gib: float
    open_files: int
    cpu_s: float
    driver_cpu_s: float


def read_usage(run: TrainerRun) -> Usage:
    """Raises psutil.NoSuchProcess if the driver has ended."""
    driver = run.process
    open_files, cpu_s = 0, 0.0
    for process in [driver, *driver.children(recursive=True)]:
        with suppress(psutil.NoSuchProcess):
            open_files += process.num_fds()
            cpu_s += _read_cpu_s(process)
    return Usage(
        step=run.step, memory_gib=memory_of(run), open_files=open_files, cpu_s=cpu_s, driver_cpu_s=_read_cpu_s(driver)
    )


def _read_cpu_s(process: psutil.Process) -> float:
    times = process.cpu_times()
    return float(times.user + times.system)


def describe_steps(steps: range, readings: Sequence[Usage], metrics: Sequence[Json]) -> Json:
    """The peaks and shares during these steps. The driver's wall time is all that no stage accounts for."""
    during = [usage for usage in readings if usage.step in steps]
    first, last = during[0], during[-1]
    driver_cpu_s = last.driver_cpu_s - first.driver_cpu_s
    opening, *rows = (row for row in metrics if row["step"] in steps)

    def add_up(keys: Sequence[str]) -> float:
        return float(sum(row.get(key, 0.0) for row in rows for key in keys))

    stepping_s = rows[-1]["perf/elapsed_s"] - opening["perf/elapsed_s"] - add_up(BETWEEN_STEPS)
    return {
        "steps": [steps[0], steps[-1]],
        "memory_gib": max(usage.memory_gib for usage in during),
        "open_files": max(usage.open_files for usage in during),
        "driver_wall_share": 1 - add_up(OF_ACTORS) / stepping_s,
        "driver_cpu_share": driver_cpu_s / (last.cpu_s - first.cpu_s),
        "driver_cpu_s_per_step": driver_cpu_s / (last.step - first.step),
        "right_samples": fmean(row["reward/accuracy"] for row in rows if "reward/accuracy" in row),
    }
