"""One run with every part that the synchronous quickstart leaves out: two engines and two ranks one step ahead, a
reference policy, the difficulty sampler, reasoning with a memory of verified traces, and questions from a file in which
a gold is broken and a database is none; stopped in the middle and continued."""

import json
import math
import signal
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from conf.schema.data import DemoData
from measure.chaos.scene import command_of
from rollout.tasks import TaskSet, load_tasks
from tests.support.runs.trainings import count_steps, rows

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1500)]

STEPS = 5
BATCH = 4


def lines(tasks: TaskSet) -> Iterator[dict]:
    for task in tasks.sft:
        trace = {"reasoning": tasks.traces[task.id].reasoning, "sql": tasks.traces[task.id].sql}
        yield {
            "id": task.id,
            "question": task.question,
            "databases": list(task.databases),
            "sql": task.gold_sqls[0],
            "trace": trace,
        }


@pytest.fixture(scope="module")
def place(tmp_path_factory) -> Path:
    """Holds train.jsonl and heldout.jsonl."""
    place = tmp_path_factory.mktemp("runs")
    tasks = load_tasks(DemoData(root=f"{place}/demo", sft_size=28, train_size=1, heldout_size=1))
    (place / "text.sqlite").write_text("no database")
    good = list(lines(tasks))
    broken = [good[0] | {"id": "broken", "sql": "SELECT no_such_column FROM book"}]
    broken += [good[1] | {"id": "unreadable", "databases": [f"{place}/text.sqlite"]}]
    for name, chosen in (("train", [*broken, *good[:-4]]), ("heldout", good[-4:])):
        (place / f"{name}.jsonl").write_text("\n".join(map(json.dumps, chosen)))
    return place


def command(place: Path, *overrides: str) -> list[str]:
    return [
        *(sys.executable, "-m", "trainer", "experiment=quickstart_reasoning", "data=jsonl"),
        *(f"data.train={place}/train.jsonl", f"data.heldout={place}/heldout.jsonl", "data.denotation=spider"),
        *(f"run.dir={place}", "run.name=run", f"sft.cache={place}/sft", "logging.progress=plain"),
        # Long enough to know these few questions by heart: a trace is verified by a right answer.
        *("model.layers=2", "sft.steps=100", "sft.batch_size=8", "sft.learning_rate=4e-3", "sft.threads=1"),
        *("sft.evaluate=true", "sft.every=100"),
        *("rollout.group_size=8", "rollout.workers=2", "rollout.engine.kv_cache_gib=0.25"),
        *("learner.ranks=2", "learner.threads=1"),
        *("pipeline=one_step_ahead", f"pipeline.steps={STEPS}", f"pipeline.prompts_per_step={BATCH}"),
        *("algo.kl.coefficient=0.01", "algo.sampler.type=difficulty", "reward.execution.instances=all"),
        *("evaluation=none", f"evaluation.every={STEPS}", "evaluation.n=2", "checkpoint.every=2"),
        *overrides,
    ]


@pytest.fixture(scope="module")
def actors() -> dict[str, set[int]]:
    """The process ids of engines and ranks, by the stage in which `run` saw them."""
    return {}


def list_actors(driver: int) -> set[int]:
    children = psutil.Process(driver).children(recursive=True)
    return {one.pid for one in children if command_of(one).startswith(("ray::LearnerActor", "ray::RolloutWorker"))}


@pytest.fixture(scope="module")
def run(place, actors) -> Path:
    process = subprocess.Popen(command(place), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    deadline = time.monotonic() + 800
    while count_steps(place / "run") < 3:
        assert process.poll() is None, process.communicate()[0][-4000:]
        assert time.monotonic() < deadline, "the run made no progress"
        if not actors and (place / "run" / "sft_heldout.jsonl").exists():
            actors["SFT"] = list_actors(process.pid)
        if "GRPO" not in actors and count_steps(place / "run"):
            actors["GRPO"] = list_actors(process.pid)
        time.sleep(0.1)
    process.send_signal(signal.SIGTERM)
    output, _ = process.communicate(timeout=120)
    assert process.returncode == 143, output[-4000:]
    resumed = command(place, "resume=auto")
    answer = subprocess.run(resumed, capture_output=True, text=True, timeout=600)
    assert answer.returncode == 0, answer.stdout[-2000:] + answer.stderr[-4000:]
    return place / "run"


def test_the_process_of_sft_and_the_engines_of_its_evaluations_go_on_into_grpo(run, actors):
    assert (len(actors["SFT"]), len(actors["GRPO"])) == (3, 4)
    assert actors["SFT"] < actors["GRPO"]


def test_every_position_is_consumed_once_although_groups_were_in_flight_when_the_run_stopped(run):
    ledger = rows(run / "ledger.jsonl")
    assert [row["step"] for row in ledger] == list(range(1, STEPS + 1))
    groups = [entry[0] for row in ledger for entry in (*row["trained"], *row["dropped"]) if entry[-1] != "stale"]
    assert sorted(int(group.partition(".")[0]) for group in groups) == list(range(STEPS * BATCH))


def test_generation_is_one_version_ahead_and_never_more(run):
    metrics = [row for row in rows(run / "metrics.jsonl") if "async/staleness_max" in row]
    assert len(metrics) == STEPS
    assert max(row["async/staleness_max"] for row in metrics) == 1
    for row in rows(run / "ledger.jsonl"):
        for _, _, oldest in row["trained"]:
            assert row["version"] - 1 - oldest <= 1


def test_every_part_reports_finite_numbers_and_both_engines_agree_with_the_learner(run):
    metrics = rows(run / "metrics.jsonl")
    assert all(value is not None and math.isfinite(value) for row in metrics for value in row.values())
    seen = set().union(*metrics)
    assert {"policy/kl_reference", "reward/memory/mean", "reward/atomic/mean", "eval/vote_ex"} <= seen
    fresh = [row["mismatch/after_sync_abs_mean"] for row in metrics if "mismatch/after_sync_abs_mean" in row]
    # The first step's own tokens, and what is sampled for the check after the first update; again when resumed.
    assert len(fresh) >= 3
    assert max(fresh) <= 1e-5
    since = [row["mismatch/unchecked_steps"] for row in metrics if "mismatch/unchecked_steps" in row]
    assert len(since) == STEPS
    assert since[:2] == [0, 0]
    assert {file.name for file in (run / "logs").glob("engine-*.log")} == {"engine-0.log", "engine-1.log"}


def test_the_memory_and_the_samplers_pass_rates_are_in_the_checkpoint(run):
    folder = run / "checkpoints" / f"step-{STEPS:06d}"
    with sqlite3.connect(f"{(folder / 'memory.sqlite').as_uri()}?mode=ro", uri=True) as connection:
        kept = connection.execute("SELECT task_id, reasoning FROM traces").fetchall()
    connection.close()
    trained = {entry[1] for row in rows(run / "ledger.jsonl") for entry in (*row["trained"], *row["dropped"])}
    assert kept
    assert {task_id for task_id, _ in kept} <= trained
    stream = json.loads((folder / "stream.json").read_text())
    assert stream["sampler"] == "difficulty"


def test_the_broken_gold_and_the_text_file_are_told_of_and_never_drawn(run):
    reasons = {row["id"]: row["reason"] for row in rows(run / "dropped.jsonl")}
    assert reasons["broken"] == "gold fails"
    assert reasons["unreadable"] == "database unreadable"
    drawn = {entry[1] for row in rows(run / "ledger.jsonl") for entry in (*row["trained"], *row["dropped"])}
    assert not drawn & reasons.keys()
