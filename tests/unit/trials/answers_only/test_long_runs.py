"""A stopped run's groups and memory, the curves, and the questions of the trial of distillation."""

import importlib
import signal
import sys

import pytest

from conf.loading.load import load
from conf.runtime.errors import QuorumError
from conf.schema.root import TrainConfig
from measure.chaos.ledgers import Consumed
from measure.chaos.scene import TrainerRun, TrialFailed
from querying.carriers import SqlTask
from trials.answers_only.curve import draw_curves, list_points
from trials.answers_only.stopped import choose_kills, list_peaks
from trials.answers_only.unanswered import list_lines
from trials.long_run import stops
from trials.long_run.stops import count_groups
from trials.long_run.usage import Usage

TASKS = [SqlTask(id=name, db_id="t", question=f"{name}?", gold_sqls=(), databases=("t.sqlite",)) for name in "ab"]


def make_ledger(positions, task="q"):
    return [Consumed(step=1 + position // 2, position=position, task=task, trained=True) for position in positions]


@pytest.mark.parametrize(
    ("ledger", "lost", "twice"),
    [
        (make_ledger([0, 1, 2, 3]), 0, 0),
        (make_ledger([0, 1, 2]), 1, 0),
        (make_ledger([0, 1, 2, 3, 3]), 0, 1),
        (make_ledger([0, 1, 2, 3], task="another"), 2, 0),
    ],
)
def test_groups_are_counted_in_steps_of_several(ledger, lost, twice):
    counts = count_groups(ledger, make_ledger([0, 1]), positions=4)
    assert (counts["groups_lost"], counts["groups_trained_twice"]) == (lost, twice)


def test_each_ten_minutes_have_their_own_peak_of_memory():
    sizes = [5.0] * 130
    sizes[7], sizes[125] = 6.0, 5.5
    readings = [
        Usage(step=step, memory_gib=size, open_files=0, cpu_s=0, driver_cpu_s=0) for step, size in enumerate(sizes)
    ]
    assert list_peaks(readings) == [
        {"step": 119, "memory_gib": 6.0, "median_gib": 5.0},
        {"step": 129, "memory_gib": 5.5, "median_gib": 5.0},
    ]


def test_the_memory_is_read_after_the_last_step_too(tmp_path, monkeypatch):
    monkeypatch.setattr(stops, "READ_EVERY_S", 0.02)
    usage = tmp_path / "usage.jsonl"
    (tmp_path / "ledger.jsonl").write_text('{"step": 354}\n')
    evaluation = f"while not open({str(usage)!r}).read(): pass"
    usage.touch()
    with TrainerRun([sys.executable, "-c", evaluation], folder=tmp_path, log=tmp_path / "log", limit_s=60) as run:
        run.start()
        readings = stops.watch_to_the_end(run, usage)
    assert {reading.step for reading in readings} == {354}


def test_the_readings_end_at_the_given_step(tmp_path):
    (tmp_path / "ledger.jsonl").write_text('{"step": 354}\n')
    command = [sys.executable, "-c", "import time; time.sleep(0.5)"]
    with TrainerRun(command, folder=tmp_path, log=tmp_path / "log", limit_s=60) as run:
        run.start()
        assert stops.watch_to_the_end(run, tmp_path / "usage.jsonl", steps=354) == []


def test_a_run_that_stands_still_is_not_watched_for_ever(tmp_path, monkeypatch):
    monkeypatch.setattr(stops, "READ_EVERY_S", 0.02)
    command = [sys.executable, "-c", "import time; time.sleep(60)"]
    with TrainerRun(command, folder=tmp_path, log=tmp_path / "log", limit_s=0.01) as run:
        run.start()
        with pytest.raises(TrialFailed, match="stood still"):
            stops.watch_to_the_end(run, tmp_path / "usage.jsonl")


def test_a_student_gets_neither_an_answer_nor_a_query():
    assert list_lines(TASKS[:1], None) == [{"id": "a", "question": "a?", "database": "t.sqlite"}]


def test_the_control_gets_each_query_that_the_teacher_wrote():
    lines = list_lines(TASKS, {"b": "SELECT 2", "a": " "})
    assert [(line["id"], line["sql"]) for line in lines] == [("b", "SELECT 2")]


def test_a_teachers_run_on_another_split_is_refused():
    with pytest.raises(QuorumError, match=r"data\.split=train"):
        list_lines(TASKS, {"c": "SELECT 3"})


SFT_ROWS = [{"step": step, "perf/elapsed_s": 3.0 * step, "sft/loss": 0.2} for step in (10, 20, 40)]
GRPO_ROWS = [
    {"step": step, "perf/elapsed_s": seconds, "reward/accuracy": 0.4, "policy/entropy": 0.2}
    for step, seconds in enumerate((100.0, 130.0, 900.0, 930.0), start=1)
]


def evaluate(step, accuracy):
    return {"step": step, "perf/elapsed_s": 5000.0, "eval/greedy_ex": accuracy}


def test_a_curve_goes_on_after_the_earlier_stage_and_leaves_out_a_pause():
    grpo = [evaluate(0, 0.5), *GRPO_ROWS, evaluate(4, 0.6)]
    assert list_points([SFT_ROWS, grpo], "eval/greedy_ex") == [(2.0, 0.5), (4.0, 0.6)]


def test_a_chart_has_the_arms_with_its_metric():
    sft = [*SFT_ROWS, evaluate(40, 0.5)]
    assert draw_curves({"GRPO": [sft, GRPO_ROWS], "SFT": [sft]}, "").count('class="line"') == 3
    with pytest.raises(QuorumError, match="policy/entropy"):
        draw_curves({"SFT": [sft]}, "")


@pytest.mark.parametrize(("rows", "reason"), [([], "at least two steps"), (SFT_ROWS, "eval/greedy_ex")])
def test_a_run_without_metrics_does_not_vanish_from_the_picture(rows, reason):
    with pytest.raises(QuorumError, match=f"control: the folder of a run with {reason}"):
        draw_curves({"GRPO": [[*GRPO_ROWS, evaluate(4, 0.6)]], "control": [rows]}, "")


def load_recipe(*settings):
    return load(TrainConfig, "train", ["experiment=wtq", "data.root=wtq", "sft.enabled=false", *settings])


def test_one_kill_lies_between_checkpoints_and_one_at_a_checkpoint():
    assert choose_kills(load_recipe()) == (28, 50)


@pytest.mark.parametrize(
    "setting",
    ["sft.enabled=true", "algo.resample=true", "pipeline.minutes=5", "checkpoint.every=0", "pipeline.steps=50"],
)
def test_a_run_that_cannot_be_counted_is_refused_before_it_starts(setting):
    with pytest.raises(QuorumError, match=setting.partition("=")[0]):
        choose_kills(load_recipe(setting))


@pytest.mark.parametrize(
    ("module", "arguments"),
    [
        (
            "trials.answers_only.stopped",
            ["experiment=wtq", "data.root=wtq", "sft.enabled=false", "checkpoint.every=12"],
        ),
        ("trials.long_run.__main__", ["model", "output"]),
    ],
)
def test_sigterm_to_a_trial_ends_its_training(tmp_path, monkeypatch, module, arguments):
    trial, runs = importlib.import_module(module), []

    def terminate(run, step):
        runs.append(run)
        assert signal.getsignal(signal.SIGTERM) != signal.SIG_DFL  # or the signal would end pytest
        signal.raise_signal(signal.SIGTERM)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "argv", ["trial", *arguments])
    monkeypatch.setattr(trial, "TRAINER", [sys.executable, "-c", "import time; time.sleep(600)"])
    monkeypatch.setattr(trial, "kill_and_resume", terminate)
    assert trial.main() == 143
    assert [run.exit_code for run in runs] == [-signal.SIGTERM]
