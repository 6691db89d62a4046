"""Attention over shared-prefix rows on the CPU, without padding.

A prompt token sees its prompt up to itself. A completion token sees its prompt, and its own completion up to itself.
Neighbouring completions form a run. A run attends to its prompt and to itself in one call of torch's flash attention,
and a mask hides its completions from each other.

The function is registered with transformers under `NAME`. The row's `PrefixLayout` is passed as the keyword argument
`prefix_layout` of the model's forward.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache, partial
from typing import Any

import torch
from torch.nn import functional
from transformers import AttentionInterface

from trainer.learner.packing import PrefixLayout
from trainer.learner.spec import LearnerError

NAME = "quorum_shared_prefix"

RUN = 96
"""A run ends when it has this many tokens, or a third of its prompt's if that is more. Longer runs compute more scores
that are masked. Shorter ones need more calls, and more copies of the prompt's keys and values."""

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
    pieces = [(prompt, run) for prompt, *rest in prefix_layout.lengths for run in ((), *_runs(rest, prompt))]
    sizes = [sum(run) if run else prompt for prompt, run in pieces]
    parts = (tensor.to(value.dtype).split(sizes, dim=2) for tensor in (query, key, value))
    attend = partial(functional.scaled_dot_product_attention, scale=scaling, enable_gqa=True)
    outputs = []
    for (prompt, run), q, k, v in zip(pieces, *parts, strict=True):
        if not run:  # a prompt, which comes before its runs
            prompt_keys, prompt_values = k, v
            outputs.append(attend(q, k, v, is_causal=True))
        else:
            keys, values = torch.cat([prompt_keys, k], dim=2), torch.cat([prompt_values, v], dim=2)
            outputs.append(attend(q, keys, values, _mask(prompt, run, value.dtype)))
    return torch.cat([out.transpose(1, 2) for out in outputs], dim=1), None


def _runs(completions: Sequence[int], prompt: int) -> Iterator[tuple[int, ...]]:
    """The lengths of a prompt's completions, divided into runs.

    >>> list(_runs([50, 50, 300, 5], prompt=100))
    [(50, 50), (300,), (5,)]
    """
    run: list[int] = []
    for length in completions:
        run.append(length)
        if sum(run) >= max(RUN, prompt // 3):
            yield tuple(run)
            run = []
    if run:
        yield tuple(run)


@lru_cache(maxsize=128)  # every layer of a forward pass needs the same masks
def _mask(prompt: int, run: tuple[int, ...], dtype: torch.dtype) -> torch.Tensor:
    """[T, prompt + T] for the T tokens of a run: 0 where a token may look, and -inf elsewhere."""
    owner = torch.arange(len(run)).repeat_interleave(torch.tensor(run))
    hidden = ~(owner[:, None] == owner).tril()
    return functional.pad(torch.zeros(hidden.shape, dtype=dtype).masked_fill_(hidden, -torch.inf), (prompt, 0))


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
