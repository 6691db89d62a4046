"""Packing: everything lands once, within budget; shared-prefix rows equal padded rows in loss, gradients,
log-probabilities."""

import random
from dataclasses import replace

import pytest
import torch
from torch.utils.flop_counter import FlopCounterMode

from conf.schema.algo import (
    AlgoConfig,
    BnpoLoss,
    CispoLoss,
    DapoLoss,
    DrGrpoLoss,
    GrpoLoss,
    GspoLoss,
    SapoLoss,
)
from tests.support.models.tiny_qwen2 import tiny_qwen2
from trainer.batch.sequences import SequenceTooLong, TrainingSequence, divide
from trainer.learner.attention import prefix
from trainer.learner.logprobs import token_logprobs
from trainer.learner.packing import PackedBatch, pack_padded, pack_shared_prefix
from trainer.learner.policy import Policy
from trainer.learner.update import quantile
from trainer.loss.losses import LossTokens, LossTotals
from trainer.loss.objective import Objective

VOCABULARY = 50


def make_sequences(groups: int, size: int, seed: int = 0, prompt: int = 12) -> list[TrainingSequence]:
    """The last completion of a group has its first one's tokens, with its own advantage and log-probabilities."""
    rng = random.Random(seed)
    sequences = []
    for group in range(groups):
        prompt_ids = tuple(rng.randrange(VOCABULARY) for _ in range(prompt + rng.randrange(6)))
        completions = [tuple(rng.randrange(VOCABULARY) for _ in range(rng.randrange(1, 9))) for _ in range(size - 1)]
        for completion_ids in (*completions, completions[0]):
            sequences.append(
                TrainingSequence(
                    group_index=group,
                    prompt_ids=prompt_ids,
                    completion_ids=completion_ids,
                    logprobs=tuple(-rng.random() - 3 for _ in completion_ids),
                    advantage=rng.uniform(-1, 1),
                )
            )
    return sequences


def tiny_policy(attention: str, dtype: torch.dtype = torch.float32) -> Policy:
    model = tiny_qwen2(vocab_size=VOCABULARY).to(dtype)
    model.set_attn_implementation(attention)
    return Policy(model, temperature=0.9, chunk=7)


def logprobs(policy: Policy, batches: list[PackedBatch]) -> dict[int, list[float]]:
    found: dict[int, list[float]] = {}
    with torch.no_grad():
        for batch in batches:
            for member, values in zip(batch.members, policy(batch)[0].split(batch.lengths), strict=True):
                found[member] = values.tolist()
    return found


def test_division_keeps_groups_whole_and_loses_nothing():
    sequences = make_sequences(7, 4)
    places = divide(sequences, updates=2, ranks=3)
    assert sorted(i for rank in places for update in rank for i in update) == list(range(28))
    owners = {}
    for rank, updates in enumerate(places):
        for update, members in enumerate(updates):
            for i in members:
                assert owners.setdefault(sequences[i].group_index, (rank, update)) == (rank, update)
    assert [owners[g][1] for g in range(7)] == [0, 0, 0, 1, 1, 1, 1]


@pytest.mark.parametrize("pack", [pack_padded, pack_shared_prefix])
@pytest.mark.parametrize("budget", [40, 100, 10_000])
def test_every_sequence_is_packed_once_within_the_budget(pack, budget):
    sequences = make_sequences(5, 6)
    batches = pack(sequences, budget=budget)
    assert sorted(m for b in batches for m in b.members) == list(range(30))
    for batch in batches:
        assert batch.forwarded <= budget
        targets = batch.targets if batch.source is None else batch.targets[batch.source]
        assert targets.tolist() == [t for m in batch.members for t in sequences[m].completion_ids]
        place = batch.predict[0]
        assert batch.input_ids.flatten()[place] == sequences[batch.members[0]].prompt_ids[-1]


def beginnings(sequences: list[TrainingSequence]) -> set[tuple[int, ...]]:
    texts = [(*s.prompt_ids, *s.completion_ids) for s in sequences]
    return {text[:end] for text in texts for end in range(1, len(text))}


def branching(groups: int, size: int, seed: int = 0) -> list[TrainingSequence]:
    """Groups about two schemas, with completions of few different tokens and advantages that add up to 0."""
    rng = random.Random(seed)
    sequences = []
    for group in range(groups):
        prompt = (*(group % 2 + n for n in range(14)), *(rng.randrange(VOCABULARY) for _ in range(4)))
        advantages = [rng.uniform(-1, 1) for _ in range(size)]
        for advantage in advantages:
            completion = (7, 8, *(rng.randrange(2) for _ in range(rng.randrange(6))))
            sequences.append(
                TrainingSequence(
                    group_index=group,
                    prompt_ids=prompt,
                    completion_ids=completion,
                    logprobs=(-3.9,) * len(completion),
                    advantage=advantage - sum(advantages) / size,
                )
            )
    return sequences


@pytest.mark.parametrize("sequences", [make_sequences(3, 8), branching(6, 8)], ids=["different", "alike"])
def test_each_beginning_is_forwarded_once(sequences):
    (batch,) = pack_shared_prefix(sequences, budget=10_000)
    assert batch.forwarded == len(beginnings(sequences))
    predicted = {(s.prompt_ids, s.completion_ids[: end + 1]) for s in sequences for end in range(len(s.completion_ids))}
    assert len(batch.targets) == len(predicted)
    assert len(batch.engine_logp) == sum(len(s.completion_ids) for s in sequences)


def test_a_tree_that_is_too_large_is_cut_between_its_schemas():
    sequences = branching(6, 8)
    halves = [[s for s in sequences if s.group_index % 2 == schema] for schema in range(2)]
    sizes = sorted((len(beginnings(half)) for half in halves), reverse=True)
    assert [batch.forwarded for batch in pack_shared_prefix(sequences, budget=sizes[0] + 30)] == sizes


def test_the_groups_of_a_schema_stay_on_one_rank():
    sequences = branching(8, 4)
    places = divide(sequences, updates=1, ranks=2)
    assert [{sequences[i].group_index % 2 for i in updates[0]} for updates in places] == [{0}, {1}]


def test_ranks_get_the_same_share_of_what_is_forwarded():
    def group(index: int, completions: list[tuple[int, ...]]) -> list[TrainingSequence]:
        return [
            TrainingSequence(
                group_index=index, prompt_ids=(index,), completion_ids=c, logprobs=(0.0,) * 9, advantage=0.0
            )
            for c in completions
        ]

    sequences = [s for g in range(3) for s in group(g, [(7,) * 9] * 4)] + group(3, [(c,) * 9 for c in range(3)])
    places = divide(sequences, updates=1, ranks=2)
    owners = [{sequences[i].group_index for i in updates[0]} for updates in places]
    assert owners == [{3}, {0, 1, 2}]


def test_large_groups_are_packed_first():
    sequences = [
        TrainingSequence(group_index=g, prompt_ids=(g,) * 10, completion_ids=(c,) * n, logprobs=(0.0,) * n, advantage=0)
        for g, n in enumerate((20, 2, 20, 2))
        for c in range(2)
    ]
    batches = pack_shared_prefix(sequences, budget=100)
    assert [{sequences[i].group_index for i in batch.members} for batch in batches] == [{0, 2}, {1, 3}]


def test_a_long_prompt_is_forwarded_once_for_its_thirty_two_completions():
    prompt, rest = tuple(range(1500)), tuple(range(299))
    sequences = [
        TrainingSequence(
            group_index=0, prompt_ids=prompt, completion_ids=(c, *rest), logprobs=(-1.0,) * 300, advantage=0.0
        )
        for c in range(32)
    ]
    assert [batch.forwarded for batch in pack_shared_prefix(sequences, budget=16384)] == [11_068]
    assert sum(batch.forwarded for batch in pack_padded(sequences, budget=16384)) == 57_600


def test_a_sequence_over_the_budget_is_refused_with_the_setting_to_change():
    for pack in (pack_padded, pack_shared_prefix):
        with pytest.raises(SequenceTooLong, match="learner.micro_batch_tokens=10"):
            pack(make_sequences(1, 2), budget=10)


@pytest.mark.parametrize("run", [1, 10_000], ids=["short_runs", "one_run"])
@pytest.mark.parametrize("budget", [60, 400])
def test_shared_prefix_logprobs_equal_padded(monkeypatch, run, budget):
    monkeypatch.setattr(prefix, "RUN", run)
    sequences = make_sequences(4, 5)
    expected = logprobs(tiny_policy("sdpa"), pack_padded(sequences, budget=100))
    found = logprobs(tiny_policy(prefix.NAME), pack_shared_prefix(sequences, budget=budget))
    for index in range(len(sequences)):
        assert found[index] == pytest.approx(expected[index], rel=1e-5)


LOSSES = [GrpoLoss(), DrGrpoLoss(), DapoLoss(), BnpoLoss(), GspoLoss(), CispoLoss(), SapoLoss()]


def loss_and_gradients(policy: Policy, batches: list[PackedBatch], algo: AlgoConfig) -> tuple[float, dict]:
    totals = LossTotals(sequences=20.0, tokens=90.0, step_tokens=90.0, completion_budget=8)
    objective = Objective(algo)
    value = 0.0
    for batch in batches:
        logp, entropy = policy(batch)
        tokens = LossTokens(
            logp=logp,
            old_logp=batch.engine_logp,
            engine_logp=batch.engine_logp,
            advantage=batch.advantage,
            sequence=batch.sequence,
            sequences=len(batch.members),
            entropy=entropy.detach(),
        )
        part = objective(tokens, torch.ones_like(batch.sequence, dtype=torch.bool), totals)
        part.loss.backward()
        value += part.loss.item()
    gradients = {name: p.grad.clone() for name, p in policy.named_parameters()}
    return value, gradients


@pytest.mark.parametrize("loss", LOSSES, ids=lambda v: v.type)
@pytest.mark.parametrize("run", [1, 10_000], ids=["short_runs", "one_run"])
@pytest.mark.parametrize("make", [make_sequences, branching])
def test_shared_prefix_loss_and_gradients_equal_padded(monkeypatch, loss, run, make):
    monkeypatch.setattr(prefix, "RUN", run)
    algo = AlgoConfig(loss=loss)
    sequences = make(4, 5, seed=1)
    expected, expected_gradients = loss_and_gradients(tiny_policy("sdpa"), pack_padded(sequences, budget=80), algo)
    shared = pack_shared_prefix(sequences, budget=70)
    assert len(shared) > 1
    found, gradients = loss_and_gradients(tiny_policy(prefix.NAME), shared, algo)
    assert found == pytest.approx(expected, rel=1e-5, abs=1e-7)
    for name, gradient in expected_gradients.items():
        error = (gradients[name] - gradient).norm() / gradient.norm().clamp(min=1e-8)
        assert error < 1e-5, name


@pytest.mark.parametrize("pack", [pack_padded, pack_shared_prefix])
def test_every_token_carries_its_own_age(pack):
    sequences = [replace(s, completion_ids=(1, 2, 3, 4), logprobs=(-1.0,) * 4) for s in make_sequences(1, 2)]
    sequences[0] = replace(sequences[0], lags=((0, 3), (1, 2), (3, 0)))
    (batch,) = pack(sequences, budget=1000)
    ages = dict(zip(batch.members, batch.staleness.split(batch.lengths), strict=True))
    assert ages[0].tolist() == [3.0, 2.0, 2.0, 0.0]
    assert ages[1].tolist() == [0.0] * 4


def test_the_quantile_is_that_of_torch():
    values = torch.rand(101, generator=torch.Generator().manual_seed(0))
    for q in (0.0, 0.2, 0.333, 0.8, 1.0):
        assert quantile(values, q) == pytest.approx(torch.quantile(values.double(), q).item(), rel=1e-12)
    assert quantile(values[:1], 0.8) == pytest.approx(values[0].item())


@pytest.mark.parametrize("frozen", ["hidden", "weight"])
def test_chunked_logprobs_spare_what_is_frozen(frozen):
    generator = torch.Generator().manual_seed(0)
    tensors = {name: torch.randn(size, 6, generator=generator) for name, size in (("hidden", 11), ("weight", 9))}
    targets = torch.randint(0, 9, (11,), generator=generator)

    def gradient(*names: str) -> list[torch.Tensor]:
        leaves = {name: value.clone().requires_grad_(name in names) for name, value in tensors.items()}
        logp, _ = token_logprobs(leaves["hidden"], leaves["weight"], targets, temperature=1.0, chunk=4)
        return list(torch.autograd.grad(logp.sum(), [leaves[name] for name in names]))

    trained = "weight" if frozen == "hidden" else "hidden"
    both = dict(zip(("hidden", "weight"), gradient("hidden", "weight"), strict=True))
    torch.testing.assert_close(gradient(trained), [both[trained]])


def test_tokens_whose_weights_cancel_cost_no_products_and_a_broken_weight_is_kept():
    generator = torch.Generator().manual_seed(0)
    hidden = torch.randn(4, 6, generator=generator, requires_grad=True)
    weight, targets = torch.randn(9, 6, generator=generator), torch.tensor([0, 1, 2, 3])

    def backward(upstream: list[float]) -> tuple[torch.Tensor, int]:
        logp, _ = token_logprobs(hidden, weight, targets, temperature=1.0, chunk=4)
        with FlopCounterMode(display=False) as counter:
            (gradient,) = torch.autograd.grad(logp, hidden, torch.tensor(upstream))
        return gradient, counter.get_total_flops()

    whole, all_products = backward([1.0, 1.0, 1.0, 1.0])
    some, products = backward([1.0, 1e-9, 0.0, 1e-5])
    assert products == all_products // 2
    torch.testing.assert_close(some, whole * torch.tensor([[1.0], [0.0], [0.0], [1e-5]]), atol=0, rtol=1e-5)
    for broken in (torch.nan, torch.inf):
        assert not backward([1.0, broken, 0.0, 1.0])[0].isfinite().all()


def test_chunked_logprobs_and_entropy_have_exact_gradients():
    generator = torch.Generator().manual_seed(0)
    hidden = torch.randn(11, 6, generator=generator, dtype=torch.float64, requires_grad=True)
    weight = torch.randn(9, 6, generator=generator, dtype=torch.float64, requires_grad=True)
    targets = torch.randint(0, 9, (11,), generator=generator)
    upstream = torch.randn(2, 11, generator=generator, dtype=torch.float64)

    log_p = torch.log_softmax(hidden @ weight.T / 0.7, dim=-1)
    plain = log_p.gather(1, targets[:, None]).squeeze(1), -(log_p.exp() * log_p).sum(-1)
    expected = torch.autograd.grad((upstream[0] * plain[0] + upstream[1] * plain[1]).sum(), (hidden, weight))
    for chunk in (1, 4, 100):
        logp, entropy = token_logprobs(hidden, weight, targets, temperature=0.7, chunk=chunk)
        torch.testing.assert_close(logp, plain[0])
        torch.testing.assert_close(entropy, plain[1])
        found = torch.autograd.grad((upstream[0] * logp + upstream[1] * entropy).sum(), (hidden, weight))
        torch.testing.assert_close(found, expected)


@pytest.mark.parametrize(("run", "queries"), [(4, 3), (4, 192), (96, 5)])
def test_attention_in_bfloat16_has_the_gradients_of_float64(monkeypatch, run, queries):
    monkeypatch.setattr(prefix, "RUN", run)
    monkeypatch.setattr(prefix, "QUERIES", queries)
    (batch,) = pack_shared_prefix(branching(3, 4), budget=4096)
    random = torch.Generator().manual_seed(0)
    query, key, value = (torch.randn(1, heads, batch.forwarded, 16, generator=random) for heads in (6, 2, 2))
    upstream = torch.randn(1, batch.forwarded, 6, 16, generator=random)

    def gradients(dtype):
        # Real keys have large parts in common.
        inputs = [part.bfloat16().to(dtype).requires_grad_() for part in (query, key + 30, value)]
        out, _ = prefix.prefix_attention(None, *inputs, None, 0.25, prefix_layout=batch.layout)
        return torch.autograd.grad(out, inputs, upstream.bfloat16().to(dtype))

    for found, right in zip(gradients(torch.bfloat16), gradients(torch.float64), strict=True):
        assert (found - right).norm() < 0.02 * right.norm()
