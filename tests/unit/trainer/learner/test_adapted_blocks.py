"""Fused layers with adapters on bfloat16 weights compute what transformers and peft compute in float64."""

from copy import deepcopy

import pytest
import torch
from transformers import AutoModelForCausalLM, Qwen2Config, SmolLM3Config

from conf.schema.learner import LoraConfig
from trainer.batch.sequences import TrainingSequence
from trainer.learner import kernels
from trainer.learner.blocks import add_attention, add_mlp, runs_blocks
from trainer.learner.fused import fuse
from trainer.learner.packing import PACKERS
from trainer.learner.policy import Policy, add_adapters, load_model
from trainer.learner.products import has_pairs
from trainer.learner.reference import WithoutAdapters
from trainer.learner.storage import keep_base_narrow

pytestmark = pytest.mark.skipif(kernels.load_kernels() is None, reason="other processors use transformers' modules")

SIZES = {
    "vocab_size": 64,
    "hidden_size": 64,
    "intermediate_size": 96,
    "num_hidden_layers": 3,
    "num_attention_heads": 2,
    "num_key_value_heads": 1,
    "initializer_range": 0.1,
    "tie_word_embeddings": True,
}
CONFIGS = {"qwen2": Qwen2Config(**SIZES), "smollm3": SmolLM3Config(**SIZES, no_rope_layers=[1, 0, 1], pad_token_id=0)}
SEQUENCES = [
    TrainingSequence(
        group_index=0, prompt_ids=tuple(range(1, 21)), completion_ids=ids, logprobs=(0.0,) * 4, advantage=1
    )
    for ids in ((3, 4, 5, 6), (3, 4, 9, 8), (30, 31, 32, 33))
]
(BATCH,) = PACKERS["shared_prefix"](SEQUENCES, budget=128)


def add_random_adapters(model):
    add_adapters(model, LoraConfig(rank=4, alpha=8), seed=0)
    torch.manual_seed(1)
    for parameter in model.parameters():
        if parameter.requires_grad:
            parameter.data = 0.05 * torch.randn(parameter.shape)


def make_models(folder, kind, *, autocast=False):
    """The learner's model with adapters, and the plain one below them."""
    torch.manual_seed(0)
    plain = AutoModelForCausalLM.from_config(CONFIGS[kind]).bfloat16()
    plain.save_pretrained(folder)
    model = load_model(str(folder), packing="shared_prefix", device="cpu", dtype=torch.bfloat16)
    fuse(model, "cpu")
    add_random_adapters(model)
    keep_base_narrow(model, autocast=autocast)
    return model, AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float64)


def compute_plainly(model):
    ids = torch.tensor([sequence.prompt_ids + sequence.completion_ids for sequence in SEQUENCES])
    logp = model(ids).logits[:, -5:-1].log_softmax(-1).gather(2, ids[:, -4:, None])
    return logp[list(BATCH.members)].flatten()


def list_gradients(model, logp):
    trained = [parameter for parameter in model.parameters() if parameter.requires_grad]
    return [one.double() for one in torch.autograd.grad((logp * torch.linspace(-1, 2, len(logp))).sum(), trained)]


@pytest.mark.parametrize("checkpointing", [False, True])
@pytest.mark.parametrize("kind", CONFIGS)
def test_log_probabilities_and_gradients_are_exact(tmp_path, kind, checkpointing):
    model, base = make_models(tmp_path, kind)
    exact = deepcopy(base)
    add_random_adapters(exact)
    exact.double()
    if checkpointing:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    policy = Policy(model, temperature=1.0, chunk=8).train()
    assert all(runs_blocks(layer, torch.zeros(1, 64)) for layer in model.model.layers)
    found, expected = policy(BATCH)[0], compute_plainly(exact)
    torch.testing.assert_close(found.double(), expected, rtol=0, atol=1e-5)
    torch.testing.assert_close(list_gradients(model, found), list_gradients(exact, expected), rtol=1e-3, atol=2e-5)
    with torch.no_grad():
        reference = WithoutAdapters(policy)(BATCH)[0]
        torch.testing.assert_close(reference.double(), compute_plainly(base), rtol=0, atol=1e-5)
    assert (reference - found).abs().mean() > 0.05


@pytest.mark.parametrize("checkpointing", [False, True])
@pytest.mark.parametrize("paired", sorted({False, has_pairs()}))
def test_under_autocast_the_gradient_is_nearly_the_same(tmp_path, monkeypatch, paired, checkpointing):
    """As on processors with instructions for bfloat16: with AMX the modules compute it, and otherwise the blocks."""
    monkeypatch.setattr("trainer.learner.blocks.has_pairs", lambda: paired)
    model, exact = make_models(tmp_path, "smollm3", autocast=True)
    if checkpointing:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    add_random_adapters(exact)
    with torch.autocast("cpu", dtype=torch.bfloat16):
        found = Policy(model, temperature=1.0, chunk=8).train()(BATCH)[0]
    expected = compute_plainly(exact.double())
    assert 0 < (found - expected).abs().mean() < 0.02
    gradient = torch.cat([part.flatten() for part in list_gradients(model, found)])
    wanted = torch.cat([part.flatten() for part in list_gradients(exact, expected)])
    assert (gradient - wanted).norm() / wanted.norm() < 0.05


@pytest.mark.parametrize(("checkpointing", "numbers"), [(False, 2 * 64 + 2 + 128 + 64 + 2 * 96), (True, 2 * 64 + 2)])
def test_a_layer_keeps_no_norm_and_no_gated_product(tmp_path, checkpointing, numbers):
    """For a token: two inputs with their scales; the heads, what they attend to, gate and up."""
    model, _ = make_models(tmp_path, "smollm3")
    if checkpointing:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    layer, tokens, kept = model.train().model.layers[0], BATCH.input_ids.shape[1], []
    hidden = torch.randn(tokens, 64, requires_grad=True)
    angles = model.model.rotary_emb(hidden, BATCH.position_ids)
    with torch.autograd.graph.saved_tensors_hooks(lambda tensor: kept.append(tensor) or tensor, lambda tensor: tensor):
        add_mlp(layer, add_attention(layer, hidden, angles, BATCH.layout))
    assert sum(tensor.numel() for tensor in kept if tokens in tensor.shape) == tokens * numbers
