"""The metrics of a step that the learner's ranks know, combined over ranks and updates."""

from collections.abc import Sequence

import torch
import torch.distributed as dist

from trainer.learner.update import PackedUpdate, all_reduce, reduce_statistics
from trainer.loss.objective import Statistics, loss_metrics


def combine_metrics(
    statistics: Statistics,
    updates: Sequence[PackedUpdate],
    norms: Sequence[float],
    *,
    with_reference: bool,
    device: str,
) -> dict[str, float]:
    """Combines this rank's `statistics` with the others'. `norms`: of each update's gradient. Collective."""
    forwarded = sum(batch.forwarded for update in updates for batch in update.batches)
    masked = sum(sequence.sampled_tokens for update in updates for sequence in update.inputs if sequence.masked)
    counts = torch.tensor([float(forwarded), float(masked)], dtype=torch.float64)
    all_forwarded, all_masked = all_reduce(counts, dist.ReduceOp.SUM, device).tolist()
    trained = sum(update.tokens for update in updates)
    metrics = loss_metrics(reduce_statistics(statistics, device), with_reference=with_reference)
    if norms:
        metrics["policy/loss"] /= len(norms)
        metrics["policy/grad_norm"] = sum(norms) / len(norms)
        metrics["perf/packing_ratio"] = trained / all_forwarded
    if device == "cuda":
        metrics["perf/gpu_memory_gib"] = torch.cuda.max_memory_allocated() / 2**30
    return metrics | {
        "policy/masked_share": all_masked / (all_masked + trained) if all_masked + trained else 0.0,
        "perf/tokens_trained": trained,
        "perf/tokens_forwarded": all_forwarded,
    }
