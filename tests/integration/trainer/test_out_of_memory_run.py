"""A real run in which SFT and one of two ranks run out of memory. It also samples with top-p and top-k."""

import json
import os
import shutil
import subprocess
import sys

import pytest

from tests.support.runs.trainings import rows
from tests.support.workers import failing_learner

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1500)]

SETTINGS = """experiment=quickstart data.sft_size=64 data.train_size=12 data.heldout_size=2 model.layers=1 sft.steps=3
sft.threads=1 rollout.workers=1 rollout.group_size=4 rollout.sampling.max_tokens=8 rollout.sampling.top_p=0.8
rollout.sampling.top_k=20 rollout.engine.kv_cache_gib=0.25 rollout.engine.dtype=float32 learner.dtype=float32
learner.ranks=2 learner.zero_stage=2 learner.threads=1 learner.max_restarts=0 algo.entropy.bonus=0.01 pipeline.steps=3
pipeline.prompts_per_step=4 pipeline.max_staleness=0 evaluation=none evaluation.every=0 checkpoint.every=1""".split()


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    place = tmp_path_factory.mktemp("memory")
    shutil.copy(failing_learner.__file__, place / "sitecustomize.py")
    failures = [
        {"phase": "forward", "number": 2, "rank": None, "marker": str(place / "sft")},
        {"phase": "backward", "number": 2, "rank": 1, "marker": str(place / "grpo")},
    ]
    environment = os.environ | {"PYTHONPATH": str(place), "FAILING_PASSES": json.dumps(failures)}
    command = [sys.executable, "-m", "trainer", *SETTINGS]
    done = subprocess.run(command, cwd=place, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
    return place / "runs" / "quickstart"


def test_it_finishes_with_smaller_passes_and_trains_each_group_once(run):
    events = rows(run / "events.jsonl")
    assert [event["subject"] for event in events if event["kind"] == "out_of_memory"] == ["SFT", "GRPO"]
    (restart,) = (event["why"] for event in events if event["kind"] == "rolled_back")
    assert restart.endswith("going on from the checkpoint of step 1")
    trained = [group[1] for step in rows(run / "ledger.jsonl") for group in step["trained"]]
    assert len(trained) == len(set(trained)) == 12
    limit = json.loads((run / "pass_limits.json").read_text())["GRPO"]["tokens"]
    steps = [row for row in rows(run / "metrics.jsonl") if "policy/loss" in row]
    assert [row.get("perf/pass_limit_tokens") for row in steps] == [None, limit, limit]


def test_engine_and_learner_agree_on_the_cut_distribution(run):
    steps = [row for row in rows(run / "metrics.jsonl") if "policy/loss" in row]
    assert [row["mismatch/weight_mean"] for row in steps] == pytest.approx([1, 1, 1], abs=1e-3)
    assert max(row["policy/entropy"] for row in steps) < 3  # of 20 tokens, where the whole vocabulary has over 6
