"""The policy gradient with top-k and top-p, against an enumeration of all completions over a tiny vocabulary."""

from itertools import product

import pytest
import torch

from conf.schema.algo import AlgoConfig
from conf.schema.rollout import SamplingConfig
from rollout.cpu.draws import _exclude_unlikely
from trainer.learner.logprobs import Logits, token_logprobs
from trainer.learner.truncation import WHOLE, Truncation
from trainer.loss.losses import LossTokens, LossTotals
from trainer.loss.objective import Objective

WORDS, LENGTH, TEMPERATURE = 5, 3, 0.7
CUTS = [Truncation(top_k=2), Truncation(top_p=0.8), Truncation(top_k=3, top_p=0.9)]


def draw(*shape, seed):
    return torch.randn(shape, dtype=torch.float64, generator=torch.Generator().manual_seed(seed))


def find_support(logits, cut):
    """The tokens that the engine's own sampler keeps."""
    rows = logits.detach().clone()
    for row in rows:
        _exclude_unlikely(row, SamplingConfig(temperature=TEMPERATURE, top_k=cut.top_k, top_p=cut.top_p))
    return rows.isfinite()


def compare_gradients(sampled_with, trained_with):
    """The gradient of the expected reward of a bigram model, and the expected descent direction of the objective."""
    states, head = draw(WORDS + 1, 4, seed=0).requires_grad_(), (draw(WORDS, 4, seed=1) / 3).requires_grad_()
    rewards = draw(*[WORDS] * LENGTH, seed=2)
    logits = states @ head.T
    sampler = (logits / TEMPERATURE).masked_fill(~find_support(logits, sampled_with), -torch.inf).softmax(-1)
    objective = Objective(AlgoConfig.model_validate({"loss": {"type": "dapo"}}))
    totals = LossTotals(sequences=1, tokens=LENGTH, step_tokens=LENGTH, completion_budget=LENGTH)
    expected_reward = expected_loss = 0.0
    for completion in product(range(WORDS), repeat=LENGTH):
        before, targets = torch.tensor([WORDS, *completion[:-1]]), torch.tensor(completion)
        chances = sampler[before, targets]
        if not chances.all():
            continue
        logp, _ = token_logprobs(
            states[before], head, targets, temperature=TEMPERATURE, chunk=2, truncation=trained_with
        )
        tokens = LossTokens(
            logp=logp,
            old_logp=logp.detach(),
            engine_logp=chances.detach().log(),
            advantage=rewards[completion].expand(LENGTH),
            sequence=torch.zeros(LENGTH, dtype=torch.int64),
            sequences=1,
        )
        expected_reward += chances.prod() * rewards[completion]
        expected_loss += chances.prod().detach() * objective(tokens, torch.ones(LENGTH, dtype=torch.bool), totals).loss
    return [
        torch.cat(torch.autograd.grad(value, (states, head))) for value in (expected_reward, -LENGTH * expected_loss)
    ]


@pytest.mark.parametrize("cut", CUTS, ids=str)
def test_the_expected_gradient_is_that_of_the_samplers_expected_reward(cut):
    exact, estimated = compare_gradients(cut, cut)
    torch.testing.assert_close(estimated, exact, rtol=1e-6, atol=1e-9)
    _, over_all_tokens = compare_gradients(cut, WHOLE)
    assert (over_all_tokens - exact).norm() > 0.05 * exact.norm()


@pytest.mark.parametrize("cap", [None, 3.0])
@pytest.mark.parametrize("cut", [*CUTS, Truncation(top_p=0.9999), Truncation(top_k=5000)], ids=str)
def test_values_and_gradients_are_those_of_a_softmax_over_the_kept_tokens_and_the_target(cut, cap):
    # From flat rows, which need the whole vocabulary sorted, to peaked ones.
    hidden = (draw(40, 8, seed=0) * torch.linspace(0.01, 2, 40)[:, None]).requires_grad_()
    head = draw(600, 8, seed=1).requires_grad_()
    logits = hidden @ head.T if cap is None else cap * torch.tanh(hidden @ head.T / cap)
    rows = torch.arange(40)
    targets = torch.where(rows % 2 == 0, logits.argmax(-1), logits.argmin(-1))
    support = find_support(logits, cut)
    support[rows, targets] = True
    distribution = torch.distributions.Categorical(logits=(logits / TEMPERATURE).masked_fill(~support, -1e6))
    expected = distribution.log_prob(targets), distribution.entropy()

    found = token_logprobs(
        hidden, head, targets, temperature=TEMPERATURE, chunk=16, transform=Logits(cap=cap), truncation=cut
    )
    torch.testing.assert_close(found, expected)
    upstream = tuple(draw(2, 40, seed=2) * (rows % 3 > 0))
    torch.testing.assert_close(*(torch.autograd.grad(values, (hidden, head), upstream) for values in (found, expected)))
