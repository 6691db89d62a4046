"""The tokens that top-k and top-p sampling keep, found again in the learner's logits.

An engine reports probabilities that are normalised over the kept tokens. The learner normalises over the same tokens,
or every importance weight would be too small by their share of the probability. docs/learning.md states the estimator.
"""

from dataclasses import dataclass

import torch

EXCLUDED = -1e30
"""The logit of a token that is cut off. It is finite, because the entropy multiplies it by a probability of 0."""
FIRST_CANDIDATES = 256
"""Without top-k, so many of the likeliest tokens are sorted first. They nearly always reach top_p."""
SORTED_ROWS = 32
"""Most rows of a whole vocabulary that are sorted at once."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Truncation:
    """rollout.sampling.top_k and top_p. As in vLLM, top-p applies to what top-k leaves."""

    top_k: int = 0
    top_p: float = 1.0


WHOLE = Truncation()
"""No token is cut off."""


def find_thresholds(logits: torch.Tensor, truncation: Truncation) -> torch.Tensor:
    """For each row of `logits` [T, V], a value that exactly the kept tokens reach: [T].

    It lies midway between two logits, so the same tokens reach it when the backward pass rounds differently.
    """
    vocabulary, top_p = logits.shape[1], truncation.top_p
    if 0 < truncation.top_k < vocabulary:
        ordered = logits.topk(truncation.top_k + 1).values
        return _cut_nucleus(ordered, ordered[:, :-1].logsumexp(dim=-1), top_p)[0]
    log_totals = logits.logsumexp(dim=-1)
    thresholds, reached = _cut_nucleus(logits.topk(min(FIRST_CANDIDATES, vocabulary)).values, log_totals, top_p)
    for rows in (~reached).nonzero()[:, 0].split(SORTED_ROWS):
        ordered = torch.nn.functional.pad(logits[rows].sort(descending=True).values, (0, 1), value=EXCLUDED)
        thresholds[rows] = _cut_nucleus(ordered, log_totals[rows], top_p)[0]
    return thresholds


def _cut_nucleus(ordered: torch.Tensor, log_totals: torch.Tensor, top_p: float) -> tuple[torch.Tensor, torch.Tensor]:
    """The thresholds [T] for falling logits [T, K + 1], of which at most K are kept; and whether these reach top_p."""
    cumulative = (ordered[:, :-1] - log_totals[:, None]).exp().cumsum(dim=-1, dtype=torch.float64)
    falls_short = cumulative < (top_p if top_p < 1.0 else torch.inf)
    last_kept = falls_short[:, :-1].sum(dim=-1, keepdim=True)
    thresholds = (ordered.gather(1, last_kept) + ordered.gather(1, last_kept + 1)) / 2
    return thresholds[:, 0], ~falls_short[:, -1]


def exclude_tokens(logits: torch.Tensor, thresholds: torch.Tensor, targets: torch.Tensor) -> None:
    """Cuts off the logits [T, V] below their row's threshold, in place. A row's target always stays: older weights or
    rounding may have let it in, and a gold query was not sampled at all.
    """
    is_other = torch.arange(logits.shape[1], device=logits.device) != targets[:, None]
    logits.masked_fill_((logits < thresholds[:, None]) & is_other, EXCLUDED)
