"""What `quorum jobs` shows on a terminal, in a pipe and as JSON, and which job the name of a run means."""

import io
import json
import logging
import sys
import time

import pytest
from rich.console import Console

from operate.jobs.__main__ import main
from operate.jobs.client import ARGUMENTS, FOLDER, RUN, SUBMITTER
from operate.jobs.progress import Progress, read_progress
from records.sinks.console import PlainConsole
from tests.support.commands.jobs_api import serve_jobs_api
from trainer.sft.progress import SftProgress
from trainer.sft.task import show

WAIT = "waiting for 2 CPUs, held by large-1"


def write_log(*rows, minutes=None):
    text = io.StringIO()
    console = PlainConsole(Console(file=text), steps=40, minutes=minutes)
    for row in rows:
        console.write(row)
    return text.getvalue()


@pytest.fixture
def cluster(monkeypatch):
    monkeypatch.setenv("LOGNAME", "first")
    with serve_jobs_api(monkeypatch) as server:
        server.add_job("done-1", "SUCCEEDED", log=write_log({"step": 40, "eval/greedy_ex": 0.0}))
        rows = [{"step": 0, "eval/greedy_ex": 0.25}, {"step": 20, "eval/greedy_ex": 0.625}]
        server.add_job("large-1", "RUNNING", log=write_log(*rows, {"step": 21, "reward/accuracy": 0.9}))
        server.add_group("large-1", "CREATED", {"GPU": 1, "CPU": 1}, {"GPU": 1, "CPU": 1})
        server.add_job("small-1", "RUNNING", log=f"queue: {WAIT}\n", by="second")
        server.add_group("small-1", "PENDING", {"CPU": 2})
        yield server


@pytest.fixture
def jobs(cluster, monkeypatch, capsys):
    def run(*words, columns=None, code=0):
        monkeypatch.setattr(sys, "argv", ["jobs", *words, "--address", cluster.address])
        monkeypatch.setattr(sys.stdout, "isatty", lambda: columns is not None)
        monkeypatch.setenv("COLUMNS", str(columns or 80))
        assert main() == code
        return capsys.readouterr()

    return run


def test_a_terminal_shows_what_is_going_on(jobs):
    date = time.strftime("%m-%d", time.localtime(1))
    assert jobs("list", columns=90).out.splitlines() == [
        "run    submitter  state      resources        step  accuracy     time  date   id",
        f"done   first      succeeded  -               40/40     0.0 %  0:01:05  {date}  done-1",
        f"large  first      running    2 GPUs, 2 CPUs  21/40    62.5 %  0:01:05  {date}  large-1",
        f"small  second     waiting    2 CPUs              -         -  0:01:05  {date}  small-1",
        "",
        f"small is {WAIT}",
    ]


@pytest.mark.parametrize("length", [10, 20, 30, 70])
def test_the_table_fits_80_columns_and_cuts_no_name(jobs, cluster, length):
    name = "x" * length
    cluster.add_job(f"{name}-1", "RUNNING", log=f"queue: {WAIT}\n")
    lines = jobs("list", columns=80).out.splitlines()
    assert max(map(len, lines)) <= 80
    assert lines[0].split()[:6] == ["run", "submitter", "state", "resources", "step", "accuracy"]
    assert " ".join(lines[4:]).split()[:3] == [name, "first", "waiting"]


def test_a_pipe_keeps_its_columns_and_needs_no_log_of_a_job_that_cannot_wait(jobs, cluster):
    cluster.broken = ("done-1/logs", "large-1/logs")
    said, date = jobs("list"), time.strftime("%Y-%m-%dT%H:%M", time.localtime(1))
    assert all(line.endswith(date) for line in said.out.splitlines())
    assert [line.removesuffix(date).rstrip() for line in said.out.splitlines()] == [
        "done-1   SUCCEEDED  0:01:05  /runs/done",
        "large-1  RUNNING    0:01:05  /runs/large",
        f"small-1  RUNNING    0:01:05  /runs/small  {WAIT}",
    ]
    assert said.err == ""


def test_json_has_numbers_and_both_states(jobs, cluster):
    _, large, small = json.loads(jobs("list", "--json").out)
    assert (large["step"], large["steps"], large["validation_accuracy"]) == (21, 40, 0.625)
    assert (large["run"], large["submitter"], large["resources"]) == ("large", "first", {"GPU": 2, "CPU": 2})
    assert (small["state"], small["status"], small["waiting"]) == ("waiting", "RUNNING", WAIT)
    assert json.loads(jobs("status", "small", "--json").out) == small
    assert json.loads(jobs("list", "small", "--json").out) == [small]
    cluster.jobs.clear()
    assert (jobs("list", "--json").out, jobs("list").out) == ("[]\n", "no jobs\n")


def test_a_silent_job_is_seen_to_wait_and_a_stopped_one_waits_no_more(jobs, cluster):
    cluster.logs["small-1"] = ""
    assert "queue    waiting for 2 CPUs\n" in jobs("status", "small").out
    cluster.add_job("small-1", "STOPPED", log=f"queue: {WAIT}\n")
    assert "waiting" not in jobs("list", columns=80).out


def test_what_the_cluster_does_not_tell_is_said_and_the_list_stays(jobs, cluster):
    cluster.broken = ("placement_groups", "done-1/logs")
    said = jobs("list", columns=80)
    assert "62.5 %" in said.out
    assert "the resources of the jobs are not known" in said.err
    assert "the progress of done-1 is not known" in said.err


@pytest.mark.parametrize("words", [["list"], ["list", "--json"], ["status", "odd-1"]])
def test_no_text_of_a_job_controls_the_terminal(jobs, cluster, words):
    cluster.add_job("odd-1", "RUNNING", log="queue: waiting for \x1b[2J\n", by="\x1b[2J")
    cluster.jobs["odd-1"]["metadata"][RUN] = "\x1b[2J" * 10
    said = jobs(*words, columns=80).out
    assert "[2J" in said
    assert "\x1b" not in said


def test_jobs_of_earlier_releases_and_of_other_programs_are_listed(jobs, cluster):
    for identity, metadata in {"my-run-0103-120000-ab12": {FOLDER: "/runs/my-run"}, "raysubmit_1": None}.items():
        cluster.add_job(identity, "FAILED")
        cluster.jobs[identity]["metadata"] = metadata
    rows = [line.split()[:3] for line in jobs("list", columns=200).out.splitlines()]
    assert rows[4:6] == [["my-run", "-", "failed"], ["raysubmit_1", "-", "failed"]]
    assert jobs("status", "my-run").out.startswith("id       my-run-0103-120000-ab12\nstatus   FAILED\n")


def test_a_name_means_the_newest_job_unless_an_older_one_still_runs(jobs, cluster):
    cluster.add_job("done-2", "STOPPED", log="the second\n")
    cluster.add_job("large-2", "FAILED")
    assert jobs("logs", "done") == ("the second\n", "job done-2\n")
    jobs("stop", "large", "small-1")
    assert cluster.stopped == ["large-1", "small-1"]


def test_a_run_is_resumed_by_its_name(jobs, cluster):
    cluster.add_job("done-2", "STOPPED", by="second")
    cluster.jobs["done-2"]["metadata"][ARGUMENTS] = json.dumps(["python", "trainer", "experiment=quickstart"])
    jobs("resume", "done")
    assert cluster.submitted["entrypoint"] == "python -m trainer experiment=quickstart resume=auto"
    assert [cluster.submitted["metadata"][key] for key in (RUN, SUBMITTER)] == ["done", "first"]


def test_a_teammates_run_of_the_same_name_is_not_stopped(jobs, cluster, monkeypatch):
    cluster.add_job("large-2", "RUNNING", by="second", runs="/other")
    jobs("stop", "large")
    monkeypatch.setenv("LOGNAME", "third")
    assert "large-1 (/runs/large), large-2 (/other/large)" in jobs("stop", "large", code=1).err
    assert cluster.stopped == ["large-1"]


def test_a_colleagues_job_is_stopped_by_its_name_and_the_owner_is_named(jobs, cluster):
    assert "small-1 is a job of second" in jobs("stop", "small").err
    assert cluster.stopped == ["small-1"]


def test_after_a_restart_of_the_head_the_message_names_the_way_on(jobs, cluster):
    cluster.jobs.clear()
    assert "The same `quorum submit` with resume=auto" in jobs("resume", "large", code=1).err


def test_a_wrong_name_stops_nothing(jobs, cluster):
    assert "did you mean small?" in jobs("stop", "large", "smal", code=1).err
    assert cluster.stopped == []


def test_progress_is_read_from_what_each_stage_prints(caplog):
    with caplog.at_level(logging.INFO):
        show(SftProgress(step=10, steps=20, seconds=1.0, greedy_ex=0.5))
    log = f"{caplog.messages[-1]}\nstill working (after step 9, 20.0 s)\nSFT step 11: 1 of 4 tasks are not scored\n"
    assert read_progress(log) == Progress(stage="sft", step=10, steps=20, validation_accuracy=0.5)
    log += write_log({"step": 3}, minutes=5)
    assert read_progress(log) == Progress(stage="grpo", step=3, validation_accuracy=0.5)
    assert read_progress("resuming after step 7\n") == Progress(stage="grpo", step=7)
