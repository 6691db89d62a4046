"""Replaces the small operations between the matrix products of a Qwen2, a Llama or a SmolLM3 by combined ones. On a CPU
each operation costs a pass through memory, so they are C functions (kernels.py), or else have gradients by hand. On a
GPU they are compiled kernels. There, the data kept for the backward pass also limits the micro-batch.

The parameters keep their names, and the function stays the same. Results differ from transformers' by rounding (on a
GPU, a norm's product with its weight is rounded once, after it). Compiled operations keep only their inputs for the
backward pass and compute the rest again. On a CPU, it does not help to combine products, such as those for queries,
keys and values. Other architectures are not changed.
"""

from collections.abc import Callable
from functools import cache
from typing import Any

import torch
from torch import nn
from torch.nn import functional
from transformers import Cache
from transformers.modeling_utils import ALL_ATTENTION_FUNCTIONS
from transformers.models.llama.modeling_llama import LlamaAttention, LlamaMLP, LlamaRMSNorm
from transformers.models.qwen2.modeling_qwen2 import Qwen2Attention, Qwen2MLP, Qwen2RMSNorm, apply_rotary_pos_emb
from transformers.models.smollm3.modeling_smollm3 import SmolLM3Attention, SmolLM3MLP, SmolLM3RMSNorm

from trainer.learner import kernels
from trainer.learner.attention.tree import RotaryTreeAttention
from trainer.learner.packing import PrefixLayout

NORMS = (Qwen2RMSNorm, LlamaRMSNorm, SmolLM3RMSNorm)
ATTENTIONS = (Qwen2Attention, LlamaAttention, SmolLM3Attention)
MLPS = (Qwen2MLP, LlamaMLP, SmolLM3MLP)
LONGEST_WIDENED = 1024
"""For sequences of up to so many tokens, the C function's attention in float32 is faster than torch's in bfloat16."""


@cache
def compiled(function: Callable[..., Any]) -> Callable[..., Any]:
    """`function` as kernels for any sizes. The same function always gives the same object.

    It is compiled at first use: torch's compiler takes seconds to import, and only GPUs need it.
    """
    kernel: Callable[..., Any] = torch.compile(function, dynamic=True)
    return kernel


def fuse(model: nn.Module, device: str) -> None:
    """Changes how every norm, attention and MLP of these architectures is computed on `device` ("cpu" or "cuda"). Works
    in place, and does nothing to other models.
    """
    fused = {"cpu": ON_CPU, "cuda": ON_GPU}[device]
    for module in model.modules():
        kind = type(module)
        other = (kind in ATTENTIONS and module.attention_dropout) or (
            kind in MLPS and module.config.hidden_act != "silu"
        )
        if kind in fused and not other:
            module.__class__ = fused[kind]


class NormByHand(nn.Module):
    weight: nn.Parameter
    variance_epsilon: float

    def forward(self, hidden_states: torch.Tensor) -> torch.Tensor:
        norm = kernels.Norm if kernels.serves(hidden_states, self.weight) else _Norm
        normed: torch.Tensor = norm.apply(hidden_states, self.weight, self.variance_epsilon)
        # Autocast would convert it, and keep the copy, once for each product that reads it.
        return normed.to(torch.get_autocast_dtype("cpu")) if torch.is_autocast_enabled("cpu") else normed


class MLPByHand(nn.Module):
    def forward(self, x: torch.Tensor) -> torch.Tensor:
        gate, up = self.gate_proj(x), self.up_proj(x)
        down: torch.Tensor = self.down_proj(kernels.Gate.apply(gate, up) if kernels.serves(gate) else _gated(gate, up))
        return down


class AttentionByHand(nn.Module):
    sliding_window: int | None = None
    """A Llama's attention has no such attribute: it has no windows."""
    use_rope: int = 1
    """Only SmolLM3's attention has this attribute: 0 in its layers without a rotary embedding."""

    def choose_angles(self, angles: tuple[torch.Tensor, torch.Tensor]) -> tuple[torch.Tensor, torch.Tensor]:
        """The model's cosines and sines, or those of no rotation."""
        return angles if self.use_rope else (torch.ones_like(angles[0]), torch.zeros_like(angles[1]))

    def forward(
        self,
        hidden_states: torch.Tensor,
        position_embeddings: tuple[torch.Tensor, torch.Tensor],
        attention_mask: torch.Tensor | None,
        past_key_values: Cache | None = None,
        **keywords: Any,
    ) -> tuple[torch.Tensor, torch.Tensor | None]:
        """Like transformers' own, but without a cache."""
        assert past_key_values is None, "a fused policy is trained, not sampled from"
        position_embeddings = self.choose_angles(position_embeddings)
        shape = (*hidden_states.shape[:-1], -1, self.head_dim)
        projected = (self.q_proj, self.k_proj, self.v_proj)
        query, key, value = (part(hidden_states).view(shape) for part in projected)
        layout = keywords.get("prefix_layout")
        plain = attention_mask is None and self.sliding_window is None
        if layout is not None and plain and _walks_tree(layout, query, position_embeddings):
            widened = (part.float() for part in (query, key, value))
            out = RotaryTreeAttention.apply(layout, self.scaling, *widened, *position_embeddings)
            return self.o_proj(out.flatten(2)), None
        heads = (part.transpose(1, 2) for part in (*self.rotated(query, key, *position_embeddings), value))
        attend = ALL_ATTENTION_FUNCTIONS[self.config._attn_implementation]
        keywords |= {"dropout": 0.0, "scaling": self.scaling, "sliding_window": self.sliding_window}
        out, weights = attend(self, *heads, attention_mask, **keywords)
        return self.o_proj(out.reshape(*hidden_states.shape[:-1], -1)), weights

    def rotated(
        self, query: torch.Tensor, key: torch.Tensor, cos: torch.Tensor, sin: torch.Tensor
    ) -> tuple[torch.Tensor, torch.Tensor]:
        """`query` and `key` [B, N, heads, D], rotated by the angles [B, N, D] of their positions."""
        cos, sin = cos.unsqueeze(-2), sin.unsqueeze(-2)
        return _Rotary.apply(query, cos, sin), _Rotary.apply(key, cos, sin)


def _walks_tree(layout: PrefixLayout, query: torch.Tensor, angles: tuple[torch.Tensor, torch.Tensor]) -> bool:
    """Whether the attention is that of the C function, which computes in float32."""
    if query.dtype == torch.bfloat16:
        return layout.longest <= LONGEST_WIDENED and kernels.serves(*angles)
    return kernels.serves(query, *angles)


class _Norm(torch.autograd.Function):
    """y = x w / sqrt(mean(x^2) + eps); with n = x / sqrt(..): dx = (w dy - n mean(w dy n)) / sqrt(..)."""

    @staticmethod
    def forward(ctx: Any, hidden: torch.Tensor, weight: torch.Tensor, epsilon: float) -> torch.Tensor:
        size = hidden.shape[-1]
        scale = torch.linalg.vector_norm(hidden, dim=-1, keepdim=True).square_().div_(size).add_(epsilon).rsqrt_()
        ctx.save_for_backward(hidden, weight, scale)
        return (hidden * scale).mul_(weight)

    @staticmethod
    def backward(ctx: Any, grad: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        hidden, weight, scale = ctx.saved_tensors
        size = hidden.shape[-1]
        normed = hidden * scale
        product = grad * normed
        grad_weight = product.view(-1, size).sum(0) if ctx.needs_input_grad[1] else None
        along = (product @ weight).div_(size).unsqueeze(-1)
        grad_hidden = (grad * weight).addcmul_(normed, along, value=-1.0).mul_(scale)
        return grad_hidden, grad_weight, None


class _Rotary(torch.autograd.Function):
    """Rotates a vector with the halves (a, b): (a cos - b sin, b cos + a sin). The backward pass uses the opposite
    angle.

    Vectors are [.., heads, D]. `cos` and `sin` are [.., 1, D], each with two equal halves (Su et al. 2021, section
    3.4.2, with transformers' way of forming pairs).
    """

    @staticmethod
    def forward(ctx: Any, vectors: torch.Tensor, cos: torch.Tensor, sin: torch.Tensor) -> torch.Tensor:
        ctx.save_for_backward(cos, sin)
        return _rotated(vectors, cos, sin)

    @staticmethod
    def backward(ctx: Any, grad: torch.Tensor) -> tuple[torch.Tensor, None, None]:
        cos, sin = ctx.saved_tensors
        return _rotated(grad, cos, -sin), None, None


def _rotated(vectors: torch.Tensor, cos: torch.Tensor, sin: torch.Tensor) -> torch.Tensor:
    first, second = vectors.chunk(2, dim=-1)
    half = sin.shape[-1] // 2
    signed = torch.cat([-sin[..., :half], sin[..., half:]], dim=-1)
    return (vectors * cos).addcmul_(torch.cat([second, first], dim=-1), signed)


def _gated(gate: torch.Tensor, up: torch.Tensor) -> torch.Tensor:
    return functional.silu(gate) * up


class KernelNorm(nn.Module):
    weight: nn.Parameter
    variance_epsilon: float

    def forward(self, hidden_states: torch.Tensor) -> torch.Tensor:
        return functional.rms_norm(hidden_states, self.weight.shape, self.weight, self.variance_epsilon)


class KernelMLP(nn.Module):
    def forward(self, x: torch.Tensor) -> torch.Tensor:
        down: torch.Tensor = self.down_proj(compiled(_gated)(self.gate_proj(x), self.up_proj(x)))
        return down


class KernelAttention(AttentionByHand):
    def rotated(
        self, query: torch.Tensor, key: torch.Tensor, cos: torch.Tensor, sin: torch.Tensor
    ) -> tuple[torch.Tensor, torch.Tensor]:
        both: tuple[torch.Tensor, torch.Tensor] = compiled(apply_rotary_pos_emb)(query, key, cos, sin, unsqueeze_dim=2)
        return both


def _with_forward(forward: type, kinds: tuple[type, ...]) -> dict[type, type]:
    """For each of `kinds` a new class with the forward pass of `forward`."""
    return {kind: type(forward.__name__ + kind.__name__, (forward, kind), {}) for kind in kinds}


ON_CPU = _with_forward(NormByHand, NORMS) | _with_forward(AttentionByHand, ATTENTIONS) | _with_forward(MLPByHand, MLPS)
ON_GPU = _with_forward(KernelNorm, NORMS) | _with_forward(KernelAttention, ATTENTIONS) | _with_forward(KernelMLP, MLPS)
