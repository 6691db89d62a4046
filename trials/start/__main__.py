"""python -m trials.start: times the start of `own_data` without SFT, in this checkout and in another one.

Each side trains on Spider's 7,000 questions with an empty sft.cache, and is then resumed for one more step. This side
also starts on 100,000 questions about 1,000 databases. The machine must be quiet. The result is OUTPUT/starts.json.
"""

import json
import os
import subprocess
import sys
import time
from argparse import ArgumentParser
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from conf.logged_process import RunFailed
from conf.output import replace_text
from conf.processes import ROOT
from conf.terminal import aligned, tell_errors
from records.files import read_rows
from records.run_folder import METRICS
from trials.start.data import write_copies, write_spider
from trials.start.parts import divide_time

RECIPE = ("experiment=own_data", "prompt=more_names", "sft.enabled=false", "logging.progress=plain")
ONLY_THE_START = ("evaluation.after=false", "evaluation.every=1000", "checkpoint.best=false")
QUESTIONS, DATABASES = 100_000, 1_000


@dataclass(frozen=True, kw_only=True, slots=True)
class Start:
    parts: dict[str, float]
    """Seconds, which add up to the beginning of the first step."""
    first_step_s: float
    peak_gib: float
    """Of all processes, until the end of that step."""
    completions_per_s: float | None
    """In the later steps."""


def time_run(checkout: Path, folder: Path, settings: Sequence[str], steps: int, *, done: int = 0) -> Start:
    """Trains up to so many `steps`, after `done` earlier ones. Raises RunFailed."""
    folder.mkdir(exist_ok=True)
    command = [sys.executable, "-P", "-m", "trainer", *RECIPE, *ONLY_THE_START, *settings, f"pipeline.steps={steps}"]
    command += ["resume=auto"] if done else []
    variables, began = os.environ | {"PYTHONPATH": str(checkout)}, time.monotonic()
    with subprocess.Popen(
        command, cwd=folder, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as run:
        lines = [(time.monotonic() - began, line.rstrip()) for line in run.stdout or ()]
    log = folder / f"from-step-{done}.log"
    replace_text(log, "".join(f"{at_s:7.1f} {line}\n" for at_s, line in lines))
    if run.returncode:
        raise RunFailed(f"the run failed: see {log}")
    rows = read_rows(folder / "runs" / "own_data" / METRICS)
    first, *later = (row for row in rows if row["step"] > done and "perf/step_s" in row)
    completions, seconds = (sum(row[f"perf/{name}"] for row in later) for name in ("completions", "step_s"))
    return Start(
        parts=divide_time(lines, first["perf/step_s"]),
        first_step_s=first["perf/step_s"],
        peak_gib=first["perf/rss_gib"],
        completions_per_s=completions / seconds if later else None,
    )


def write_table(starts: dict[str, Start]) -> list[str]:
    rows = [("run", "seconds until the step", "the step", "GiB", "completions a second")]
    for name, start in starts.items():
        rate = "-" if start.completions_per_s is None else f"{start.completions_per_s:.2f}"
        seconds = sum(start.parts.values())
        rows.append((name, f"{seconds:.0f}", f"{start.first_step_s:.0f}", f"{start.peak_gib:.2f}", rate))
    return aligned(rows)


@tell_errors
def main() -> int:
    def folder(text: str) -> Path:
        return Path(text).expanduser().resolve()

    parser = ArgumentParser(prog="python -m trials.start", description=__doc__)
    parser.add_argument("spider", type=folder, help="the folder of Spider")
    parser.add_argument("output", type=folder, help="a new folder")
    parser.add_argument("--other", type=folder, help="the other checkout (default: none)")
    parser.add_argument("--steps", type=int, default=9, help="steps before the resume (default: 9)")
    options = parser.parse_args()
    output, steps = options.output, options.steps
    if output.exists():
        parser.error(f"{output} exists, and the caches must be empty")
    if not (options.spider / "train_spider.json").is_file():
        parser.error(f"{options.spider} has no train_spider.json")
    output.mkdir(parents=True)
    few = write_spider(options.spider, output / "few")
    many = write_copies(options.spider, output / "many", questions=QUESTIONS, databases=DATABASES)
    starts: dict[str, Start] = {}
    for side, checkout in {"this": ROOT, "other": options.other}.items():
        if checkout is not None:
            starts[side] = time_run(checkout, output / side, few, steps)
            starts[f"{side}, resumed"] = time_run(checkout, output / side, few, steps + 1, done=steps)
    starts[f"this, {QUESTIONS:,} questions"] = time_run(ROOT, output / "many", many, 1)
    replace_text(output / "starts.json", json.dumps({name: asdict(one) for name, one in starts.items()}, indent=1))
    sys.stdout.writelines(f"{line}\n" for line in write_table(starts))
    return 0


if __name__ == "__main__":
    sys.exit(main())
