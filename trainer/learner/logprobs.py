"""Computes log-probabilities and entropies from hidden states, a chunk of tokens at a time, with exact gradients.

Logits over the vocabulary exist only for `chunk` tokens at a time. The backward pass computes them again, except on a
CPU those of the last chunk: it begins with them, so keeping them needs no more memory. The softmax is computed in
float32. The products have the dtype of autocast, or without it that of the hidden states. The largest logit of each row
is subtracted before anything is summed, so that a common offset costs no precision.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import torch
from transformers import PreTrainedConfig

from trainer.learner.fused import compiled
from trainer.learner.kernels import WIDTH
from trainer.learner.products import multiply_rows, widens
from trainer.learner.truncation import WHOLE, Truncation, exclude_tokens, find_thresholds


@dataclass(frozen=True, kw_only=True, slots=True)
class Logits:
    """How logits follow from the products: factor * products, or cap * tanh(factor * products / cap)."""

    factor: float = 1.0
    cap: float | None = None


PRODUCTS = Logits()
"""Logits that are the products themselves."""


def logits_of(config: PreTrainedConfig) -> Logits:
    """The rule for the language model that `config` describes."""
    build = _LOGITS.get(config.model_type)
    return PRODUCTS if build is None else build(config.to_dict())


def _capped(entry: str) -> Callable[[dict[str, Any]], Logits]:
    return lambda config: Logits(cap=config[entry])


def _divided(entry: str) -> Callable[[dict[str, Any]], Logits]:
    return lambda config: Logits(factor=1.0 / config[entry])


def _multiplied(entry: str) -> Callable[[dict[str, Any]], Logits]:
    return lambda config: Logits(factor=config[entry])


_LOGITS: dict[str, Callable[[dict[str, Any]], Logits]] = {
    "cohere": _multiplied("logit_scale"),
    "cohere2": _multiplied("logit_scale"),
    "cohere2_moe": _multiplied("logit_scale"),
    "falcon_h1": _multiplied("lm_head_multiplier"),
    "gemma2": _capped("final_logit_softcapping"),
    "gemma3_text": _capped("final_logit_softcapping"),
    "gemma3n_text": _capped("final_logit_softcapping"),
    "gemma4_text": _capped("final_logit_softcapping"),
    "granite": _divided("logits_scaling"),
    "granite_swa": _divided("logits_scaling"),
    "granitemoe": _divided("logits_scaling"),
    "granitemoe_swa": _divided("logits_scaling"),
    "granitemoehybrid": _divided("logits_scaling"),
    "granitemoeshared": _divided("logits_scaling"),
    "hyperclovax": _multiplied("logits_scaling"),
    "minicpm3": lambda config: Logits(factor=config["dim_model_base"] / config["hidden_size"]),
    "nanochat": _capped("final_logit_softcapping"),
    "recurrent_gemma": _capped("logits_soft_cap"),
    "vaultgemma": _capped("final_logit_softcapping"),
}
"""The rules by config.model_type, from the forward pass of each architecture in transformers."""


def token_logprobs(
    hidden: torch.Tensor,
    weight: torch.Tensor,
    targets: torch.Tensor,
    *,
    temperature: float,
    chunk: int,
    transform: Logits = PRODUCTS,
    truncation: Truncation = WHOLE,
) -> tuple[torch.Tensor, torch.Tensor]:
    """The log-probability of each target and the entropy of each distribution, nats: ([T], [T]) float32.

    `hidden` [T, H], `weight` [V, H] of an output layer without bias, `targets` [T] int64. `transform` turns the
    products into logits, which are divided by `temperature`. The distribution is over what `truncation` keeps.
    """
    bend: _Bend = temperature / transform.factor, None
    if transform.cap is not None:
        bend = transform.cap / transform.factor, transform.cap / temperature
    autocast = torch.is_autocast_enabled(hidden.device.type)
    dtype = torch.get_autocast_dtype(hidden.device.type) if autocast else hidden.dtype
    with torch.autocast(hidden.device.type, enabled=False):
        logp, entropy = _ChunkedLogprobs.apply(hidden.to(dtype), weight, targets, bend, chunk, truncation)
    return logp, entropy


_Bend = tuple[float, float | None]
"""(divisor, cap): logits are products / divisor, or cap tanh(products / divisor). These are plain numbers, because
kernels are compiled for them."""


class _ChunkedLogprobs(torch.autograd.Function):
    """d logp_y / d logits = onehot(y) - p;  d H / d logits = -p (log p + H)."""

    @staticmethod
    def forward(
        ctx: Any,
        hidden: torch.Tensor,
        weight: torch.Tensor,
        targets: torch.Tensor,
        bend: _Bend,
        chunk: int,
        truncation: Truncation,
    ) -> tuple[torch.Tensor, torch.Tensor]:
        accumulate = torch.float64 if hidden.dtype == torch.float64 else torch.float32
        logp = torch.empty(len(targets), dtype=accumulate, device=hidden.device)
        entropy, highest, log_total = (torch.empty_like(logp) for _ in range(3))
        cast = _cast_weight(weight, hidden)
        # On a GPU eager operations would walk through the logits one by one.
        statistics = compiled(_statistics) if hidden.is_cuda else _statistics
        ctx.kept = None
        ctx.thresholds = None if truncation == WHOLE else torch.empty_like(logp)
        # The first chunk comes last, because it is a whole one.
        for part in reversed(list(_chunks(len(targets), chunk))):
            products = multiply_rows(hidden[part], cast, turned=True)
            thresholds = None
            if ctx.thresholds is not None:
                thresholds = find_thresholds(_logits(products.to(accumulate, copy=True), bend, accumulate), truncation)
                ctx.thresholds[part] = thresholds
            if not hidden.is_cuda and not part.start and bend[1] is None:
                ctx.kept = products = products.to(accumulate)  # `_statistics` turns them into shifted logits
            logp[part], entropy[part], highest[part], log_total[part] = statistics(
                products, targets[part], bend, accumulate, thresholds
            )
        ctx.save_for_backward(hidden, weight, targets, entropy, highest, log_total)
        ctx.bend, ctx.chunk = bend, chunk
        ctx.set_materialize_grads(False)
        return logp, entropy

    @staticmethod
    def backward(
        ctx: Any, grad_logp: torch.Tensor | None, grad_entropy: torch.Tensor | None
    ) -> tuple[torch.Tensor | None, ...]:
        hidden, weight, targets, entropy, highest, log_total = ctx.saved_tensors
        cast = _cast_weight(weight, hidden)
        grad_hidden = torch.zeros_like(hidden)
        trained = ctx.needs_input_grad[1]
        grad_weight = torch.zeros(weight.shape if trained else 0, dtype=log_total.dtype, device=weight.device)
        divisor, cap = ctx.bend
        slope = (1.0 if cap is None else cap) / divisor
        upstream = torch.zeros_like(log_total) if grad_logp is None else grad_logp * slope
        of_entropy = None if grad_entropy is None else grad_entropy * slope
        gradient = compiled(_gradient) if hidden.is_cuda else _gradient
        for part in _weighted(upstream, of_entropy, ctx.chunk, first=0 if ctx.kept is None else len(ctx.kept)):
            of_part = None if of_entropy is None else (of_entropy[part], entropy[part])
            terms = (targets[part], upstream[part], of_part)
            if ctx.kept is None:
                normaliser = (highest[part], log_total[part])
                thresholds = None if ctx.thresholds is None else ctx.thresholds[part]
                grad = gradient(
                    multiply_rows(hidden[part], cast, turned=True), normaliser, *terms, ctx.bend, thresholds
                )
            else:
                grad, ctx.kept = ctx.kept, None
                grad = grad if len(grad) == len(terms[0]) else grad[part]
                grad = _shifted_gradient(grad, log_total[part], *terms).to(hidden.dtype)
            grad_hidden[part] = multiply_rows(grad, cast)
            if trained:
                grad_weight += grad.T @ hidden[part]
        return grad_hidden, grad_weight.to(weight.dtype) if trained else None, None, None, None, None


def _cast_weight(weight: torch.Tensor, hidden: torch.Tensor) -> torch.Tensor:
    """The weight in a format that `multiply_rows` takes without converting it for every chunk."""
    return weight if widens(hidden, weight) and len(weight) % WIDTH == 0 else weight.to(hidden.dtype)


def _weighted(
    upstream: torch.Tensor, of_entropy: torch.Tensor | None, size: int, *, first: int
) -> Iterable[slice | torch.Tensor]:
    """Chunks of the tokens that have a gradient. In the tokens that all completions of a group share, their advantages
    cancel. A GPU takes all tokens, because it would have to wait for the count. Those among the `first` tokens are the
    first chunk, even if it is empty.
    """
    if upstream.is_cuda or not len(upstream):
        return _chunks(len(upstream), size)
    weights = upstream.abs() if of_entropy is None else upstream.abs() + of_entropy.abs()
    rounding = torch.finfo(weights.dtype).eps * weights.max()
    # Written so that a weight that is not finite keeps every token, and is noticed.
    places = (~((weights <= rounding) & rounding.isfinite())).nonzero()[:, 0]
    early, late = places[places < first], places[places >= first]
    return [*([early] if first else []), *(late.split(size) if len(late) else ())]


def _chunks(count: int, size: int) -> Iterator[slice]:
    return (slice(start, min(start + size, count)) for start in range(0, count, size))


def _logits(products: torch.Tensor, bend: _Bend, dtype: torch.dtype) -> torch.Tensor:
    divisor, cap = bend
    logits = products.to(dtype)
    if divisor != 1.0:
        logits = logits.div_(divisor)
    return logits if cap is None else logits.tanh_().mul_(cap)


def _statistics(
    products: torch.Tensor, targets: torch.Tensor, bend: _Bend, dtype: torch.dtype, thresholds: torch.Tensor | None
) -> tuple[torch.Tensor, torch.Tensor, torch.Tensor, torch.Tensor]:
    """For each row of `products` [t, V]: the log-probability of the target, the entropy, the largest logit m and
    log(sum(exp(logits - m))). `products` of `dtype` become logits - m. Logits below `thresholds` [t] are cut off.
    """
    logits = _logits(products, bend, dtype)
    if thresholds is not None:
        exclude_tokens(logits, thresholds, targets)
    chosen = logits.gather(1, targets[:, None]).squeeze(1)
    highest = logits.amax(dim=-1)
    shifted = logits.sub_(highest[:, None])
    # One exponential e serves the normaliser and the entropy, log(sum(e)) - sum(e shifted) / sum(e).
    exponential = shifted.exp()
    total = exponential.sum(dim=-1)
    log_total = total.log()
    entropy = log_total - exponential.mul_(shifted).sum(dim=-1).div_(total)
    return (chosen - highest).sub_(log_total), entropy, highest, log_total


def _gradient(
    products: torch.Tensor,
    normaliser: tuple[torch.Tensor, torch.Tensor],
    targets: torch.Tensor,
    upstream: torch.Tensor,
    of_entropy: tuple[torch.Tensor, torch.Tensor] | None,
    bend: _Bend,
    thresholds: torch.Tensor | None,
) -> torch.Tensor:
    """The gradient of the loss for `products` [t, V], which may be overwritten. `normaliser` is the last two results of
    `_statistics`. `upstream` and `of_entropy`, the entropies' gradients and values, are already multiplied by the
    slope.
    """
    highest, log_total = normaliser
    logits = _logits(products, bend, highest.dtype)
    cap = bend[1]
    # d tanh = 1 - tanh^2; the logits are overwritten below.
    steepness = None if cap is None else 1.0 - (logits / cap).square_()
    if thresholds is not None:
        exclude_tokens(logits, thresholds, targets)
    grad = _shifted_gradient(logits.sub_(highest[:, None]), log_total, targets, upstream, of_entropy)
    return (grad if steepness is None else grad * steepness).to(products.dtype)


def _shifted_gradient(
    shifted: torch.Tensor,
    log_total: torch.Tensor,
    targets: torch.Tensor,
    upstream: torch.Tensor,
    of_entropy: tuple[torch.Tensor, torch.Tensor] | None,
) -> torch.Tensor:
    """The same for logits without their largest one, which are overwritten."""
    factor = -upstream[:, None]
    if of_entropy is not None:
        gradient, entropy = of_entropy
        factor = factor - (shifted + (entropy - log_total)[:, None]) * gradient[:, None]
    grad = shifted.exp_().mul_(factor.mul_(torch.exp(-log_total)[:, None]))
    if grad.is_cuda:  # scattered, it would be written and read once more
        classes = torch.arange(grad.shape[1], device=grad.device)
        grad = torch.where(classes == targets[:, None], grad + upstream[:, None], grad)
    else:
        grad.scatter_add_(1, targets[:, None], upstream[:, None])
    return grad
