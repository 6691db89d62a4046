"""`experiment=spider_smoke` on Spider's published questions and databases, made small."""

import json
import math
import sqlite3
import subprocess
import sys
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.paths import ROOT

SPIDER = ROOT.parent / "shared/data" / "spider"
pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not (SPIDER / "dev.json").is_file(), reason="the public questions are not here"),
]


def trained(place: Path, *data: str) -> Path:
    """The folder of a finished run with these settings of the data."""
    command = [
        *(sys.executable, "-m", "trainer", "experiment=spider_smoke", *data),
        *(f"run.dir={place}", f"sft.cache={place}/sft", "logging.progress=plain"),
        *("model.layers=1", "sft.steps=2", "sft.threads=1", "learner.threads=1"),
        *("rollout.workers=1", "rollout.engine.kv_cache_gib=0.25"),
        *("rollout.sampling.max_tokens=16", "rollout.group_size=4", "pipeline.prompts_per_step=4", "evaluation.n=2"),
    ]
    answer = subprocess.run(command, capture_output=True, text=True, timeout=1160)
    assert answer.returncode == 0, answer.stdout[-2000:] + answer.stderr[-4000:]
    return place / "spider_smoke"


@pytest.fixture(scope="module")
def run(tmp_path_factory) -> Path:
    return trained(tmp_path_factory.mktemp("runs"), f"data.root={SPIDER}", "data.train_size=16", "data.heldout_size=3")


def test_three_steps_leave_finite_metrics(run):
    rows = [json.loads(line) for line in (run / "metrics.jsonl").read_text().splitlines()]
    assert {row["step"] for row in rows} == {0, 1, 2, 3}
    assert all(value is not None and math.isfinite(value) for row in rows for value in row.values())
    assert json.loads((run / "summary.json").read_text())["status"] == "finished"


def test_the_stages_account_for_the_time_of_a_run_that_makes_its_own_sft_stage(run):
    summary = json.loads((run / "summary.json").read_text())
    stages = summary["seconds_by_stage"]
    assert sum(stages.values()) == pytest.approx(summary["wall_s"])
    assert stages["other"] < min(stages["sft"], 0.25 * summary["wall_s"])


def test_the_checkpoint_answers_a_real_prompt(run):
    from transformers import AutoModelForCausalLM, AutoTokenizer

    folder = run / "checkpoints" / "step-000003" / "policy"
    sample = json.loads((run / "samples.jsonl").read_text().splitlines()[0])
    ids = AutoTokenizer.from_pretrained(folder)(sample["prompt"], return_tensors="pt")
    assert ids["input_ids"].shape[1] == sample["prompt_tokens"]
    assert AutoModelForCausalLM.from_pretrained(folder)(**ids).logits.isfinite().all()


def write_geography(folder: Path) -> None:
    """Questions in the manner of GeoQuery, in train.jsonl and heldout.jsonl, with their database."""
    capitals = {"texas": "austin", "ohio": "columbus", "utah": "salt lake city", "iowa": "des moines"}
    with closing(sqlite3.connect(folder / "geo.sqlite")) as database, database:
        database.execute("CREATE TABLE state (state_name TEXT, capital TEXT)")
        database.executemany("INSERT INTO state VALUES (?, ?)", capitals.items())
    lines = [
        {
            "question": f"what is the capital of {state}",
            "database": "geo.sqlite",
            "sql": f"SELECT capital FROM state WHERE state_name = '{state}'",
        }
        for state in capitals
    ]
    for name, own in (("train", lines[:3]), ("heldout", lines[3:])):
        (folder / f"{name}.jsonl").write_text("".join(json.dumps(line) + "\n" for line in own))


@pytest.mark.slow
def test_a_joint_run_trains_on_its_sources_by_weight_and_measures_each(tmp_path):
    write_geography(tmp_path)
    spider = (f"root={SPIDER}", "train_file=dev.json", "train_size=48", "heldout_size=6", "weight=3")
    own = (f"data.jsonl.{name}={tmp_path}/{name}.jsonl" for name in ("train", "heldout"))
    mix = "data=mix", "~data.train_file", "~data.heldout_size"
    run = trained(tmp_path, *mix, *(f"data.spider.{setting}" for setting in spider), *own)
    ledger = [json.loads(line) for line in (run / "ledger.jsonl").read_text().splitlines()]
    sources = Counter(task.partition("-")[0] for row in ledger for _, task, _ in (*row["trained"], *row["dropped"]))
    assert sources == {"spider": 9, "jsonl": 3}
    last = [json.loads(line) for line in (run / "metrics.jsonl").read_text().splitlines() if '"step":3' in line]
    assert {"eval/greedy_ex/spider", "eval/greedy_ex/jsonl"} <= {key for row in last for key in row}
