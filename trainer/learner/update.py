"""One optimizer update on a rank: its forward passes, the old log-probabilities, the tokens of highest entropy, token
counts over all ranks, and the optimizer.

The tokens of highest entropy are chosen over the whole update, however it is divided among ranks and forward passes:
"High-entropy minority tokens drive effective reinforcement learning" (arXiv 2506.01939). The threshold is that of TRL's
top_entropy_quantile, but TRL computes it for each micro-batch.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

import torch
import torch.distributed as dist
from torch import nn

from conf.schema.learner import LearnerConfig
from trainer.batch.pass_limit import choose_budget
from trainer.batch.sequences import TrainingSequence
from trainer.learner.packing import PACKERS, PackedBatch
from trainer.loss.losses import LossTotals
from trainer.loss.objective import Statistics

IDLE = TrainingSequence(group_index=0, prompt_ids=(0,), completion_ids=(0,), logprobs=(0.0,), advantage=0.0)
"""A rank computes this, without loss, while another rank has more forward passes: parameters that are divided among
ranks need every rank."""


@dataclass(frozen=True, kw_only=True, slots=True)
class PackedUpdate:
    """The sequences of one update, as forward passes of this rank."""

    batches: list[PackedBatch]
    """Every rank has the same number. Those from `own` on are idle."""
    own: int
    sequences: float
    """Over all ranks, the number of sequences that a loss divides by."""
    tokens: float
    """Over all ranks, the number of sampled tokens that are not masked."""
    inputs: Sequence[TrainingSequence]
    """This rank's sequences, including the masked ones."""
    longest: int
    """Tokens of the longest sequence in `batches`."""
    limit: int | None
    """The limit of a pass with which they were packed."""


def pack_update(
    sequences: Sequence[TrainingSequence], config: LearnerConfig, device: str, *, limit: int | None = None
) -> PackedUpdate:
    """Packs the sequences that are not masked. `limit`: see trainer/batch/pass_limit.py. Collective. Raises
    SequenceTooLong.
    """
    packer = PACKERS[config.packing]
    trained = [s for s in sequences if not s.masked]
    longest = max(len(s.prompt_ids) + len(s.completion_ids) for s in trained or [IDLE])
    batches = packer(trained, budget=choose_budget(config.micro_batch_tokens, limit, longest=longest))
    own = len(batches)
    tokens = sum(s.sampled_tokens for s in trained)
    normaliser = sum(s.counted for s in sequences)
    sums = all_reduce(torch.tensor([normaliser, tokens], dtype=torch.float64), dist.ReduceOp.SUM, device)
    passes = int(all_reduce(torch.tensor([float(own)]), dist.ReduceOp.MAX, device)[0])
    batches += packer([IDLE], budget=config.micro_batch_tokens) * (passes - own)
    return PackedUpdate(
        batches=[batch.to(device) for batch in batches],
        own=own,
        sequences=float(sums[0]),
        tokens=float(sums[1]),
        inputs=sequences,
        longest=longest,
        limit=limit,
    )


def regroup_tokens(values: Sequence[torch.Tensor], before: PackedUpdate, after: PackedUpdate) -> list[torch.Tensor]:
    """Moves `values`, [T] for each pass of `before`, into the passes of another packing of the same sequences."""
    by_member: dict[int, torch.Tensor] = {}
    for batch, of_pass in zip(before.batches[: before.own], values, strict=False):
        by_member.update(zip(batch.members, of_pass.split(batch.lengths), strict=True))
    own = [torch.cat([by_member[member] for member in batch.members]) for batch in after.batches[: after.own]]
    idle = [values[0].new_zeros(len(batch.sequence)) for batch in after.batches[after.own :]]
    return own + idle


def tokens_per_update(updates: Sequence[PackedUpdate]) -> float:
    """Trained tokens of a step divided by its updates. Updates without tokens are not made and do not count."""
    return sum(one.tokens for one in updates) / max(1, sum(one.tokens > 0 for one in updates))


def reduce_statistics(statistics: Statistics, device: str) -> Statistics:
    """`statistics` summed over all ranks. Collective."""
    maxima = all_reduce(statistics.maxima, dist.ReduceOp.MAX, device)
    return Statistics(sums=all_reduce(statistics.sums_beside(maxima), dist.ReduceOp.SUM, device), maxima=maxima)


def all_reduce(values: torch.Tensor, operation: dist.ReduceOp, device: str) -> torch.Tensor:
    """`values` combined over all ranks, on the CPU."""
    values = values.to(device, copy=True)
    dist.all_reduce(values, op=operation)
    return values.cpu()


@dataclass(frozen=True, kw_only=True, slots=True)
class Update:
    """Everything that this rank needs for one update."""

    packed: PackedUpdate
    totals: LossTotals
    old_logp: list[torch.Tensor] | None = None
    """[T] for each forward pass. None: the policy is compared with itself, and no second forward pass is needed."""
    high_entropy: list[torch.Tensor] | None = None
    """[T] bool for each forward pass; None: all tokens."""

    def old_logprobs(self) -> list[list[float]]:
        """The old log-probabilities of each sequence that is not masked, in order; empty when the policy is compared
        with itself.
        """
        if self.old_logp is None:
            return []
        found: dict[int, list[float]] = {}
        for batch, values in zip(self.packed.batches[: self.packed.own], self.old_logp, strict=False):
            parts = values.detach().cpu().split(batch.lengths)
            found |= {member: part.tolist() for member, part in zip(batch.members, parts, strict=True)}
        return [found[member] for member in sorted(found)]


def by_pass(packed: PackedUpdate, values: Sequence[Sequence[float]], device: str) -> list[torch.Tensor]:
    """The result of `Update.old_logprobs` as [T] for each forward pass."""

    def one(batch: PackedBatch) -> torch.Tensor:
        return torch.tensor([v for m in batch.members for v in values[m]], dtype=torch.float32, device=device)

    idle = [torch.zeros_like(batch.engine_logp) for batch in packed.batches[packed.own :]]
    return [one(batch) for batch in packed.batches[: packed.own]] + idle


def highest_entropy(entropies: Sequence[torch.Tensor], share: float, device: str) -> tuple[list[torch.Tensor], float]:
    """For each of `entropies` ([T] each) a [T] bool, and the number of chosen tokens on all ranks. Collective.

    `share` is the share of all tokens, in (0, 1). A token with exactly the threshold's entropy is chosen too. Ranks
    exchange tensors on `device`.
    """
    own = torch.cat([torch.empty(0), *(values.cpu() for values in entropies)])
    longest = int(all_reduce(torch.tensor([float(len(own))]), dist.ReduceOp.MAX, device)[0])
    padded = torch.full((longest,), -torch.inf)
    padded[: len(own)] = own
    parts = [torch.empty(longest, device=device) for _ in range(dist.get_world_size())]
    dist.all_gather(parts, padded.to(device))
    everywhere = torch.cat(parts).cpu()
    everywhere = everywhere[everywhere.isfinite()]
    threshold = quantile(everywhere, 1.0 - share) if len(everywhere) else torch.inf
    return [values >= threshold for values in entropies], float((everywhere >= threshold).sum())


def quantile(values: torch.Tensor, q: float) -> float:
    """A quantile of `values` [N], linear between the two nearest values, like torch.quantile. That accepts at most 16
    million values.
    """
    ordered = values.double().sort().values
    place = q * (len(ordered) - 1)
    low = int(place)
    high = min(low + 1, len(ordered) - 1)
    return float(torch.lerp(ordered[low], ordered[high], place - low))


class GuardedAdamW(torch.optim.AdamW):
    """AdamW that skips gradients that are not finite. Gradients are averaged over ranks before `step`, so every rank
    decides the same.
    """

    def __init__(self, groups: Iterable[dict[str, Any]], *, max_grad_norm: float, **keywords: Any) -> None:
        super().__init__(groups, **keywords)
        self._max_grad_norm = max_grad_norm
        self.grad_norm = 0.0
        """Global L2 norm of the last gradients, before clipping."""
        self.applied = True
        """False: the last gradients were not finite, and the weights were not changed."""

    @torch.no_grad()
    def step(self, closure: Callable[[], float] | None = None) -> None:
        parameters = [p for group in self.param_groups for p in group["params"] if p.grad is not None]
        norm = torch.nn.utils.get_total_norm([p.grad for p in parameters])
        self.grad_norm = norm.item()
        self.applied = bool(torch.isfinite(norm))
        if self.applied:
            torch.nn.utils.clip_grads_with_norm_(parameters, self._max_grad_norm, norm)
            super().step(closure)


def build_optimizer(
    module: nn.Module, config: LearnerConfig, groups: list[dict[str, Any]] | None = None
) -> torch.optim.AdamW:
    """torch's fused AdamW. Without own `groups` of parameters, `weight_decay` applies to matrices, not to vectors
    (norms, biases).
    """
    parameters = [p for p in module.parameters() if p.requires_grad]
    groups = groups or [
        {"params": [p for p in parameters if p.dim() >= 2], "weight_decay": config.weight_decay},
        {"params": [p for p in parameters if p.dim() < 2], "weight_decay": 0.0},
    ]
    keywords: dict[str, Any] = {
        "lr": config.learning_rate,
        "betas": (config.beta1, config.beta2),
        "fused": True,
    }
    if config.zero_stage == 0:
        return GuardedAdamW(groups, max_grad_norm=config.max_grad_norm, **keywords)
    return torch.optim.AdamW(groups, **keywords)
