"""Screening a frozen output layer keeps log-probabilities, entropies and gradients."""

import pytest
import torch

from rollout.cpu.compiler import compile_source
from trainer.learner import kernels, screened
from trainer.learner.screened import LEAST_TOKENS, build_screen, screened_logprobs

pytestmark = pytest.mark.skipif(torch.backends.cpu.get_cpu_capability() not in ("AVX2", "AVX512"), reason="needs AVX2")
WIDTH = 128


@pytest.fixture(autouse=True, params=["native", "x86-64-v3"])
def _library(request, monkeypatch):
    library = compile_source(kernels.SOURCE, machine=request.param, flags=("-fopenmp",))
    monkeypatch.setattr(kernels, "load_kernels", lambda: library)
    monkeypatch.setattr(screened, "load_kernels", lambda: library)


def make_layer(spread=0.4):
    torch.manual_seed(0)
    return torch.randn(23, WIDTH), spread * (torch.randn(LEAST_TOKENS, WIDTH) + torch.randn(WIDTH))


@pytest.mark.parametrize("spread", [0.01, 0.4, 1.0], ids=["flat", "usual", "peaked"])
@pytest.mark.parametrize("outlier", [0.0, 60.0])
@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_it_agrees_with_a_softmax_in_double_precision(spread, outlier, dtype):
    hidden, weight = make_layer(spread)
    hidden[:, 3] += outlier
    weight[:, 3] *= 0.05
    weight = weight.to(dtype)
    hidden.requires_grad_()
    exact = (hidden.double() @ weight.double().T / 0.8).log_softmax(1)
    targets = torch.cat([exact[:12].argmax(1), exact[12:].argmin(1)])
    expected = exact[range(23), targets]
    logp, entropy = screened_logprobs(hidden, build_screen(weight), targets, temperature=0.8, chunk=10)
    torch.testing.assert_close(logp.double(), expected, rtol=0, atol=3e-5)
    torch.testing.assert_close(entropy.double(), -(exact.exp() * exact).sum(1), rtol=0, atol=2e-4)
    upstream = torch.randn(23)
    (gradient,) = torch.autograd.grad(logp @ upstream, hidden)
    (expected_gradient,) = torch.autograd.grad(expected @ upstream.double(), hidden)
    assert (gradient - expected_gradient).norm() < 1e-5 * expected_gradient.norm()


@pytest.mark.parametrize("damage", [torch.nan, torch.inf])
def test_a_damaged_row_reaches_the_gradient(damage):
    hidden, weight = make_layer()
    hidden[4, 9] = damage
    logp, _ = screened_logprobs(
        hidden.requires_grad_(), build_screen(weight), torch.arange(23), temperature=1, chunk=64
    )
    logp.sum().backward()
    assert logp.isnan().nonzero().tolist() == hidden.grad.isnan().any(1).nonzero().tolist() == [[4]]


def test_other_layers_and_unknown_targets_are_refused():
    hidden, weight = make_layer()
    for other in (weight.clone().requires_grad_(), weight.half(), weight[:1024], weight[:, :96].contiguous()):
        assert build_screen(other) is None
    with pytest.raises(IndexError, match="16384 tokens"):
        screened_logprobs(hidden[:1], build_screen(weight), torch.tensor([LEAST_TOKENS]), temperature=1, chunk=8)
