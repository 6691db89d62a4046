"""Frozen matrices in bfloat16: no value changes, and the gradient stays that of float32."""

import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode
from transformers import AutoModelForCausalLM

from conf.schema.learner import LoraConfig
from rollout.weights.merging import add_product
from tests.support.models.tiny_qwen2 import tiny_qwen2
from trainer.batch.sequences import TrainingSequence
from trainer.learner.frozen import freeze
from trainer.learner.fused import fuse
from trainer.learner.packing import PACKERS
from trainer.learner.policy import Policy, add_adapters, gathered_weights, load_model
from trainer.learner.state import save_policy
from trainer.learner.storage import HostCopies, keep_base_narrow, narrow_frozen, widened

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


class Products(TorchDispatchMode):
    def __init__(self):
        super().__init__()
        self.formats = set()

    def __torch_dispatch__(self, func, types, args=(), kwargs=None):
        if func.__name__.partition(".")[0] in ("mm", "addmm", "bmm"):
            self.formats.add(args[-1].dtype)
        return func(*args, **(kwargs or {}))


def adapted_model(folder, *, narrow):
    tiny_qwen2(initializer_range=0.1).bfloat16().save_pretrained(folder)
    dtype = torch.bfloat16 if narrow else torch.float32
    model = load_model(str(folder), packing="shared_prefix", device="cpu", dtype=dtype)
    add_adapters(model, LoraConfig(rank=4), seed=0)
    if narrow:
        keep_base_narrow(model, autocast=False)
    torch.manual_seed(0)
    for one in model.parameters():
        if one.requires_grad:
            one.data.normal_(std=0.05)
    return model


def test_a_bfloat16_base_is_multiplied_in_float32_and_gives_the_same_gradient(tmp_path):
    (batch,) = PACKERS["shared_prefix"](SEQUENCES, budget=128)

    def run(model):
        with Products() as products:
            logp, _ = Policy(model, temperature=1.0, chunk=8)(batch)
            logp.sum().backward()
        assert products.formats == {torch.float32}
        return logp.detach(), [one.grad for one in model.parameters() if one.requires_grad]

    narrow = adapted_model(tmp_path, narrow=True)
    torch.testing.assert_close(run(narrow), run(adapted_model(tmp_path, narrow=False)), rtol=1e-4, atol=1e-5)
    for name, one in narrow.named_parameters():
        assert (one.dtype == torch.bfloat16) is (one.dim() == 2 and ".lora_" not in name), name


def test_a_folder_has_one_format_and_the_weights_that_engines_get(tmp_path):
    frozen = frozen_model(tmp_path / "base")
    narrow_frozen(frozen)
    for model, dtype in ((adapted_model(tmp_path / "base", narrow=True), torch.bfloat16), (frozen, torch.float32)):
        save_policy(
            tmp_path / str(dtype), model, dict(gathered_weights(model, sharded=False)), tmp_path / "base", dtype
        )
        sent = {name: one.to(dtype) for name, one in gathered_weights(model, sharded=False)}
        saved = AutoModelForCausalLM.from_pretrained(tmp_path / str(dtype), dtype="auto")
        torch.testing.assert_close(dict(saved.named_parameters()), sent, rtol=0, atol=0)


def test_a_base_that_sleeps_is_not_moved_with_the_model_and_can_be_published(tmp_path):
    model = adapted_model(tmp_path, narrow=True)
    before = dict(gathered_weights(model, sharded=False))
    copies = HostCopies(model, "cpu")
    with copies.withheld():
        assert sum(one.numel() for one in model.parameters() if one.dtype == torch.bfloat16) == 0
    torch.testing.assert_close(dict(gathered_weights(model, sharded=False)), before, rtol=0, atol=0)


@pytest.mark.parametrize(("rate", "steps"), [(8e-6, 20), (4e-5, 15), (8e-5, 200), (2e-4, 20)])
def test_bfloat16_keeps_the_update_of_adapters_however_small(rate, steps):
    """Adam on noise moves each weight of the second adapter by about the rate times the root of the steps."""
    torch.manual_seed(0)
    weight = (0.02 * torch.randn(1024, 2048)).bfloat16()
    up, down = rate * steps**0.5 * torch.randn(1024, 32), (2 * torch.rand(32, 2048) - 1) / 2048**0.5
    merged, update = add_product(weight, up, down), up @ down
    assert ((merged.float() - weight.float()) * update).sum() / update.square().sum() == pytest.approx(1, abs=0.02)
    # No weight is further from the sum than the next value of bfloat16.
    exact = weight.float() + update
    assert ((merged.float() - exact).abs() <= exact.abs() * 2**-7 + 1e-9).all()
    assert torch.equal(add_product(weight, 0 * up, down), weight)


def test_the_errors_of_merges_in_a_row_grow_only_with_the_root_of_their_number():
    torch.manual_seed(0)
    weight = (0.02 * torch.randn(256, 256)).bfloat16()
    exact, errors = weight.float(), []
    for _ in range(20):
        up, down = 1e-4 * torch.randn(256, 32) / 32**0.5, torch.randn(32, 256)
        assert torch.equal(add_product(weight, up, down), add_product(weight.clone(), up, down))
        weight, exact = add_product(weight, up, down), exact + up @ down
        errors.append((weight.float() - exact).norm())
    assert errors[-1] / errors[0] == pytest.approx(20**0.5, rel=0.1)
