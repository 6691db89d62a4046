"""Frozen matrices in bfloat16: no value changes, and the gradient stays that of float32."""

import pytest
import torch

from tests.tiny_qwen2 import tiny_qwen2
from trainer.batch.sequences import TrainingSequence
from trainer.learner.frozen import freeze
from trainer.learner.fused import fuse
from trainer.learner.packing import PACKERS
from trainer.learner.policy import Policy, load_model
from trainer.learner.storage import narrow_frozen, widened

SEQUENCES = [
    TrainingSequence(group_index=0, prompt_ids=tuple(range(20)), completion_ids=ids, logprobs=(0.0,) * 4, advantage=1.0)
    for ids in ((3, 4, 5, 6), (3, 4, 9, 8), (30, 31, 32, 33))
]


def frozen_model(folder, packing="padded"):
    tiny_qwen2(initializer_range=0.1).bfloat16().float().save_pretrained(folder)
    model = load_model(str(folder), packing=packing, device="cpu", dtype=torch.float32)
    freeze(model, ("embeddings", "mlp"), 1)
    return model


def test_only_frozen_matrices_that_are_exact_become_bfloat16(tmp_path):
    model = frozen_model(tmp_path)
    inexact = model.model.layers[1].mlp.up_proj.weight
    inexact.data[0, 0] = 1.0 + 2**-12
    before = {name: weight.clone() for name, weight in model.named_parameters()}
    narrow_frozen(model)
    formats = {name: weight.dtype for name, weight in model.named_parameters()}
    for name, weight in model.named_parameters():
        narrow = weight.dim() == 2 and not weight.requires_grad and weight is not inexact
        assert weight.dtype == (torch.bfloat16 if narrow else torch.float32), name
    with widened(model):
        assert model.dtype == torch.float32
        torch.testing.assert_close(dict(model.named_parameters()), before, rtol=0, atol=0)
    assert {name: weight.dtype for name, weight in model.named_parameters()} == formats
    assert model.lm_head.weight is model.model.embed_tokens.weight


@pytest.mark.parametrize("packing", ["padded", "shared_prefix"])
def test_the_gradient_is_near_that_of_float32_and_the_stream_stays_float32(tmp_path, packing):
    (batch,) = PACKERS[packing](SEQUENCES, budget=128)

    def run(*, narrow):
        model, streams = frozen_model(tmp_path, packing), []
        model.model.norm.register_forward_pre_hook(lambda _, inputs: streams.append(inputs[0].dtype))
        if narrow:
            fuse(model, "cpu")
            narrow_frozen(model)
        with torch.autocast("cpu", dtype=torch.bfloat16, enabled=narrow):
            logp, _ = Policy(model, temperature=1.0, chunk=8)(batch)
        logp.sum().backward()
        assert streams == [torch.float32]
        return logp.detach(), torch.cat([p.grad.flatten() for p in model.parameters() if p.requires_grad])

    (expected, exact), (found, gradient) = run(narrow=False), run(narrow=True)
    assert 0 < (found - expected).abs().mean() < 0.02
    assert gradient.dtype == torch.float32
    assert (gradient - exact).norm() / exact.norm() < 0.03
