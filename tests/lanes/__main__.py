"""Runs parts of CI on all cores: python -m tests.lanes [PART ...] [--since REVISION] [-- OPTIONS OF PYTEST]

Without a part, all but `quick` and `slow` run. .test-logs/ gets the output of each job, and durations.tsv: every test,
the slowest first.
"""

import argparse
import os
import shutil
import signal
import sys
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path

import psutil
import pytest

from tests.lanes.affected import NoSuchRevision, find_affected, list_changes
from tests.lanes.parts import EXTRA_PARTS, LOGS, PARTS, RELEASES, ROOT, list_files_after_quick, list_jobs
from tests.lanes.progress import REASONS
from tests.lanes.runner import Ended, run_jobs

LANE_BYTES = 10 * 2**30
"""Memory for one lane: its largest job holds five engines, or trains a pretrained model. The lane for light jobs lives
on what the others leave."""
MOST_LANES = 4
SLOWEST_FILES = 20
HEADER = "seconds\tcpu_seconds\toutcome\ttest"


def count_lanes() -> int:
    return max(1, min(len(os.sched_getaffinity(0)), psutil.virtual_memory().total // LANE_BYTES, MOST_LANES))


def has_passed(ended: Ended, *, filtered: bool) -> bool:
    """`filtered`: the user chose tests, and may have left none to this job."""
    return ended.code == 0 or (filtered and ended.job.tests and ended.code == pytest.ExitCode.NO_TESTS_COLLECTED)


def read_durations(file: Path) -> list[list[str]]:
    lines = file.read_text(encoding="utf-8").split("\n") if file.is_file() else []
    return [line.split("\t", 3) for line in lines if line not in ("", HEADER)]


def sum_by_file(rows: Sequence[Sequence[str]]) -> Counter[str]:
    by_file: Counter[str] = Counter()
    for seconds, _, _, test in rows:
        by_file[test.partition("::")[0]] += float(seconds)
    return by_file


def merge_durations(logs: Path) -> list[list[str]]:
    """Writes the durations of all jobs to one file, beside those that it has already, and returns its rows."""
    rows = []
    for file in sorted(logs.glob("*.tsv")):
        rows += read_durations(file)
        file.unlink()
    rows.sort(key=lambda row: -float(row[0]))
    lines = [HEADER, *("\t".join(row) for row in rows), ""]
    (logs / "durations.tsv").write_text("\n".join(lines), encoding="utf-8")
    return rows


def read_reasons(logs: Path) -> dict[str, str]:
    """Why each test, or the import of a file, has failed first."""
    reasons: dict[str, str] = {}
    for file in sorted(logs.glob(f"*{REASONS}")):
        for line in file.read_text(encoding="utf-8").splitlines():
            test, _, reason = line.partition("\t")
            reasons.setdefault(test, reason)
    return reasons


def conclude(
    ended: Sequence[Ended],
    rows: Sequence[Sequence[str]],
    seconds: float,
    *,
    filtered: bool,
    reasons: Mapping[str, str] | None = None,
) -> int:
    """Prints the slowest files, and the result of every job and of all tests. Returns the exit code."""
    passed = {one.job.name: has_passed(one, filtered=filtered) for one in ended}
    lines = [f"{taken:6.0f} s  {file}" for file, taken in sum_by_file(rows).most_common(SLOWEST_FILES)]
    lines += [f"{one.job.name:20}{one.seconds:6.0f} s  {'ok' if passed[one.job.name] else 'FAILED'}" for one in ended]
    lines += [f"FAILED {test} - {reason}" for test, reason in (reasons or {}).items()]
    counts = ", ".join(f"{count} {outcome}" for outcome, count in Counter(row[2] for row in rows).most_common())
    failed = [name for name, good in passed.items() if not good]
    if not rows and any(one.job.tests for one in ended):
        failed.append("no test ran")
    verdict = f"FAILED: {', '.join(failed)}" if failed else f"all {len(ended)} jobs passed"
    lines.append(f"{verdict}; {counts or 'done'} in {seconds:.0f}s")
    sys.stdout.writelines(f"{line}\n" for line in ("", *lines))
    return 1 if failed else 0


def main(arguments: list[str]) -> int:
    cut = arguments.index("--") if "--" in arguments else len(arguments)
    options = arguments[cut + 1 :]
    parser = argparse.ArgumentParser(prog="python -m tests.lanes", description=__doc__)
    known = (*PARTS, *EXTRA_PARTS)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(known))
    fewer = parser.add_mutually_exclusive_group()
    fewer.add_argument("--since", metavar="REVISION", help="only the tests that the changes since then can affect")
    fewer.add_argument("--after-quick", action="store_true", help="omit the tests of `quick`, and keep their logs")
    asked = parser.parse_args(arguments[:cut])
    parts = asked.parts or PARTS
    if unknown := [part for part in parts if part not in known]:
        parser.error(f"{unknown[0]} is no part: choose among {', '.join(known)}")
    try:
        only = None if asked.since is None else find_affected(ROOT, list_changes(ROOT, asked.since))
    except NoSuchRevision as error:
        parser.error(f"--since {asked.since}: {error}")
    if "releases" in parts and not RELEASES.is_dir():
        sys.stdout.write(f"no release is checked: there is no {RELEASES}\n")
    # Jobs are in sessions of their own, so a signal to this process's group does not reach them.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    seconds = sum_by_file(read_durations(LOGS / "durations.tsv"))
    if asked.after_quick:
        only = list_files_after_quick()
    else:
        shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(exist_ok=True)
    lanes, begun = count_lanes(), time.monotonic()
    jobs = list_jobs(parts, lanes=lanes, only=only, options=options, seconds=seconds)
    try:
        ended = run_jobs(jobs, lanes=lanes, logs=LOGS)
    except KeyboardInterrupt:
        return 130
    finally:
        rows = merge_durations(LOGS)
    code = conclude(ended, rows, time.monotonic() - begun, filtered=bool(options), reasons=read_reasons(LOGS))
    if parts == ["quick"]:
        sys.stdout.write("These were the quick tests. `make test-full` runs the full suite, and `.ci/run` all of CI.\n")
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
