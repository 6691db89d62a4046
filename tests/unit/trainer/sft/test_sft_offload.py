"""The SFT stage with its optimizer in host memory. Without a GPU, the copies go from the host to the host."""

import random

import pytest
import torch

from conf.schema.learner import LearnerConfig
from conf.schema.stages import SftConfig
from tests.support.models.tiny_qwen2 import tiny_qwen2
from tests.support.prompts.sft_question import question
from trainer.learner.policy import Policy
from trainer.sft.base_model import train_tokenizer
from trainer.sft.offload import HostAdamW
from trainer.sft.trainer import fine_tune


class Stopped(Exception):
    pass


def trained(place, *, offload, stop_at=None):
    def report(progress):
        if progress.step == stop_at:
            raise Stopped

    rng = random.Random(1)
    policy = Policy(tiny_qwen2(attn_implementation="sdpa"), temperature=1.0, chunk=16)
    fine_tune(
        policy,
        train_tokenizer(["SELECT"], 300, 512),
        [question(rng, 1) for _ in range(8)],
        [[0, 1], [2, 3], [4, 5], [6, 7]],
        config=SftConfig(packing="padded", every=2, learning_rate=1e-2),
        learner=LearnerConfig(dtype="float32", zero_stage=2, offload_optimizer=offload),
        place=place,
        seed=0,
        gpu=False,
        report=report,
    )
    return dict(policy.named_parameters())


@pytest.mark.parametrize("before", [None, True, False])
def test_it_learns_the_same_weights_also_after_a_checkpoint_of_either_optimizer(before, tmp_path, monkeypatch):
    expected = trained(tmp_path / "plain", offload=False)
    if before is not None:
        with pytest.raises(Stopped):
            trained(tmp_path / "host", offload=before, stop_at=3)
    steps, step = [], HostAdamW.step
    monkeypatch.setattr(HostAdamW, "step", lambda self, closure=None: steps.append(step(self)))
    torch.testing.assert_close(trained(tmp_path / "host", offload=True), expected, rtol=0, atol=0)
    assert len(steps) == (4 if before is None else 2)


def test_its_state_is_not_on_the_device_of_the_weights():
    weight = torch.nn.Parameter(torch.empty(3, device="meta"))
    (group,) = HostAdamW([{"params": [weight], "weight_decay": 0.5}], lr=1.0).param_groups
    assert ([(one.device.type, one.shape) for one in group["params"]], group["weight_decay"]) == ([("cpu", (3,))], 0.5)
