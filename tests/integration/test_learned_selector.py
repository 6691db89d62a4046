"""A training without prompt.selector learns one, which its model and its continuation keep."""

import json
import subprocess
import sys

import pytest

from records.carried import read_carried
from records.run_folder import read_config

pytestmark = pytest.mark.integration

SETTINGS = """experiment=dialog data=demo_dialogs data.train_size=6 data.heldout_size=2 data.arm=dsl data.history=gold
prompt.language=metric prompt.linking=predicted prompt.max_tokens=600 model.layers=1 sft.steps=2 sft.max_tokens=700
sft.threads=1 rollout.workers=1 rollout.group_size=2 rollout.sampling.max_tokens=8 learner.threads=1 pipeline.steps=1
pipeline.prompts_per_step=4 evaluation=none evaluation.every=0""".split()


def train(folder, *more):
    command = [sys.executable, "-m", "trainer", *SETTINGS, *more]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def test_a_run_learns_its_selector_once(tmp_path):
    run = tmp_path / "runs" / "dialog"
    assert "learning the selector" in train(tmp_path)
    selector = read_config(run)["prompt"]["selector"]
    again = train(tmp_path, "resume=auto", "pipeline.steps=2")
    assert "learning the selector" not in again
    assert selector not in again
    carried = read_carried(max((run / "checkpoints").glob("*/policy"))).prompt
    assert (carried.selector, carried.language) == (selector, "metric")
    prompts = [json.loads(line)["prompt"] for line in (run / "samples.jsonl").read_text().splitlines()]
    assert {prompt.count("tables: ") for prompt in prompts} == {1}
