"""The kernel in bfloat16: as this machine compiles it, and with an emulated AVX512-BF16. Real compiler, no engine."""

import ctypes
import platform
from dataclasses import replace
from pathlib import Path

import pytest
import torch

from rollout.cpu import loading
from rollout.cpu.adapting import SOURCES
from rollout.cpu.compiler import BFLOAT16, compile_kernel
from rollout.cpu.kernel import Kernel, Matrix, Model, Rows, project
from rollout.cpu.loading import has_instructions, load_kernel
from rollout.cpu.rounded import Adapter
from tests.support.models.decoder import VOCABULARY, WIDTH, angles, kernels_model, policy

pytestmark = [pytest.mark.integration, pytest.mark.skipif(platform.machine() != "x86_64", reason="for x86 alone")]

HIDDEN, TOKENS = 98, 75
INTRINSICS = """
typedef float __m512 __attribute__((vector_size(64)));
typedef unsigned short __m512bh __attribute__((vector_size(64)));
static float number(unsigned short half) { union { unsigned bits; float value; } u = {half << 16}; return u.value; }
static __m512 _mm512_dpbf16_ps(__m512 sum, __m512bh a, __m512bh b)
{
    for (int i = 0; i < 16; i++) {
        sum[i] += number(a[2 * i + 1]) * number(b[2 * i + 1]);
        sum[i] += number(a[2 * i]) * number(b[2 * i]);
    }
    return sum;
}
"""


def emulating(folder: Path, intrinsics: str = INTRINSICS) -> list[str]:
    """Flags that build the code for AVX512-BF16 with `intrinsics` in place of the compiler's."""
    (folder / "immintrin.h").write_text(intrinsics)
    # With __AVX2__ the source asks for registers of 512 bits, which this processor may lack.
    return ["-O0", f"-I{folder}", "-U__AVX2__", "-D__AVX512F__=1", "-D__AVX512BF16__=1"]


@pytest.fixture(scope="module", params=["native", "x86-64-v3", "emulated", "wide"])
def library(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> ctypes.CDLL:
    if request.param == "wide":  # the code for AVX-512, whose vectors the compiler takes apart
        return compile_kernel(machine="x86-64", flags=[BFLOAT16, "-O0", "-D__AVX512F__=1"])
    if request.param != "emulated":
        return compile_kernel(machine=request.param, flags=[BFLOAT16, "-fopenmp"])
    emulated = compile_kernel(flags=[BFLOAT16, *emulating(tmp_path_factory.mktemp("include"))])
    assert has_instructions(emulated)
    return emulated


@pytest.mark.parametrize("rows", [0, 1, 5, 9, 12, 13, 16, 17, 32, 33, 57])
def test_inputs_are_rounded_and_sums_are_float32(library: ctypes.CDLL, rows: int) -> None:
    torch.manual_seed(0)
    hidden, weight = torch.randn(rows, HIDDEN), torch.randn(203, HIDDEN).bfloat16()
    hidden[:, :2] = torch.tensor([1 + 2**-8, 1 + 3 * 2**-8])  # halfway between two bfloat16
    found = project(library, hidden, Matrix(library, weight), None)
    assert found.dtype == torch.float32
    torch.testing.assert_close(found.double(), hidden.bfloat16().double() @ weight.double().T, rtol=0, atol=2e-5)


@pytest.mark.parametrize("rows", [7, 12, 29, 31, 46])
def test_inputs_beyond_the_cache_are_all_added_once(library: ctypes.CDLL, rows: int) -> None:
    """Small integers make every sum exact. The inputs end in the middle of a line of the cache."""
    torch.manual_seed(0)
    hidden, weight = (torch.randint(-8, 9, (count, 11_026)).float() for count in (rows, 17))
    assert torch.equal(project(library, hidden, Matrix(library, weight.bfloat16()), None), hidden @ weight.T)


def read_prompt(library: ctypes.CDLL, model: Model, embeddings: torch.Tensor) -> torch.Tensor:
    """The last hidden states, of a prompt and of ten tokens after it that are computed one by one."""
    kernel, hidden = Kernel(library, model), embeddings.clone()
    for part in torch.arange(TOKENS).split([TOKENS - 10, *[1] * 10]):
        table = torch.tensor([[0, 1, 2]] * len(part), dtype=torch.int32)
        rows = Rows(positions=part, slots=part, table=table, lengths=(part + 1).int())
        kernel.decode(rows, hidden[part[0] : part[-1] + 1])
    return hidden


@pytest.mark.parametrize("kind", ["qwen2", "llama", "smollm3"])
@torch.no_grad()
def test_it_is_nearer_to_the_exact_pass_than_torchs_bfloat16(library: ctypes.CDLL, kind: str) -> None:
    exact, text = policy(14, 2, kind, HIDDEN), torch.arange(TOKENS) * 7 % VOCABULARY
    for parameter in exact.parameters():
        parameter.copy_(parameter.bfloat16())
    halved = policy(14, 2, kind, HIDDEN).bfloat16()
    caches = [torch.full((3, 2, 32, 2 * WIDTH), torch.nan, dtype=torch.bfloat16) for _ in exact.layers]
    model = replace(kernels_model(halved, caches, TOKENS), angles=angles(exact, TOKENS))
    expected, of_torch = (one(text[None]).last_hidden_state[0] for one in (exact, halved))
    error = (read_prompt(library, model, exact.embed_tokens(text)) - expected).abs()
    assert error.mean() < (of_torch - expected).abs().mean() < 0.05
    assert error.max() < (of_torch - expected).abs().max()

    model.layers[0].gate_up[0, 0] = torch.nan  # weights are read where they lie, and damage is not hidden
    assert read_prompt(library, model, exact.embed_tokens(text)).isnan().all()


def read_at_once(
    library: ctypes.CDLL, model: Model, embeddings: torch.Tensor, threads: int, adapters: dict
) -> torch.Tensor:
    kernel, hidden, places = Kernel(library, model, threads), embeddings.clone(), torch.arange(len(embeddings))
    for (layer, matrix), own in adapters.items():
        kernel.matrices[layer][matrix].adapt(own)
    table = torch.arange(len(model.layers[0].cache), dtype=torch.int32).repeat(len(places), 1)
    kernel.decode(Rows(positions=places, slots=places, table=table, lengths=(places + 1).int()), hidden)
    return hidden


@pytest.mark.parametrize(("tokens", "rank"), [(3, 5), (275, 50)])
@torch.no_grad()
def test_adapters_add_to_the_weights_and_threads_change_nothing(library: ctypes.CDLL, tokens: int, rank: int) -> None:
    """275 tokens are more than share one reading of the weights, and their 640 query features more than stay cached."""
    exact, halved = policy(10, 2, "smollm3", HIDDEN), policy(10, 2, "smollm3", HIDDEN).bfloat16()
    exact.load_state_dict(halved.state_dict())
    text = torch.arange(tokens) * 7 % VOCABULARY
    caches = [torch.full((9, 2, 32, 2 * WIDTH), torch.nan, dtype=torch.bfloat16) for _ in exact.layers]
    model = replace(kernels_model(halved, caches, tokens), angles=angles(exact, tokens))
    before, adapters = exact(text[None]).last_hidden_state[0], {}
    for number, layer in enumerate(exact.layers):
        for matrix, modules in SOURCES.items():
            own = adapters[number, matrix] = []
            for weight in (layer.get_submodule(module).weight for module in modules):
                left, right = torch.randn(len(weight), rank) / rank**0.5, 0.05 * torch.randn(rank, weight.shape[1])
                own.append(Adapter(left=left, right=right, first=sum(len(earlier.left) for earlier in own)))
                weight += left @ right
    expected = exact(text[None]).last_hidden_state[0]
    alone, shared = (read_at_once(library, model, exact.embed_tokens(text), threads, adapters) for threads in (1, 3))
    assert torch.equal(alone, shared)
    assert (alone - expected).abs().mean() < 0.02
    assert (before - expected).abs().mean() > 0.2


def test_the_code_for_avx512_bf16_compiles() -> None:
    assert has_instructions(compile_kernel(machine="cooperlake", flags=[BFLOAT16, "-O1"]))


def test_a_kernel_that_multiplies_wrongly_is_replaced(tmp_path: Path) -> None:
    library, note = load_kernel(torch.bfloat16, flags=emulating(tmp_path))
    assert (library is not None and has_instructions(library), note) == (True, None)
    library, note = load_kernel(torch.bfloat16, flags=emulating(tmp_path, INTRINSICS.replace("b[2 * i])", "b[i])")))
    assert library is not None
    assert not has_instructions(library)
    assert "differ from torch's, so the engines take slower code" in str(note)


def test_a_compiler_without_the_instructions_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loading, "multiplies_bfloat16", lambda: True)
    library, note = load_kernel(torch.bfloat16, flags=["-O0", "-march=x86-64"])
    assert library is not None
    assert note == "cc does not know AVX512-BF16, so the engines multiply bfloat16 with slower code"


@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_without_a_compiler_vllm_computes(dtype: torch.dtype) -> None:
    library, note = load_kernel(dtype, "no-such-compiler")
    assert library is None
    assert str(note).startswith("the engines take vLLM's slower forward pass: rollout.engine.fused_decoding needs a C")
