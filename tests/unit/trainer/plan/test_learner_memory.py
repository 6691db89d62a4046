"""The plan's memory of a learner, against the live tensors of a narrow one. On a CPU, device and host memory are one,
so an offloaded optimizer is compared by their sum.
"""

import json
import subprocess
import sys

import pytest

from rollout.shape import from_config
from tests.support.models.live_tensors import BUCKET
from tests.support.paths import ROOT
from trainer.plan import estimate

CASES = [
    (stage, offload, adapters, reference)
    for stage in range(4)
    for offload in ((False, True) if stage else (False,))
    for adapters, reference in ((0, stage != 2), (32, True))
]


@pytest.fixture(scope="module")
def counted(tmp_path_factory):
    folder = tmp_path_factory.mktemp("narrow")
    usual = {"micro_batch_tokens": 8, "gradient_checkpointing": True, "learning_rate": 1e-3}
    cases = [
        {"learner": usual | {"zero_stage": stage, "offload_optimizer": offload, "lora": {"rank": rank}}, "kl": 0.1 * kl}
        for stage, offload, rank, kl in CASES
    ]
    command = [sys.executable, "-m", "tests.support.models.live_tensors", str(folder), json.dumps(cases)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr
    shape = from_config(json.loads((folder / "config.json").read_text()))
    return shape, dict(zip(CASES, json.loads((folder / "found.json").read_text()), strict=True))


@pytest.mark.parametrize("case", CASES, ids=str)
def test_the_plan_is_within_a_tenth_of_the_live_tensors(counted, case, monkeypatch):
    shape, found = counted
    stage, offload, adapters, reference = case
    if stage:  # in stage 0 DeepSpeed's bucket is no setting
        monkeypatch.setattr(estimate, "BUCKET", BUCKET)
    learner = estimate.Learner(
        ranks=1,
        zero_stage=stage,
        weight_bytes=2,
        gradient_checkpointing=True,
        micro_batch_tokens=8,
        logit_tokens=512,
        shared_prefix=False,
        adapter_rank=adapters,
        reference=reference,
        offload=offload,
        frozen_bytes=2,
    )
    planned = estimate.learner_memory(shape, learner).total + estimate.offloaded_bytes(shape, learner)
    assert planned == pytest.approx(found[case]["peak"], rel=0.1)


def test_an_offloaded_optimizer_learns_the_same(counted):
    _, found = counted
    for stage, _, adapters, reference in (case for case in CASES if case[1]):
        offloaded, plain = (found[stage, offload, adapters, reference] for offload in (True, False))
        assert offloaded["last"] != offloaded["first"]
        assert sum(offloaded["last"], []) == pytest.approx(sum(plain["last"], []), abs=1e-3)


def test_nothing_is_pinned_which_would_take_up_to_twice_its_size(counted):
    _, found = counted
    assert [case for case in CASES if found[case]["pinned"]] == []


def test_a_checkpoint_gives_the_same_next_step(counted):
    _, found = counted
    assert [case for case in CASES if found[case]["again"] != found[case]["last"]] == []


def test_the_reference_stays_the_first_policy_also_as_the_base_of_adapters(counted):
    _, found = counted
    for case in (case for case in CASES if case[3]):
        assert found[case]["reference"] == found[case]["first"] != found[case]["last"], case


def test_a_run_resumes_when_the_plan_has_moved_its_optimizer(counted):
    _, found = counted
    for case in (case for case in CASES if case[0] == 2):
        assert sum(found[case]["switched"], []) == pytest.approx(sum(found[case]["last"], []), abs=1e-3), case
