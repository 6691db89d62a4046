"""Samples tokens from rows of logits with draw.h. Any number of completions may draw from one row.

A completion's random number depends only on its seed and on the place of the token. So it gets the same token from the
same logits, whatever else is in the batch, and a draw that is thrown away changes nothing.
"""

import ctypes
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import torch

from conf.schema.rollout import SamplingConfig
from rollout.cpu.rounded import ThreadPool

GREEDY = 1e-5
"""Below this temperature the likeliest token is taken, as in vLLM."""


class Draw(NamedTuple):
    """What is drawn from one row."""

    sampling: SamplingConfig
    place: int
    """Tokens of the completions before the drawn one."""
    seeds: Sequence[int]
    """64 random bits for each completion."""


class _Draws(ctypes.Structure):
    _fields_ = [
        *((name, ctypes.c_void_p) for name in ("logits", "temperatures", "places", "starts", "seeds")),
        *((name, ctypes.c_void_p) for name in ("tokens", "logprobs")),
        *((name, ctypes.c_long) for name in ("rows", "stride", "vocabulary")),
    ]


def draw_tokens(
    library: ctypes.CDLL, logits: torch.Tensor, draws: Sequence[Draw], pool: ThreadPool | None = None
) -> tuple[list[int], list[float]]:
    """A token for each seed, row by row, and its log-probability after temperature, top-k and top-p, nats. It may
    overwrite `logits`, [rows, V] float32.
    """
    assert (len(logits), logits.dtype, logits.stride(1)) == (len(draws), torch.float32, 1)
    temperatures = [one.sampling.temperature if one.sampling.temperature >= GREEDY else 0.0 for one in draws]
    for row, (sampling, _, _) in enumerate(draws):
        if temperatures[row] and (sampling.top_k or sampling.top_p < 1):
            _exclude_unlikely(logits[row], sampling)
    seeds = np.array([seed for one in draws for seed in one.seeds], np.uint64)
    tokens, logprobs = np.empty(len(seeds), np.int64), np.empty(len(seeds), np.float32)
    arrays: tuple[np.ndarray, ...] = (
        np.array(temperatures, np.float64),
        np.array([one.place for one in draws], np.int64),
        np.cumsum([0, *(len(draw.seeds) for draw in draws)], dtype=np.int64),
        seeds,
        tokens,
        logprobs,
    )
    addresses = (array.ctypes.data for array in arrays)
    arguments = ctypes.byref(_Draws(logits.data_ptr(), *addresses, len(logits), logits.stride(0), logits.shape[1]))
    if pool is None:
        library.draw(arguments)
    else:
        library.draw_in_threads(pool.address, arguments)
    return tokens.tolist(), logprobs.tolist()


def _exclude_unlikely(logits: torch.Tensor, sampling: SamplingConfig) -> None:
    """Applies top-k, and then top-p, to one row. Tokens as likely as the last one that is kept are kept too."""
    kept = logits.topk(min(sampling.top_k or len(logits), len(logits))).values
    if sampling.top_p < 1:
        cumulative = (kept.double() / sampling.temperature).softmax(0).cumsum(0)
        kept = kept[: int((cumulative < sampling.top_p).sum()) + 1]
    logits.masked_fill_(logits < kept[-1], -torch.inf)
