"""The records of a run whose driver was killed, and the log of one that trains no SFT stage."""

import asyncio
import errno
import json
import os
import shutil
import signal
import threading
from contextlib import nullcontext
from functools import partial
from pathlib import Path

import pytest

import trainer.run
from records.files import read_rows
from records.index.register import Registration
from records.run.run_folder import RunFolder
from records.run_index import IndexUnusable, RunIndex
from tests.support.runs.scripted_run import (
    OLDEST,
    train,  # noqa: F401 (a fixture)
)
from trainer.grpo.training import Training
from trainer.preemption import Preempted
from trainer.recording.run_record import RunRecord
from trainer.sft.progress import SftProgress
from trainer.start.resources import RunResources

RUN = Path("runs/own_data")
INDEX = RunIndex(Path("runs/index.db"))


class Killed(BaseException):
    """No handler of the product takes it."""


def kill(*_, **__):
    raise Killed


def kill_in_step(monkeypatch, last):
    close_step = Training._close_step

    async def close_or_kill(training, step, *others):
        if step == last:
            raise Killed
        return await close_step(training, step, *others)

    monkeypatch.setattr(Training, "_close_step", close_or_kill)


@pytest.fixture
def train_and_kill(train, monkeypatch):  # noqa: F811
    """Trains until the method is called, which is one of those that record the end."""

    def trains(owner, method, *settings):
        with monkeypatch.context() as patch:
            patch.setattr(owner, method, kill)
            with pytest.raises(Killed):
                train({"sql": OLDEST}, *settings)

    return trains


def test_the_index_shows_the_last_saved_step(train_and_kill, monkeypatch):
    kill_in_step(monkeypatch, 5)
    train_and_kill(RunRecord, "end", "checkpoint.every=2")
    (row,) = INDEX.rows()
    assert (row.outcome, row.steps) == ("running", 4)


@pytest.mark.parametrize("failing", ["conf.runtime.copies.note_sources", "trainer.recording.run_record.RunRecord.end"])
def test_a_run_that_fails_before_or_after_its_stages_stops_printing_and_measuring(train, monkeypatch, failing):  # noqa: F811
    def fill_disk(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(failing, fill_disk)
    with pytest.raises(OSError, match="No space left on device"):
        train({"sql": OLDEST}, "pipeline.steps=1")
    assert {thread.name for thread in threading.enumerate()} & {"heartbeat", "memory watch"} == set()


def test_an_index_that_cannot_be_written_at_a_checkpoint_ends_no_run(train, monkeypatch, capsys):  # noqa: F811
    def refuse(*_):
        raise IndexUnusable("locked")

    monkeypatch.setattr(RunIndex, "set_steps", refuse)
    train({"sql": OLDEST}, "pipeline.steps=1")
    assert "step 1 is saved, but the index does not show it: locked" in capsys.readouterr().out
    assert INDEX.rows()[0].outcome == "finished"


@pytest.mark.parametrize(("owner", "method"), [(RunFolder, "finish"), (Registration, "end")])
def test_a_resume_completes_a_run_that_was_killed_after_its_last_checkpoint(
    train,  # noqa: F811
    train_and_kill,
    capsys,
    owner,
    method,
):
    train_and_kill(owner, method, "pipeline.steps=3")
    ledger = (RUN / "ledger.jsonl").read_bytes()
    train({"sql": OLDEST}, "pipeline.steps=3", "resume=auto")
    assert "its records are now complete" in capsys.readouterr().err
    summary = json.loads((RUN / "summary.json").read_text())
    assert [summary[name] for name in ("status", "error", "steps", "greedy_ex_after")] == ["finished", None, 3, 1.0]
    (row,) = INDEX.rows()
    assert (row.outcome, row.steps, row.scores["greedy_ex_after"]) == ("finished", 3, 1.0)
    assert "finished" in (RUN / "report.html").read_text()
    assert (RUN / "ledger.jsonl").read_bytes() == ledger

    train({"sql": OLDEST}, "pipeline.steps=3", "resume=auto")
    assert "now complete" not in capsys.readouterr().err
    assert INDEX.rows() == [row]


@pytest.mark.parametrize("is_evaluated", [False, True])
def test_a_resume_finishes_a_run_that_sigterm_stopped_after_its_last_step(train, monkeypatch, is_evaluated):  # noqa: F811
    evaluate = Training._evaluate

    async def evaluate_or_stop(training, step, **how):
        if step < 3:
            return await evaluate(training, step, **how)
        if is_evaluated:
            await evaluate(training, step, **how)
        os.kill(os.getpid(), signal.SIGTERM)
        await training.preemption.interruptible(asyncio.Event().wait())

    with monkeypatch.context() as patch:
        patch.setattr(Training, "_evaluate", evaluate_or_stop)
        with pytest.raises(Preempted):
            train({"sql": OLDEST}, "pipeline.steps=3")
    ledger = (RUN / "ledger.jsonl").read_bytes()
    train({"sql": OLDEST}, "pipeline.steps=3", "resume=auto")
    summary = json.loads((RUN / "summary.json").read_text())
    assert [summary[name] for name in ("status", "error", "steps", "greedy_ex_after")] == ["finished", None, 3, 1.0]
    assert [row["step"] for row in read_rows(RUN / "metrics.jsonl") if "eval/greedy_ex" in row] == [0, 1, 2, 3]
    assert INDEX.rows()[0].outcome == "finished"
    assert (RUN / "ledger.jsonl").read_bytes() == ledger


def test_fewer_steps_do_not_make_an_interrupted_run_finished(train, train_and_kill, monkeypatch):  # noqa: F811
    kill_in_step(monkeypatch, 3)
    train_and_kill(RunRecord, "end", "checkpoint.every=2")
    train({"sql": OLDEST}, "pipeline.steps=2", "resume=auto")
    assert not (RUN / "summary.json").exists()
    assert INDEX.rows()[0].outcome == "running"


def test_a_resume_completes_a_run_that_is_only_an_sft_stage(train, train_and_kill, monkeypatch, tmp_path):  # noqa: F811
    async def fine_tuned(config, tasks, record, *, name, whole):
        record(SftProgress(step=2, steps=2, seconds=1.0, greedy_ex=0.5))
        return tmp_path / "model"

    monkeypatch.setattr("trainer.start.sft_stage.fine_tuned", fine_tuned)
    monkeypatch.setattr(trainer.run, "run", partial(trainer.run.run, sft_alone=True))
    train_and_kill(RunFolder, "finish")
    train({"sql": OLDEST}, "resume=auto")
    (row,) = INDEX.rows()
    assert (row.outcome, row.steps, row.scores["greedy_ex_after"]) == ("finished", 2, 0.5)


def test_a_stage_from_the_cache_is_not_called_done(train, monkeypatch, capsys, tmp_path):  # noqa: F811
    async def fine_tuned(config, tasks, record, *, name):
        return shutil.copytree(tmp_path / "model", Path(config.sft.cache) / name, dirs_exist_ok=True)

    monkeypatch.setattr("trainer.start.sft_stage.fine_tuned", fine_tuned)
    settings = ("pipeline.steps=1", f"sft.cache={tmp_path}/cache")
    train({"sql": OLDEST}, *settings)
    assert "\nSFT done in " in capsys.readouterr().out
    train({"sql": OLDEST}, *settings, "run.name=second")
    said = capsys.readouterr().out
    assert "\nSFT taken from the cache\n" in said
    assert "SFT done" not in said


def test_a_stage_that_another_job_trained_names_that_job(train, monkeypatch, capsys):  # noqa: F811
    monkeypatch.setattr(RunResources, "for_sft", lambda *_, alone: nullcontext("first-0104"))
    train({"sql": OLDEST}, "pipeline.steps=1")
    assert "\nSFT taken from first-0104\n" in capsys.readouterr().out
