"""What tests of real trainings read in a run's folder, and what they expect of its processes."""

import json
from pathlib import Path

import psutil


def rows(file: Path) -> list[dict]:
    return [json.loads(line) for line in file.read_text().splitlines()]


def count_steps(run: Path) -> int:
    """Of a run that may be writing its ledger."""
    ledger = run / "ledger.jsonl"
    return ledger.read_bytes().count(b"\n") if ledger.exists() else 0


def trained_tasks(run: Path) -> list[list[str]]:
    """Task ids by step, dropped ones included: what was consumed."""
    return [sorted(entry[1] for entry in [*row["trained"], *row["dropped"]]) for row in rows(run / "ledger.jsonl")]


def assert_all_end(processes: list[psutil.Process]) -> None:
    _, alive = psutil.wait_procs(processes, timeout=240)
    assert not alive, [process.cmdline() for process in alive]
