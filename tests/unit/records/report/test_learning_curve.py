"""curve.svg: what it shows, and which runs have one."""

import json
from pathlib import Path
from xml.etree import ElementTree

from records.bucket.download import records_in
from records.report import write_curve
from records.report.course import scores_of
from records.report.learning_curve import learning_charts

STEPS = [{"step": step, "reward/accuracy": step % 2 / 2} for step in range(1, 13)]


def texts_of(file: Path) -> set[str]:
    return {element.text for element in ElementTree.parse(file).iter("{http://www.w3.org/2000/svg}text")}


def test_the_curve_names_each_line_with_its_ends_and_is_among_the_records(tmp_path: Path, make_run) -> None:
    run = make_run(tmp_path / "r", steps=20)
    assert write_curve(run) == run / "curve.svg"
    assert {
        "r: 20 steps of GRPO",
        "Held-out accuracy, 320 questions",
        "greedy: 41.0 to 63.0 %, with its 95 % interval",
        "vote of 30: 47.0 to 66.3 %",
        "recall@30: 78.0 to 82.6 %",
        "right samples, a moving mean",
    } <= texts_of(run / "curve.svg")
    assert "curve.svg" in records_in(run)


def test_both_charts_have_one_scale_and_only_what_was_measured() -> None:
    rows = [*STEPS, {"step": 12, "eval/greedy_ex": 0.75}]
    heldout, training = learning_charts(rows, scores_of("GRPO", rows, ()))
    assert [one.label for one in heldout.series] == ["greedy: 75.0 %"]
    assert heldout.y_ticks == training.y_ticks
    assert [label for _, label in training.y_ticks] == ["0 %", "20 %", "40 %", "60 %", "80 %"]
    assert training.series[0].raw_path not in ("", training.series[0].path)


def test_a_run_without_a_step_or_without_an_evaluation_has_no_curve(tmp_path: Path) -> None:
    for rows in (STEPS, [{"step": 0, "eval/greedy_ex": 0.5}]):
        (tmp_path / "curve.svg").write_text("of steps that the run has lost")
        (tmp_path / "metrics.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
        assert write_curve(tmp_path) is None
        assert not (tmp_path / "curve.svg").exists()
