"""The learner's C functions and its shortened passes, against transformers' own forward pass in float64."""

import logging
import random
from collections.abc import Iterator, Sequence
from copy import deepcopy

import pytest
import torch
from torch.nn import functional
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedModel

from tests.support.models.shared_row import shared_row
from tests.support.models.tiny_qwen2 import tiny_qwen2
from trainer.batch.tree import tree_size
from trainer.learner import kernels, products
from trainer.learner.attention import prefix
from trainer.learner.attention.tree import RotaryTreeAttention
from trainer.learner.cached_reference import CachedReference, can_cache, count_shared_layers
from trainer.learner.frozen import freeze
from trainer.learner.fused import _rotated, fuse
from trainer.learner.layers import ENTRY_BYTES, LowerOutputs, count_frozen_layers
from trainer.learner.logprobs import token_logprobs
from trainer.learner.policy import Policy
from trainer.learner.products import has_pairs
from trainer.learner.storage import narrow_frozen
from trainer.sft.example import Example
from trainer.sft.packing import packed
from trainer.sft.repeats import keep_lower_outputs

needs_kernels = pytest.mark.skipif(
    torch.backends.cpu.get_cpu_capability() not in ("AVX2", "AVX512"), reason="other processors use torch's operations"
)
SHAPE = {"vocab_size": 50, "hidden_size": 64, "intermediate_size": 96, "num_hidden_layers": 4, "initializer_range": 0.1}
HEADS = {"num_attention_heads": 2, "num_key_value_heads": 1}


@pytest.fixture(params=[1, 2])
def threads(request: pytest.FixtureRequest) -> Iterator[None]:
    before = torch.get_num_threads()
    torch.set_num_threads(request.param)
    yield
    torch.set_num_threads(before)


def assert_near(found: Sequence[torch.Tensor], expected: Sequence[torch.Tensor], limit: float = 1e-5) -> None:
    for place, (one, other) in enumerate(zip(found, expected, strict=True)):
        assert (one - other).norm() <= limit * other.norm(), place


def differentiate(function, *inputs: torch.Tensor) -> list[torch.Tensor]:
    """The result, and the gradients of the inputs."""
    leaves = [one.clone().requires_grad_() for one in inputs]
    out = function(*leaves)
    upstream = torch.randn(out.shape, generator=torch.Generator().manual_seed(1)).to(out.dtype)
    return [out.detach(), *torch.autograd.grad(out, leaves, upstream)]


@needs_kernels
@pytest.mark.usefixtures("threads")
def test_norm_and_gate_have_exact_values_and_gradients() -> None:
    torch.manual_seed(0)
    x, up, weight = 5 * torch.randn(1, 7, 96), torch.randn(1, 7, 96), torch.randn(96)
    x[0, 0, :4] = torch.tensor([-200.0, 200.0, 0.0, -45.0])
    expected = differentiate(lambda x, w: functional.rms_norm(x, (96,), w, 0.5), x.double(), weight.double())
    assert_near(differentiate(lambda x, w: kernels.Norm.apply(x, w, 0.5), x, weight), expected, 1e-6)
    expected = differentiate(lambda x, up: functional.silu(x) * up, x.double(), up.double())
    for found, wanted in zip(differentiate(kernels.Gate.apply, x, up), expected, strict=True):
        torch.testing.assert_close(found, wanted.float())


@needs_kernels
@pytest.mark.usefixtures("threads")
@pytest.mark.parametrize(("heads", "shared", "width"), [(9, 3, 64), (2, 2, 32), (7, 1, 128)])
@pytest.mark.parametrize("lengths", [[(1, (0,))], [(5, (3, 1, 4)), (40, (2,)), (33, (30, 1, 1, 13))]])
def test_the_walk_along_a_tree_is_one_masked_attention(heads: int, shared: int, width: int, lengths) -> None:
    batch, visible = shared_row(lengths)
    torch.manual_seed(0)
    inputs = [torch.randn(1, batch.forwarded, count, width) for count in (heads, shared, shared)]
    angles = (batch.position_ids[..., None] * torch.rand(width // 2)).repeat(1, 1, 2)
    cos, sin = 1.1 * angles.cos(), 1.1 * angles.sin()

    def masked(query: torch.Tensor, key: torch.Tensor, value: torch.Tensor) -> torch.Tensor:
        turned = (_rotated(one, cos[:, :, None].double(), sin[:, :, None].double()) for one in (query, key))
        by_head = (one.transpose(1, 2) for one in (*turned, value))
        return functional.scaled_dot_product_attention(*by_head, visible, scale=0.3, enable_gqa=True).transpose(1, 2)

    def walked(*tensors: torch.Tensor) -> torch.Tensor:
        return RotaryTreeAttention.apply(batch.layout, 0.3, *tensors, cos, sin)

    found = differentiate(walked, *inputs)
    assert_near(found, differentiate(masked, *(one.double() for one in inputs)))
    assert all(map(torch.equal, found, differentiate(walked, *inputs)))
    inputs[1][0, 0, 0, 0] = torch.nan  # the optimizer's guard must get to know
    assert all(one.isnan().any() for one in differentiate(walked, *inputs))


def make_model(family: str = "llama") -> PreTrainedModel:
    torch.manual_seed(0)
    return LlamaForCausalLM(LlamaConfig(**SHAPE, **HEADS)) if family == "llama" else tiny_qwen2(**SHAPE, **HEADS)


def make_policy(model: PreTrainedModel) -> Policy:
    model = deepcopy(model)
    model.config._attn_implementation = prefix.NAME
    fuse(model, "cpu")
    return Policy(model, temperature=1.0, chunk=16).train()


def make_examples(count: int) -> list[Example]:
    """They fork at several depths, and have equal tokens behind different beginnings."""
    rng = random.Random(0)
    texts = {(7, 8, 9, *rng.choices(range(3), k=rng.randrange(8, 20))) for _ in range(count)}
    return [Example(input_ids=text, prompt_tokens=7) for text in sorted(texts, key=len)]


def take_gradients(model: PreTrainedModel, loss: torch.Tensor) -> list[torch.Tensor]:
    loss.backward()
    gradients = [parameter.grad for parameter in model.parameters() if parameter.requires_grad]
    model.zero_grad()
    return [loss.detach(), *gradients]


def assert_same_step(policy: Policy, model: PreTrainedModel, step: Sequence[Example], limit: float = 2e-5) -> None:
    plain, loss = deepcopy(model).double(), torch.zeros(())
    for example in step:
        ids = torch.tensor(example.input_ids)
        logp = plain(ids[None, :-1]).logits[0].log_softmax(-1).gather(1, ids[1:, None])
        loss = loss + logp[example.prompt_tokens - 1 :].sum()
    (batch,) = packed(step, "shared_prefix", budget=1000)
    assert_near(take_gradients(policy.language_model, policy(batch)[0].sum()), take_gradients(plain, loss), limit)


@pytest.mark.parametrize("family", ["llama", "qwen2"])
def test_a_shortened_pass_has_the_gradients_of_transformers(family: str) -> None:
    model = make_model(family)
    assert_same_step(make_policy(model), model, make_examples(4))


@needs_kernels
@pytest.mark.usefixtures("threads")
@pytest.mark.parametrize("own_products", [True, False])
@pytest.mark.parametrize("frozen", [(), ("mlp",), ("attn", "embed"), ("q_proj.weight", "down", "norm"), ("weight",)])
def test_whole_blocks_have_the_gradients_of_whatever_is_trained(frozen, own_products: bool, monkeypatch) -> None:
    monkeypatch.setattr(products, "beats_torch", lambda: own_products)
    torch.manual_seed(0)
    model = LlamaForCausalLM(LlamaConfig(**SHAPE, **HEADS, attention_bias=True, mlp_bias=True))
    for name, parameter in model.named_parameters():
        parameter.requires_grad_(not any(part in name for part in frozen))
        if parameter.dim() == 1:
            parameter.data += 0.3 * torch.randn_like(parameter)
    policy = make_policy(model)
    for layer in policy.language_model.model.layers:
        layer.mlp.register_forward_pre_hook(lambda *_: pytest.fail("the modules computed the layer"))
    assert_same_step(policy, model, make_examples(4))


def test_a_layer_with_another_kind_of_map_is_computed_by_its_modules() -> None:
    model = make_model()
    for layer in model.model.layers[1::2]:
        layer.mlp.up_proj = torch.nn.Sequential(layer.mlp.up_proj, torch.nn.Tanh())
    assert_same_step(make_policy(model), model, make_examples(4))


@pytest.mark.filterwarnings("ignore:None of the inputs have requires_grad")  # a reentrant checkpoint of frozen layers
@pytest.mark.parametrize(("room", "reentrant"), [(1000, None), (30, None), (0, None), (1000, True), (1000, False)])
def test_kept_lower_outputs_change_no_gradient(room: int, reentrant: bool | None) -> None:
    model, examples = make_model(), make_examples(6)
    freeze(model, ("embeddings", "mlp"), 2)
    policy = make_policy(model)
    if reentrant is not None:
        policy.language_model.gradient_checkpointing_enable({"use_reentrant": reentrant})
    lower = policy.lower = LowerOutputs(policy.language_model, 2, tokens=1000, limit=room * (4 * 64 + ENTRY_BYTES))
    for step in (examples[:3], examples[2:]):
        assert_same_step(policy, model, step)
    before, again = lower.computed, examples[1::2]
    assert_same_step(policy, model, again)
    whole = tree_size([one.input_ids[:-1] for one in again])
    assert lower.computed - before in {1000: [0], 30: range(1, whole), 0: [whole]}[room]


@needs_kernels
@pytest.mark.parametrize(("longest", "walks"), [(1024, SHAPE["num_hidden_layers"]), (5, 0)])
def test_short_sequences_in_bfloat16_walk_the_tree_and_keep_their_gradients(longest, walks, monkeypatch) -> None:
    policy, (batch,) = make_policy(make_model()), packed(make_examples(3), "shared_prefix", budget=1000)
    expected = take_gradients(policy.language_model, policy(batch)[0].sum())
    monkeypatch.setattr("trainer.learner.fused.LONGEST_WIDENED", longest)
    monkeypatch.setattr("trainer.learner.blocks.has_pairs", lambda: False)
    with torch.profiler.profile() as profile, torch.autocast("cpu", torch.bfloat16):
        loss = policy(batch)[0].sum()
    assert sum(event.name == "RotaryTreeAttention" for event in profile.events()) == walks
    assert_near(take_gradients(policy.language_model, loss), expected, 0.05)


@pytest.mark.skipif(not has_pairs(), reason="needs AVX512-BF16 without AMX")
@pytest.mark.parametrize("frozen", [(), ("embeddings", "mlp")])
def test_paired_blocks_are_nearer_to_float32_than_the_modules_and_keep_less(frozen, monkeypatch) -> None:
    policy, (batch,) = make_policy(make_model()), packed(make_examples(3), "shared_prefix", budget=1000)
    freeze(policy.language_model, frozen, 0)

    def step(*, autocast: bool) -> tuple[torch.Tensor, int]:
        kept = {}
        with torch.autograd.graph.saved_tensors_hooks(lambda t: kept.setdefault(id(t), t), lambda t: t):
            with torch.autocast("cpu", torch.bfloat16, enabled=autocast):
                loss = policy(batch)[0].sum()
                assert torch.is_autocast_enabled("cpu") == autocast
        gradient = torch.cat([part.flatten() for part in take_gradients(policy.language_model, loss)])
        return gradient, sum({t.data_ptr(): t.nbytes for t in kept.values() if batch.forwarded in t.shape}.values())

    exact, _ = step(autocast=False)
    paired, paired_bytes = step(autocast=True)
    monkeypatch.setattr("trainer.learner.blocks.has_pairs", lambda: False)
    by_modules, module_bytes = step(autocast=True)
    assert 1e-4 * exact.norm() < (paired - exact).norm() < (by_modules - exact).norm()
    assert paired_bytes <= module_bytes


@pytest.mark.skipif(not has_pairs(), reason="needs AVX512-BF16 without AMX")
def test_a_cached_reference_under_autocast_equals_a_policy_with_its_weights() -> None:
    model = make_model()
    model.model.embed_tokens.weight.data = model.model.embed_tokens.weight.data.bfloat16().float()
    reference = make_policy(model).eval().requires_grad_(False)
    freeze(model, ["embeddings"], 2)
    policy, examples = make_policy(model), make_examples(6)
    narrow_frozen(policy)
    assert count_shared_layers(reference, policy) == 2
    cached = CachedReference(reference, shared_layers=2, limit=2**20)
    for step in (examples[:4], examples[2:]):
        (batch,) = packed(step, "shared_prefix", budget=1000)
        with torch.autocast("cpu", torch.bfloat16):
            assert can_cache(reference)
            logp, lower = cached.forward(batch)
            torch.testing.assert_close(policy(batch, lower)[0], logp, rtol=0, atol=1e-6)


def test_kept_lower_outputs_serve_bfloat16() -> None:
    model = make_model()
    freeze(model, ("embeddings", "mlp"), 2)
    policy, (batch,) = make_policy(model), packed(make_examples(3), "shared_prefix", budget=1000)

    def step() -> list[torch.Tensor]:
        with torch.autocast("cpu", torch.bfloat16):
            loss = policy(batch)[0].sum()
        return take_gradients(policy.language_model, loss)

    expected = step()
    policy.lower = LowerOutputs(policy.language_model, 2, tokens=1000, limit=2**20)
    assert_near([*step(), *step()], 2 * expected)


@pytest.mark.parametrize(
    ("parts", "steps", "layers"),
    [(("embeddings",), [[0], [1], [0]], 2), (("embeddings",), [[0], [1]], None), (("mlp",), [[0], [0]], None)],
)
def test_outputs_are_kept_only_where_they_stay_the_same_and_come_again(parts, steps, layers: int | None) -> None:
    policy = make_policy(make_model())
    freeze(policy.language_model, parts, 2)
    with keep_lower_outputs(policy, make_examples(2), steps):
        assert (policy.lower and policy.lower.layers) == layers
    assert policy.lower is None
    policy.language_model.model.rotary_emb.rope_type = "dynamic"
    assert count_frozen_layers(policy.language_model) == 0


@pytest.mark.parametrize("without_gradient", [slice(0), slice(1, 6, 2), slice(4), slice(4, None), slice(None)])
def test_kept_logits_serve_whichever_tokens_have_a_gradient(without_gradient: slice) -> None:
    torch.manual_seed(0)
    inputs = [torch.randn(count, 8, dtype=torch.float64, requires_grad=True) for count in (10, 30)]
    targets, upstream = torch.randint(30, (10,)), torch.randn(10, dtype=torch.float64)
    upstream[without_gradient] = 0
    plain = -functional.cross_entropy(inputs[0] @ inputs[1].T / 0.7, targets, reduction="none")
    expected = torch.autograd.grad(plain, inputs, upstream)
    logp, _ = token_logprobs(*inputs, targets, temperature=0.7, chunk=4)
    for _ in range(2):  # the second time they are computed again
        torch.testing.assert_close(torch.autograd.grad(logp, inputs, upstream, retain_graph=True), expected)


@needs_kernels
def test_without_a_compiler_torch_computes_the_same_and_it_is_said_once(monkeypatch, caplog, tmp_path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    kernels.load_kernels.cache_clear()
    try:
        model = make_model()
        with caplog.at_level(logging.WARNING):
            assert_same_step(make_policy(model), model, make_examples(2))
    finally:
        kernels.load_kernels.cache_clear()
    assert caplog.text.count("slower without a C compiler that has OpenMP: cc did not compile kernels.c") == 1


@needs_kernels
@pytest.mark.parametrize("family", ["llama", "qwen2"])
@pytest.mark.parametrize("frozen_layers", [0, 2])
@pytest.mark.parametrize("limit", [0, 20_000, 2**20])
def test_a_cached_reference_changes_neither_loss_nor_gradients(family: str, frozen_layers: int, limit: int) -> None:
    model = make_model(family)
    reference = make_policy(model).eval().requires_grad_(False)
    freeze(model, ["embeddings"], frozen_layers)
    for parameter in model.parameters():
        if parameter.requires_grad:
            parameter.data += 0.02 * torch.randn_like(parameter)
    policy = make_policy(model)
    assert can_cache(reference)
    assert count_shared_layers(reference, policy) == frozen_layers
    cached = CachedReference(reference, shared_layers=frozen_layers, limit=limit)
    examples = make_examples(9)
    # It predicts from tokens that are in the cache as part of a longer prompt.
    short_prompt = Example(input_ids=examples[0].input_ids, prompt_tokens=3)
    for step in (examples[:4], examples[2:7], [short_prompt, *examples[5:]], examples[:1]):
        (batch,) = packed(step, "shared_prefix", budget=1000)
        expected = take_gradients(policy.language_model, (policy(batch)[0] - reference(batch)[0]).square().sum())
        computed_before = cached.computed
        logp, lower = cached.forward(batch)
        assert (lower.layers if lower else 0) == frozen_layers
        found = take_gradients(policy.language_model, (policy(batch, lower)[0] - logp).square().sum())
        assert_near(found, expected, 5e-5)
    if limit == 2**20:
        assert cached.computed - computed_before == len(batch.predict)


def test_a_reference_with_other_frozen_weights_shares_no_layer() -> None:
    model = make_model()
    freeze(model, ["embeddings"], 2)
    reference = make_policy(model)
    model.model.layers[1].mlp.up_proj.weight.data[0, 0] += 1
    assert count_shared_layers(reference, make_policy(model)) == 0
    with torch.autocast("cpu"):
        assert can_cache(reference) == has_pairs()
