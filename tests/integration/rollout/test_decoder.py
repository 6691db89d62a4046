"""The kernel for sampled tokens computes the forward pass of each architecture; real compiler, no engine."""

import ctypes
import functools
import platform

import numpy as np
import pytest
import torch
from transformers import DynamicCache

from rollout.cpu.compiler import compile_kernel
from rollout.cpu.kernel import Kernel, Matrix, Rows, project, siblings
from rollout.errors import EngineStartFailed
from tests.support.models.decoder import HIDDEN, VOCABULARY, WIDTH, kernels_model, policy

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module", params=["native", "x86-64-v3"])
def library(request: pytest.FixtureRequest) -> ctypes.CDLL:
    """With registers of 64 bytes, where this machine has them, and of 32."""
    if platform.machine() not in ("x86_64", "AMD64") and request.param != "native":
        pytest.skip("for x86 alone")
    return compile_kernel(machine=request.param)


def tables(prefixes: list[list[int]], own: list[int], size: int) -> tuple[np.ndarray, np.ndarray]:
    """Blocks and lengths of rows that begin with the given blocks and have so many tokens of their own after them."""
    lengths = np.array([len(blocks) * size + tokens for blocks, tokens in zip(prefixes, own, strict=True)], np.int32)
    most = int(lengths.max()) // size + 1
    new = iter(range(100, 100 + most * len(lengths)))
    return np.array([(blocks + [next(new) for _ in range(most)])[:most] for blocks in prefixes], np.int32), lengths


CASES = {
    "completions of two prompts, mixed": ([[1, 2, 3], [8, 9], [1, 2, 3], [1, 2], [8, 9]], [4, 6, 1, 32, 33]),
    "alone": ([[], [], [], []], [1, 32, 33, 200]),
    "more queries than are taken at once": ([[5, 6, 7, 4]] * 70, [1 + i % 70 for i in range(70)]),
}


@functools.cache
def compute_exactly(
    case: str, kind: str, heads: int, key_heads: int, size: int
) -> tuple[torch.Tensor, list[torch.Tensor], torch.Tensor]:
    """Each row's last token, the caches before it, and its hidden state in float64. Once for all libraries."""
    table, lengths = tables(*CASES[case], size)
    exact = policy(heads, key_heads, kind).double()
    # What no token has been written to may hold anything.
    caches = [torch.full((int(table.max()) + 1, key_heads, size, 2 * WIDTH), torch.nan) for _ in exact.layers]
    texts = [
        torch.from_numpy(((blocks[:, None] * 7 + np.arange(size) * 3) % VOCABULARY).ravel()[:length]).long()
        for blocks, length in zip(table, lengths, strict=True)
    ]
    expected = []
    for text, blocks in zip(texts, table, strict=True):
        found = exact(text[None], past_key_values=DynamicCache())
        expected.append(found.last_hidden_state[0, -1])
        for filled, layer in zip(caches, found.past_key_values.layers, strict=True):
            fill(filled, blocks, layer.keys[0, :, :-1].float(), layer.values[0, :, :-1].float())
    return torch.stack([text[-1] for text in texts]), caches, torch.stack(expected)


@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize(
    ("kind", "heads", "key_heads", "size"),
    [
        ("qwen2", 2, 2, 32),
        ("qwen2", 16, 2, 32),
        ("qwen2", 6, 3, 64),
        ("qwen2", 32, 1, 32),
        ("llama", 9, 3, 32),
        ("smollm3", 4, 2, 32),
    ],
)
@torch.no_grad()
def test_it_is_a_forward_pass(
    library: ctypes.CDLL, case: str, kind: str, heads: int, key_heads: int, size: int
) -> None:
    table, lengths = tables(*CASES[case], size)
    model = policy(heads, key_heads, kind)
    last, filled, expected = compute_exactly(case, kind, heads, key_heads, size)
    caches = [one.clone() for one in filled]
    place = lengths - 1
    slots = table[np.arange(len(table)), place // size].astype(np.int64) * size + place % size
    rows = Rows(
        positions=torch.from_numpy(place.astype(np.int64)),
        slots=torch.from_numpy(slots),
        table=torch.from_numpy(table),
        lengths=torch.from_numpy(lengths),
    )
    hidden = model.embed_tokens(last)
    Kernel(library, kernels_model(model, caches, int(lengths.max()))).decode(rows, hidden)
    torch.testing.assert_close(hidden.double(), expected, rtol=0, atol=2e-5)


@pytest.mark.parametrize("place", ["qkv_bias", "gate_up"])
@torch.no_grad()
def test_what_is_no_number_is_not_hidden(library: ctypes.CDLL, place: str) -> None:
    random = policy(2, 2)
    caches = [torch.zeros(2, 2, 32, 2 * WIDTH) for _ in random.layers]
    model = kernels_model(random, caches, 8)
    getattr(model.layers[0], place)[0] = torch.nan
    rows = Rows(
        positions=torch.zeros(1, dtype=torch.int64),
        slots=torch.tensor([32]),
        table=torch.ones(1, 1, dtype=torch.int32),
        lengths=torch.ones(1, dtype=torch.int32),
    )
    hidden = torch.ones(1, HIDDEN)
    Kernel(library, model).decode(rows, hidden)
    assert hidden.isnan().all()


@pytest.mark.parametrize("rows", [0, 1, 16, 17, 32, 33])
@pytest.mark.parametrize("biased", [False, True])
def test_the_output_layer_is_a_linear_map(library: ctypes.CDLL, rows: int, biased: bool) -> None:
    torch.manual_seed(0)
    hidden, weight, bias = torch.randn(rows, HIDDEN), torch.randn(75, HIDDEN), torch.randn(75) * biased
    found = project(library, hidden, Matrix(library, weight), bias if biased else None)
    torch.testing.assert_close(found.double(), hidden.double() @ weight.double().T + bias, rtol=0, atol=2e-5)


@torch.no_grad()
def test_a_prompt_is_a_row_for_each_token_and_a_copy_gets_its_keys_and_values(library: ctypes.CDLL) -> None:
    model, text = policy(9, 3, "llama"), torch.arange(40) * 7 % VOCABULARY
    caches = [torch.full((4, 3, 32, 2 * WIDTH), torch.nan) for _ in model.layers]
    places = torch.arange(40)
    rows = Rows(
        positions=places,
        slots=torch.cat([places, 64 + places]),
        sources=places.repeat(2),
        table=torch.tensor([[0, 1]] * 40, dtype=torch.int32),
        lengths=(places + 1).int(),
    )
    hidden = model.embed_tokens(text)
    Kernel(library, kernels_model(model, caches, 40)).decode(rows, hidden)
    torch.testing.assert_close(hidden, model(text[None]).last_hidden_state[0], rtol=0, atol=5e-5)
    for cache in caches:
        torch.testing.assert_close(cache[2:], cache[:2], rtol=0, atol=0, equal_nan=True)


def fill(cache: torch.Tensor, blocks: np.ndarray, keys: torch.Tensor, values: torch.Tensor) -> None:
    """`keys` and `values` [heads, tokens, D] into a layer's cache: keys [D, S], then values [S, D]."""
    heads, size = cache.shape[1:3]
    for number, (k, v) in zip(blocks, zip(keys.split(size, 1), values.split(size, 1), strict=True), strict=False):
        block = cache[number].view(heads, 2, -1)
        block[:, 0].view(heads, WIDTH, size)[:, :, : k.shape[1]] = k.transpose(1, 2)
        block[:, 1].view(heads, size, WIDTH)[:, : v.shape[1]] = v


def test_rows_are_grouped_by_all_that_they_share() -> None:
    # Two prompts of one schema (blocks 1 and 2), one with a third block; a row alone; one that is still in block 1.
    table, lengths = tables([[1, 2, 3], [1, 2], [7], [1, 2, 3], [1, 2], []], [4, 6, 8, 1, 5, 32], 32)
    table[5, 0] = 1
    found = siblings(table, lengths, 32)
    bounds = zip(found.starts[:-1], found.starts[1:], strict=True)
    groups = {tuple(sorted(found.order[a:b])): int(n) for (a, b), n in zip(bounds, found.shared, strict=True)}
    assert groups == {(0, 3): 3, (1, 4): 2, (2,): 0, (5,): 0}
    assert found.longest == 128  # of a row of 100 tokens


@pytest.mark.parametrize("compiler", ["no-such-compiler", "false"])
def test_without_a_compiler_the_setting_is_named(compiler: str) -> None:
    with pytest.raises(
        EngineStartFailed, match=rf"rollout\.engine\.fused_decoding .* {compiler} did not compile .*: \S"
    ):
        compile_kernel(compiler)
