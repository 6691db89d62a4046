"""The kernel for rounded weights stays near float32, alone and in a real engine."""

import os
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

import pytest
import torch
from transformers import AutoModelForCausalLM

from conf.schema.rollout import EngineConfig, RolloutConfig, SamplingConfig
from conf.schema.stages import ClusterConfig
from rollout.cpu.compiler import ROUNDED, compile_kernel
from rollout.cpu.kernel import Kernel, Rows
from rollout.cpu.rounded import REACH, RoundedHead, ThreadPool
from rollout.launch import ray_workers
from tests.support.models.decoder import VOCABULARY, WIDTH, kernels_model, policy

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(torch.backends.cpu.get_cpu_capability() not in ("AVX2", "AVX512"), reason="needs AVX2"),
]
HIDDEN = 192


@pytest.fixture(scope="module", params=["native", "x86-64-v3"])
def library(request):
    return compile_kernel(machine=request.param, flags=ROUNDED)


def build_kernel(library, model, threads=1):
    caches = [torch.full((5, 2, 32, 2 * WIDTH), torch.nan) for _ in model.layers]
    return Kernel(library, kernels_model(model, caches, 160), threads)


def read_tokens(kernel, model, tokens, first=0):
    places = first + torch.arange(len(tokens))
    table = torch.arange(5, dtype=torch.int32).repeat(len(tokens), 1)
    hidden = model.embed_tokens(tokens)
    kernel.decode(Rows(positions=places, slots=places, table=table, lengths=(places + 1).int()), hidden)
    return hidden


@pytest.mark.parametrize("kind", ["qwen2", "llama", "smollm3"])
@torch.no_grad()
def test_it_is_a_forward_pass_for_any_rows_and_threads(library, kind):
    model, tokens = policy(6, 2, kind, HIDDEN, inner=128), torch.arange(157) * 7 % VOCABULARY
    expected = model(tokens[None]).last_hidden_state[0]
    whole = read_tokens(build_kernel(library, model), model, tokens)
    assert (whole - expected).norm() < 3e-3 * expected.norm()
    assert torch.equal(read_tokens(build_kernel(library, model, threads=3), model, tokens), whole)
    kernel = build_kernel(library, model)
    for first, end in ((0, 30), (30, 31), (31, 38), (38, 40)):
        part = read_tokens(kernel, model, tokens[first:end], first)
        assert (part - expected[first:end]).norm() < 5e-3 * part.norm()


@pytest.mark.parametrize("name", ["qkv", "out", "gate_up", "down"])
@torch.no_grad()
def test_a_damaged_weight_is_not_hidden(library, name):
    model = policy(6, 2, "llama", HIDDEN, inner=128)
    kernel = build_kernel(library, model)
    kernel.matrices[0][name].weight[3, 5] = torch.inf
    kernel.matrices[0][name].reload()
    assert read_tokens(kernel, model, torch.arange(3)).isnan().all()


@pytest.mark.parametrize("rows", [1, 2, 3, 4, 5, 6, 13])
def test_likely_tokens_get_exact_logits_and_the_others_estimates(library, rows):
    torch.manual_seed(rows)
    hidden, weight = torch.randn(rows, HIDDEN), 0.4 * torch.randn(2048, HIDDEN) + torch.randn(HIDDEN)
    head, temperatures = RoundedHead(ThreadPool(library, 2), weight), torch.linspace(0.5, 0.8, rows)
    expected = hidden @ weight.T
    logits = head.screen(hidden, temperatures.tolist())
    errors = (logits - expected).abs()
    is_likely = expected >= expected.amax(1, keepdim=True) - REACH * temperatures[:, None]
    assert errors[is_likely].max() < 1e-4
    assert 0.01 < errors.max() < 0.7
    assert torch.equal(head.screen(hidden[:1], [0.5]), logits[:1]), "a row does not depend on the others"
    torch.testing.assert_close(head.project(hidden), expected, rtol=0, atol=0.02)
    mixed = head.screen(hidden[[0, 0]], [0.5, 10.0])
    assert torch.equal(mixed, torch.stack([logits[0], head.project(hidden)[0]])), "a flat row is multiplied in full"


def test_the_sums_of_parallel_vectors_do_not_overflow(library):
    # All products of such a row fall into the same sum of 16 bits, with the same sign.
    row = torch.tensor([1.0, 1.0, 0.0, 0.0]).repeat(HIDDEN // 4)
    weight = torch.linspace(-1, 1, 64)[:, None] * row
    hidden = torch.stack([row, -row, 0 * row])
    logits = RoundedHead(ThreadPool(library, 1), weight).screen(hidden, [0.01] * 3)
    torch.testing.assert_close(logits, hidden @ weight.T, rtol=0.03, atol=1e-4)


@pytest.mark.parametrize("tokens", [64, 75])
def test_the_output_layer_follows_its_weights_also_when_they_are_damaged(library, tokens):
    torch.manual_seed(0)
    hidden, weight = torch.randn(2, HIDDEN), 0.05 * torch.randn(tokens, HIDDEN)
    head = RoundedHead(ThreadPool(library, 1), weight)
    torch.testing.assert_close(head.screen(hidden, [1.0, 1.0]), hidden @ weight.T, rtol=0, atol=1e-3)
    weight[7, 7] = torch.nan
    head.reload()
    assert head.screen(hidden, [1.0, 1.0])[:, 7].isnan().all()


@pytest.mark.parametrize(("limit", "exact"), [(None, False), (0.01, False), (0.001, True)])
def test_a_strict_limit_gets_an_engine_that_does_not_round(limit, exact):
    config = RolloutConfig(workers=1, max_logprob_difference=limit)
    (make_port,) = ray_workers("model", config, ClusterConfig(), max_model_len=64, seed=0)
    assert make_port().spec.exact is exact


@torch.no_grad()
def sample_after_updates(folder, prefix_caching):
    """Returns the mean difference between an engine and transformers after each of several partial updates."""
    from rollout import vllm_backend
    from rollout.engine import RolloutEngine
    from rollout.port import EngineSpec, GenerationRequest
    from rollout.weights.shared_memory import SharedMemorySender

    config = EngineConfig(dtype="float32", kv_cache_gib=0.1, threads=2, prefix_caching=prefix_caching)
    os.environ.update(vllm_backend.environment(config, "cpu"))
    vllm_backend.SMALL_POLICY = 0
    settings = {"max_model_len": 64, "seed": 0, "accelerator": "cpu", "weight_transfer": "shared_memory"}
    engine = RolloutEngine(EngineSpec(model=folder, engine=config, **settings))
    model, sender = AutoModelForCausalLM.from_pretrained(folder), SharedMemorySender(torch.float32)
    torch.manual_seed(0)
    prompt, differences = tuple(range(5, 40)), []
    for version, part in enumerate(["", "mlp", "self_attn", "embed", "norm"], start=1):
        changed = [(name, weight) for name, weight in model.named_parameters() if part in name]
        for _, weight in changed:
            weight.add_(0.05 * torch.randn_like(weight))
        engine.update_weights(sender.publish(changed, version))
        engine.add(GenerationRequest(id="group", prompt_ids=prompt, n=4, sampling=SamplingConfig(max_tokens=16)))
        while engine.pending:
            groups = engine.step()
        errors = []
        for completion in groups[0].completions:
            logits = model(torch.tensor([prompt + completion.token_ids])).logits[0, len(prompt) - 1 : -1]
            expected = logits.log_softmax(-1)[range(len(logits)), completion.token_ids]
            errors.append(expected - torch.tensor(completion.logprobs))
        differences.append(torch.cat(errors).abs().mean().item())
    sender.close()
    return differences


def test_an_engine_rounds_each_update_of_its_weights_with_either_scheduler(tiny_policy):
    # vLLM's scheduler comes first, because the other engine leaves its cache connector in the process.
    with ProcessPoolExecutor(1, get_context("spawn")) as process:
        for differences in process.map(sample_after_updates, [str(tiny_policy)] * 2, [False, True]):
            assert min(differences) > 1e-5, "float32 would be nearer"
            assert max(differences) < 2e-3
