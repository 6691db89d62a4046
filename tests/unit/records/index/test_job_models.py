"""`quorum runs gc` in the folder of a trainer service whose jobs have not ended."""

import sys
from dataclasses import replace
from pathlib import Path

import pytest

from conf.loading.quoting import quoted
from operate.jobs.service.messages import Order
from records.index.__main__ import main
from records.run_index import RunIndex
from records.stage_marks import mark_stage
from tests.support.commands.job_service import Stepped
from tests.support.runs.index import ROW, checkpoint

OLD_CHECKPOINT = "runs/first/checkpoints/step-000010"
STAGE = f"runs/.cache/sft/{'a' * 20}"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The working directory. No run needs its OLD_CHECKPOINT and its STAGE."""
    folder = tmp_path / "the team's"
    for step in (10, 20):
        checkpoint(folder / "runs" / "first", step)
    RunIndex(folder / "runs" / "index.db").put(replace(ROW, folder=str(folder / "runs" / "first")))
    mark_stage(folder / STAGE, folder / "runs" / "gone")
    (folder / STAGE).mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setattr(sys, "argv", ["runs", "gc", "--stages", "--yes"])
    return folder


def list_left():
    return [name for name in (OLD_CHECKPOINT, STAGE) if Path(name).is_dir()]


@pytest.mark.parametrize(
    ("setting", "model", "kept"),
    [
        ("++model.path", "runs/first@10", OLD_CHECKPOINT),
        ("model.path", f"{OLD_CHECKPOINT}/policy", OLD_CHECKPOINT),
        ("model.path", STAGE, STAGE),
        ("algo.teacher", STAGE, STAGE),
    ],
)
def test_the_model_of_a_job_stays_until_the_job_has_ended(folder, setting, model, kept):
    service = Stepped(folder)
    service.submit("second", arguments=("run.name=second", f"{setting}={quoted(str(folder / model))}"))
    assert (main(), list_left()) == (0, [kept])

    service.queue.stop("second", Order(by="first"))
    service.step()
    assert (main(), list_left()) == (0, [])


def test_nothing_is_deleted_if_the_jobs_cannot_be_read(folder, capsys):
    Stepped(folder).queue.store.close()
    Path("jobs.db").write_text("damaged" * 100)
    assert (main(), list_left()) == (1, [OLD_CHECKPOINT, STAGE])
    assert "jobs.db cannot be read" in capsys.readouterr().err


def test_a_database_of_the_user_is_not_taken_for_the_jobs(folder):
    Path("jobs.db").write_text("about vacancies")
    assert (main(), list_left()) == (0, [])
