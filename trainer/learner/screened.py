"""Computes log-probabilities below a large frozen output layer, in float32 on a CPU.

A language model gives nearly all probability to a few hundred tokens. Only these and the target get exact logits, and
the others keep the estimates of rollout/cpu/screen.h. The gradient leaves out tokens that are more than 20 nats below
the best. It is computed in the forward pass, so no logits are kept or computed again. Log-probabilities differ from
those of logprobs.py by about as much as float32 rounds them. That module takes the rows with many likely tokens. The
entropy has no gradient.
"""

import ctypes
from typing import Any

import torch

from rollout.cpu.screen import Screen, Screening, can_screen
from trainer.learner.kernels import call_kernel, load_kernels
from trainer.learner.logprobs import token_logprobs

REACH = 13.0
"""A token gets its exact logit if its log-probability may be within so many nats of the best."""
LEAST_TOKENS = 16_384
"""In a smaller vocabulary, too large a share of the tokens is likely."""
MOST_ROWS = 256
"""Of one call. The gradients of more do not stay in the processor's cache."""


def build_screen(weight: torch.Tensor) -> Screen | None:
    """Returns the screen of an output layer [V, H], or None if the layer is trained or gains nothing from one."""
    if weight.requires_grad or not can_screen(weight) or len(weight) < LEAST_TOKENS:
        return None
    library = load_kernels()
    return None if library is None else Screen(library, weight)


def screened_logprobs(
    hidden: torch.Tensor, screen: Screen, targets: torch.Tensor, *, temperature: float, chunk: int
) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns what `token_logprobs` does. Raises IndexError for a target outside of the vocabulary."""
    if ((targets < 0) | (targets >= len(screen.weight))).any():
        raise IndexError(f"a target is not among the {len(screen.weight)} tokens of the output layer")
    targets = targets.long().contiguous()
    rows, most_rows = hidden.float().contiguous(), min(chunk, MOST_ROWS)
    logp, entropy, is_flat = _ScreenedLogprobs.apply(rows, screen, targets, temperature, most_rows)
    if not is_flat.any():
        return logp, entropy
    flat_logp, flat_entropy = token_logprobs(
        hidden[is_flat], screen.weight, targets[is_flat], temperature=temperature, chunk=chunk
    )
    return logp.masked_scatter(is_flat, flat_logp), entropy.masked_scatter(is_flat, flat_entropy.detach())


class _ScreenedLogprobs(torch.autograd.Function):
    @staticmethod
    def forward(
        ctx: Any, hidden: torch.Tensor, screen: Screen, targets: torch.Tensor, temperature: float, chunk: int
    ) -> tuple[torch.Tensor, torch.Tensor, torch.Tensor]:
        count = len(targets)
        logp, entropy = hidden.new_empty(count), hidden.new_empty(count)
        gradients = torch.zeros_like(hidden) if ctx.needs_input_grad[0] else None
        is_flat = torch.empty(count, dtype=torch.bool)
        calls = -(-count // chunk)
        for call in range(calls):
            rows = slice(count * call // calls, count * (call + 1) // calls)
            screening = Screening(screen, hidden[rows], [REACH * temperature] * len(targets[rows]))
            results = (logp[rows], entropy[rows], None if gradients is None else gradients[rows])
            call_kernel("score_screened", ctypes.addressof(screening.place), targets[rows], 1 / temperature, *results)
            is_flat[rows] = screening.is_flat
            del screening  # the next chunk takes the memory of its logits
        ctx.save_for_backward(gradients)
        ctx.mark_non_differentiable(entropy, is_flat)
        return logp, entropy, is_flat

    @staticmethod
    def backward(ctx: Any, grad_logp: torch.Tensor, *_: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        (gradients,) = ctx.saved_tensors
        return gradients * grad_logp[:, None], None, None, None, None
