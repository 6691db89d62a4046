"""The learner's own matrix products, against torch's in float64."""

from collections.abc import Iterator, Sequence

import pytest
import torch
from torch import nn
from torch.utils.flop_counter import FlopCounterMode

from trainer.learner import products
from trainer.learner.logprobs import token_logprobs
from trainer.learner.products import multiply_columns, multiply_rows

pytestmark = pytest.mark.skipif(
    torch.backends.cpu.get_cpu_capability() not in ("AVX2", "AVX512"), reason="other processors use torch's products"
)


@pytest.fixture(autouse=True)
def _also_with_avx512(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(products, "beats_torch", lambda: True)
    torch.manual_seed(0)
    threads = torch.get_num_threads()
    yield
    torch.set_num_threads(threads)


def assert_near(found: Sequence[torch.Tensor], expected: Sequence[torch.Tensor]) -> None:
    for one, other in zip(found, expected, strict=True):
        assert one.shape == other.shape
        assert (one - other).abs().max() <= 3e-6 * other.abs().max()


@pytest.mark.parametrize("turned", [False, True])
@pytest.mark.parametrize(("rows", "depth", "columns"), [(16, 32, 32), (17, 608, 160), (49, 2048, 64), (767, 64, 96)])
def test_a_product_is_exact_and_the_same_for_any_threads(rows: int, depth: int, columns: int, turned: bool) -> None:
    left, right = torch.randn(rows, depth), torch.randn(depth, columns)
    matrix, found = right.T.contiguous() if turned else right, []
    with FlopCounterMode(display=False) as by_torch:
        for threads in (1, 2, 5):
            torch.set_num_threads(threads)
            found.append(multiply_rows(left, matrix, turned=turned))
    assert by_torch.get_total_flops() == 0
    assert_near(found[:1], [left.double() @ right.double()])
    assert all(torch.equal(one, found[0]) for one in found)
    left[-1, -1] = torch.nan  # the optimizer's guard must get to know
    assert multiply_rows(left, matrix, turned=turned).isnan().sum(1).tolist() == [0] * (rows - 1) + [columns]


@pytest.mark.parametrize("turned", [False, True])
@pytest.mark.parametrize(("rows", "depth", "columns"), [(1, 32, 32), (17, 608, 160), (49, 2048, 64), (800, 64, 96)])
def test_a_bfloat16_matrix_is_widened_exactly_by_the_kernel(rows: int, depth: int, columns: int, turned: bool) -> None:
    left, right, plus = torch.randn(rows, depth), torch.randn(depth, columns).bfloat16(), torch.randn(rows, columns)
    with FlopCounterMode(display=False) as by_torch:
        found = multiply_rows(left, right.T.contiguous() if turned else right, turned=turned, plus=plus)
    assert by_torch.get_total_flops() == 0
    assert_near([found], [left.double() @ right.double() + plus])


@pytest.mark.parametrize("rows", [1, 15, 16, 23, 603, 769])
@pytest.mark.parametrize(("depth", "columns"), [(64, 800), (608, 32), (64, 40), (40, 64)])
def test_sums_and_gradients_of_weights_are_exact_whoever_multiplies(rows: int, depth: int, columns: int) -> None:
    left, matrix, plus = tensors = torch.randn(rows, depth), torch.randn(columns, depth), torch.randn(rows, columns)
    exact = [one.double() for one in tensors]
    found = [multiply_rows(left, matrix, turned=True, plus=plus), multiply_columns(plus, left)]
    assert_near(found, [exact[0] @ exact[1].T + exact[2], exact[2].T @ exact[0]])
    assert torch.equal(plus.double(), exact[2])


needs_pairs = pytest.mark.skipif(not products.has_pairs(), reason="needs AVX512-BF16 without AMX")


@needs_pairs
@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
@pytest.mark.parametrize("turned", [False, True])
@pytest.mark.parametrize(("rows", "depth", "columns"), [(1, 32, 32), (17, 608, 160), (49, 2368, 64), (800, 64, 96)])
def test_a_paired_product_is_that_of_the_rounded_factors(rows, depth, columns, turned, dtype) -> None:
    left, right, plus = torch.randn(rows, depth), torch.randn(depth, columns), torch.randn(rows, columns)
    matrix, found = (right.T.contiguous() if turned else right).to(dtype), []
    for threads in (1, 2, 5):
        torch.set_num_threads(threads)
        found.append(multiply_rows(left, matrix, turned=turned, plus=plus, paired=True))
    assert_near(found[:1], [left.bfloat16().double() @ right.bfloat16().double() + plus])
    assert all(torch.equal(product, found[0]) for product in found)
    left[-1, -1] = torch.nan
    damaged = multiply_rows(left, matrix, turned=turned, paired=True)
    assert damaged.isnan().sum(1).tolist() == [0] * (rows - 1) + [columns]


@needs_pairs
@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
@pytest.mark.parametrize("rows", [16, 17, 47, 603, 1153, 2400])
def test_a_paired_gradient_of_a_weight_reads_no_row_beyond_an_odd_number(rows, dtype) -> None:
    above, inputs = torch.randn(rows, 96), torch.randn(rows + 1, 64).to(dtype)
    inputs[-1] = torch.nan
    found = multiply_columns(above, inputs[:-1], paired=True)
    assert_near([found], [above.bfloat16().double().T @ inputs[:-1].bfloat16().double()])


def test_the_output_layer_has_exact_gradients_in_kept_and_in_repeated_chunks() -> None:
    inputs = [torch.randn(45, 32).div(4).requires_grad_(), torch.randn(608, 32, requires_grad=True)]
    targets, (hidden, weight) = torch.randint(608, (45,)), (one.double() for one in inputs)
    plain = -nn.functional.cross_entropy(hidden @ weight.T, targets, reduction="none")
    logp, _ = token_logprobs(*inputs, targets, temperature=1.0, chunk=20)
    assert_near([logp, *torch.autograd.grad(logp.sum(), inputs)], [plain, *torch.autograd.grad(plain.sum(), inputs)])
