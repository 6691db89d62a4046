"""The figures of the trial that compares projects with no training."""

import pytest

from operate.new.report import describe_gain
from tests.support.paths import ROOT
from trials.projects.results import HEADINGS, Result, Side, add_result, read_results, tabulate


def test_projects_of_one_size_are_counted_together(tmp_path):
    file = tmp_path / "results.jsonl"
    for database, project, default, seconds in (("dogs", "RRrw", "RW-R", 1.0), ("cats", "rW", "wW", 4.0)):
        sides = {"project": Side(verdicts=project, seconds=seconds), "default": Side(verdicts=default, seconds=1.0)}
        add_result(file, Result(database=database, size="30", minutes=None, **sides))
    *_, together = tabulate(read_results(file))
    assert together.pop(7).startswith("+33.3 (-")
    assert together == ["30", "together", "6", "4", "2", "3", "1", "50 %", "50 %", "0 % and 33 %", "2.00"]


@pytest.mark.parametrize(("size", "questions"), [("30", 30), ("all", 100), ("all", 236)])
def test_quorum_new_names_the_measured_gain(size, questions):
    rows = tabulate(read_results(ROOT / "docs/results/projects.jsonl"))
    (together,) = (row for row in rows if list(row[:2]) == [size, "together"])
    points = float(together[HEADINGS.index("gain, points")].split()[0])
    assert f"about {points:.0f} points more" in describe_gain(questions)
