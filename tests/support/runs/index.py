"""Rows and checkpoints for the run index."""

from pathlib import Path

from records.run_index import RunRow

ROW = RunRow(
    id="a1",
    name="first",
    folder="/nowhere/first",
    config={"seed": 0, "learner": {"learning_rate": 1e-3}},
    code="c0ffee",
    data={"train": {"tasks": 2, "sha256": "d1"}},
    parent=None,
    job=None,
    outcome="finished",
    error=None,
    steps=40,
    scores={"greedy_ex_after": 0.8375},
    started="2026-01-01T00:00:00+00:00",
    ended=None,
    wall_s=12.0,
)


def checkpoint(run: Path, step: int) -> Path:
    folder = run / "checkpoints" / f"step-{step:06d}"
    folder.mkdir(parents=True)
    (folder / "weights").write_bytes(b"x" * 100)
    (folder / "MANIFEST.json").write_text("{}")
    return folder
