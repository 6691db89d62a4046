"""Attention over a prefix tree on the CPU, without padding: a token sees itself and the tokens above it.

The tree's row is cut into runs. In depth-first order, whatever a run's tokens see outside of the run lies above its
first token. So a run attends to that path and to itself in one call of torch's flash attention, and a mask hides the
rest. The backward pass gathers the path's keys and values again, so that no copy of them is kept. In bfloat16 it
uses plain matrix products, because torch's flash backward pass is slower in that format than in float32.

The function is registered with transformers under `NAME`. The row's `PrefixLayout` is passed as the keyword argument
`prefix_layout` of the model's forward.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import torch
from transformers import AttentionInterface

from trainer.learner.packing import PrefixLayout
from trainer.learner.spec import LearnerError

NAME = "quorum_shared_prefix"

RUN = 96
"""A run has this many tokens, or a third of those above it if that is more. Longer runs compute more scores that are
masked. Shorter ones need more calls, and more copies of keys and values."""

QUERIES = 192
"""Most tokens whose scores exist at once in a backward pass by products."""

_FORWARD = torch.ops.aten._scaled_dot_product_flash_attention_for_cpu
_BACKWARD = torch.ops.aten._scaled_dot_product_flash_attention_for_cpu_backward

_UNSERVED = {
    "softcap": "a cap on its scores",
    "s_aux": "sinks",
    "position_bias": "biases by position (ALiBi)",
    "attention_bias": "biases of its scores",
    "cache": "a cache",
}
"""Keyword arguments that some architectures pass to their attention, and that are not supported here. Ignoring one
would give wrong results."""


def prefix_attention(
    module: torch.nn.Module,
    query: torch.Tensor,
    key: torch.Tensor,
    value: torch.Tensor,
    attention_mask: torch.Tensor | None,
    scaling: float,
    *,
    prefix_layout: PrefixLayout | None = None,
    **keywords: Any,
) -> tuple[torch.Tensor, None]:
    """Attention with transformers' signature: `query` [1, Hq, N, D], `key` and `value` [1, Hkv, N, D] -> ([1, N, Hq,
    D], None). Raises LearnerError for other kinds of attention.
    """
    refuse_unserved(key, value, attention_mask, prefix_layout, keywords)
    assert prefix_layout is not None
    inputs = (tensor.to(value.dtype) for tensor in (query, key, value))
    out: torch.Tensor = _TreeAttention.apply(*inputs, _runs(prefix_layout, RUN, value.dtype), scaling)
    return out, None


@dataclass(frozen=True, kw_only=True, slots=True)
class _Run:
    """T neighbouring tokens, with the A tokens above the first one."""

    own: slice
    seen: torch.Tensor | slice
    """[A + T] int64: the places of their keys. A slice, which needs no copy, if these follow each other."""
    mask: torch.Tensor | None
    """[T, A + T]: 0 where a token may look, and -inf elsewhere. None: a root without branches, which is causal."""

    def inputs(self, query: torch.Tensor, key: torch.Tensor, value: torch.Tensor) -> tuple[torch.Tensor, ...]:
        """From [1, N, heads, D] each to [1, heads, T or A + T, D]."""
        seen = self.seen
        both = (part[:, seen] if isinstance(seen, slice) else part.index_select(1, seen) for part in (key, value))
        return tuple(part.transpose(1, 2) for part in (query[:, self.own], *both))


@lru_cache(maxsize=2)  # every layer of a forward pass needs the same ones
def _runs(layout: PrefixLayout, least: int, dtype: torch.dtype) -> tuple[_Run, ...]:
    branches = layout.branches
    ends = torch.tensor([one.subtree_end for one in branches]).repeat_interleave(
        torch.tensor([one.end - one.start for one in branches])
    )
    roots = {one.start: one.end for one in branches if one.parent is None and one.end - one.start >= least}
    runs, start, places = [], 0, torch.arange(len(ends))
    while start < len(ends):
        if start in roots:
            runs.append(_Run(own=slice(start, roots[start]), seen=slice(start, roots[start]), mask=None))
            start = roots[start]
            continue
        above = places[:start][ends[:start] > start]
        end = min(start + max(least, len(above) // 3), len(ends), *(root for root in roots if root > start))
        own, keys = places[start:end, None], torch.cat([above, places[start:end]])
        mask = torch.zeros(len(own), len(keys), dtype=dtype).masked_fill_(
            (keys > own) | (ends[keys] <= own), -torch.inf
        )
        whole = int(keys[0]) + len(keys) == end
        runs.append(_Run(own=slice(start, end), seen=slice(int(keys[0]), end) if whole else keys, mask=mask))
        start = end
    return tuple(runs)


class _TreeAttention(torch.autograd.Function):
    """`query` [1, Hq, N, D], `key` and `value` [1, Hkv, N, D] -> [1, N, Hq, D]."""

    @staticmethod
    def forward(
        ctx: Any, query: torch.Tensor, key: torch.Tensor, value: torch.Tensor, runs: tuple[_Run, ...], scaling: float
    ) -> torch.Tensor:
        rows = [part.transpose(1, 2).contiguous() for part in (query, key, value)]
        out, sums = torch.empty_like(rows[0]), []
        for run in runs:
            part, log_sum = _FORWARD(*run.inputs(*rows), 0.0, run.mask is None, attn_mask=run.mask, scale=scaling)
            out[:, run.own] = part.transpose(1, 2)
            sums.append(log_sum)
        ctx.save_for_backward(*rows, out, *sums)
        ctx.runs, ctx.scaling = runs, scaling
        return out

    @staticmethod
    def backward(ctx: Any, upstream: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        query, key, value, out, *sums = ctx.saved_tensors
        of_query = torch.empty_like(query)
        # A key has gradients from several runs: their sum is rounded once.
        exact = torch.promote_types(key.dtype, torch.float32)
        totals = torch.zeros_like(key, dtype=exact), torch.zeros_like(value, dtype=exact)
        for run, log_sum in zip(ctx.runs, sums, strict=True):
            given = (upstream[:, run.own].transpose(1, 2), *run.inputs(query, key, value))
            if key.dtype == torch.bfloat16:
                own, *seen = _by_products(given, run.mask, ctx.scaling)
            else:
                result = (out[:, run.own].transpose(1, 2), log_sum)
                own, *seen = _BACKWARD(*given, *result, 0.0, run.mask is None, attn_mask=run.mask, scale=ctx.scaling)
            of_query[:, run.own] = own.transpose(1, 2)
            for total, part in zip(totals, seen, strict=True):
                if isinstance(run.seen, slice):
                    total[:, run.seen] += part.transpose(1, 2)
                else:
                    total[0].index_add_(0, run.seen, part[0].transpose(0, 1).to(exact))
        return *(part.to(key.dtype).transpose(1, 2) for part in (of_query, *totals)), None, None


def _by_products(given: tuple[torch.Tensor, ...], mask: torch.Tensor | None, scaling: float) -> list[torch.Tensor]:
    """The gradients of a run's query, key and value. `given`: the output's gradient and these three, [1, heads, T or
    A + T, D] each. The heads that share a key are rows of one product.
    """
    upstream, query, key, value = (part[0] for part in given)
    (heads, tokens, width), (shared, keys, _) = query.shape, key.shape
    # A softmax ignores what all keys have in common, and without it the scores lose less by rounding.
    key, value = key - key.mean(dim=1, keepdim=True), value.contiguous()
    of_query, (of_key, of_value) = torch.empty_like(query), torch.zeros(2, *key.shape)
    for start in range(0, tokens, QUERIES):
        end = min(start + QUERIES, tokens)
        seen = keys - tokens + end
        hidden = (
            key.new_full((end - start, seen), -torch.inf).triu_(start + 1) if mask is None else mask[start:end, :seen]
        )
        rows = (query[:, start:end] * scaling).reshape(shared, -1, width)
        above = upstream[:, start:end].reshape(shared, -1, width)
        scores = rows @ key[:, :seen].mT
        weights = scores.view(heads, -1, seen).add_(hidden).softmax(dim=-1).view_as(scores)
        of_scores = torch._softmax_backward_data(above @ value[:, :seen].mT, weights, -1, weights.dtype)
        of_query[:, start:end] = (of_scores @ key[:, :seen]).view(heads, -1, width) * scaling
        of_key[:, :seen] += of_scores.mT @ rows
        of_value[:, :seen] += weights.mT @ above
    return [part[None] for part in (of_query, of_key, of_value)]


def refuse_unserved(
    key: torch.Tensor,
    value: torch.Tensor,
    attention_mask: torch.Tensor | None,
    layout: PrefixLayout | None,
    keywords: Mapping[str, Any],
) -> None:
    """Raises LearnerError for unsupported arguments. `keywords` is everything that the model passes to its attention
    except queries, keys, values and scaling.
    """
    if layout is None:
        raise LearnerError("its layers hand their attention no keywords, by which it would know the row's prompts")
    unserved = [name for keyword, name in _UNSERVED.items() if keywords.get(keyword) is not None]
    window = keywords.get("sliding_window")
    if window is not None and window < layout.longest:
        unserved.append("a sliding window that sequences go beyond")
    if key.shape[-1] != value.shape[-1]:
        unserved.append("keys and values of different widths")
    if attention_mask is not None:
        unserved.append("a mask of its own")
    if keywords.get("dropout"):
        unserved.append("dropout")
    if keywords.get("is_causal") is False:
        unserved.append("sight of later tokens")
    if unserved:
        raise LearnerError(
            f"its attention has {' and '.join(unserved)}, which rows of learner.packing=shared_prefix do not serve"
        )


AttentionInterface.register(NAME, prefix_attention)
