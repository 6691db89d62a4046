"""The flash kernels of a GPU as dense products, so that a CPU can run what is around them."""

from itertools import pairwise
from typing import Any

import torch


def pieces(queries: torch.Tensor, keys: torch.Tensor) -> list[tuple[slice, slice]]:
    starts = (pairwise(part.tolist()) for part in (queries, keys))
    return [(slice(*q), slice(*k)) for q, k in zip(*starts, strict=True)]


def scores(query: torch.Tensor, key: torch.Tensor, scale: float, causal: bool) -> torch.Tensor:
    """[heads, queries, keys] of one sequence."""
    repeated = key.repeat_interleave(query.shape[1] // key.shape[1], dim=1)
    found = torch.einsum("qhd,khd->hqk", query, repeated) * scale
    hidden = torch.ones(found.shape[1:], dtype=torch.bool).triu(1) if causal else torch.zeros(1, 1, dtype=torch.bool)
    return found.masked_fill(hidden, -torch.inf)


def dense_forward(query, key, value, queries, keys, most_q, most_k, dropout, causal, debug, *, scale) -> Any:
    out, lse = torch.empty_like(query), torch.empty(query.shape[1], len(query), dtype=query.dtype)
    for q, k in pieces(queries, keys):
        assert q.stop - q.start <= most_q
        assert k.stop - k.start <= most_k
        found = scores(query[q], key[k], scale, causal)
        values = value[k].repeat_interleave(query.shape[1] // key.shape[1], dim=1)
        out[q] = torch.einsum("hqk,khd->qhd", found.softmax(-1), values)
        lse[:, q] = found.logsumexp(-1)
    return out, lse, None, None, None


def dense_backward(
    upstream, query, key, value, out, lse, queries, keys, most_q, most_k, dropout, causal, seed, unused, *, scale
) -> Any:
    repeats = query.shape[1] // key.shape[1]
    of_query, of_key, of_value = (torch.zeros_like(part) for part in (query, key, value))
    along = (upstream * out).sum(-1).T
    for q, k in pieces(queries, keys):
        weights = (scores(query[q], key[k], scale, causal) - lse[:, q, None]).exp()
        repeated_k, repeated_v = (part[k].repeat_interleave(repeats, dim=1) for part in (key, value))
        of_weights = torch.einsum("qhd,khd->hqk", upstream[q], repeated_v)
        of_scores = weights * (of_weights - along[:, q, None]) * scale
        of_query[q] = torch.einsum("hqk,khd->qhd", of_scores, repeated_k)
        for target, left, right in ((of_key, of_scores, query[q]), (of_value, weights, upstream[q])):
            gradient = torch.einsum("hqk,qhd->khd", left, right)
            target[k] = gradient.unflatten(1, (key.shape[1], repeats)).sum(2)
    return of_query, of_key, of_value
