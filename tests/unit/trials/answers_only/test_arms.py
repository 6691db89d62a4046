"""The programs that compare GRPO with its controls on WikiTableQuestions."""

import json

import pytest

from benchmarks.comparison import Run
from conf.runtime.errors import QuorumError
from trials.answers_only.record import score_arms, write_queries
from trials.answers_only.subset import choose_rows, keep_trained_rows

ROWS = [[f"q{number}", "?", f"table {number % 5}", "1"] for number in range(20)]


def make_run(name, right, sql="SELECT 1"):
    verdicts = [
        {"question_id": f"q{place}", "db_id": str(place // 2), "question": "?", "sql": sql, "exec": verdict}
        for place, verdict in enumerate(right)
    ]
    scores = {"benchmark": "wtq", "data": "test", "totals": {"exec": 0}, "by_level": {}}
    return Run(name=name, scores=scores, verdicts=dict(enumerate(verdicts)))


def test_an_arm_with_two_seeds_is_compared_by_their_mean():
    seeds = [make_run("a", [1, 1, 1, 0]), make_run("b", [1, 1, 0, 0])]
    scores = score_arms({"grpo": seeds, "sft": [make_run("c", [0, 1, 0, 0])]})
    assert (scores["questions"], scores["tables"]) == (4, 2)
    assert scores["grpo"]["right"] == [3, 2]
    assert scores["grpo"]["percent"]["mean"] == 62.5
    assert scores["grpo_minus_sft"]["mean"] == 37.5


def test_a_query_of_several_lines_keeps_its_place(tmp_path):
    write_queries(tmp_path / "queries.txt", make_run("a", [1, 0], sql="SELECT 1\nFROM t"))
    assert (tmp_path / "queries.txt").read_text() == "SELECT 1 FROM t\n" * 2


def test_a_subset_of_tables_has_all_their_questions_in_order():
    kept = choose_rows(ROWS, 2, whole_tables=True)
    tables = {row[2] for row in kept}
    assert len(tables) == 2
    assert kept == [row for row in ROWS if row[2] in tables]


def test_a_subset_of_questions_is_the_same_each_time_and_never_too_large():
    kept = choose_rows(ROWS, 7, whole_tables=False)
    assert len(kept) == 7
    assert kept == choose_rows(ROWS, 7, whole_tables=False) != ROWS[:7]
    with pytest.raises(QuorumError, match="from 1 to 20"):
        choose_rows(ROWS, 21, whole_tables=False)


def test_a_second_pass_has_the_questions_that_a_run_trained_on(tmp_path):
    steps = [
        {"step": 1, "trained": [["0.0", "q7", 0]], "dropped": [["1.0", "q1", "all_wrong"], ["2.0", "q3", "stale"]]},
        {"step": 2, "trained": [["2.1", "q3", 1]], "dropped": [["3.0", "q4", "all_right"]]},
    ]
    (tmp_path / "ledger.jsonl").write_text("".join(json.dumps(step) + "\n" for step in steps))
    assert keep_trained_rows(ROWS, tmp_path) == [ROWS[3], ROWS[7]]
    with pytest.raises(QuorumError, match="no run that has trained"):
        keep_trained_rows(ROWS, tmp_path / "missing")
