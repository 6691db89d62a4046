"""The two halves of a fused layer on a CPU, each as one operation with gradients by hand.

While Python goes from module to module and autograd from node to node, all threads but one wait. Here the kernels
follow each other directly, and add the residual stream as they write their results. The layer's modules are not called,
so their hooks do not run. Linear maps may have adapters, and below those weights in bfloat16.
Under autocast, the products are paired (products.py), and what the backward pass keeps of them is bfloat16.

Without adapters, the backward pass keeps the same tensors as that of the modules (trainer/learner/fused.py). With
them it keeps no norm and no gated product, which are cheap to compute again. With adapters and gradient checkpointing
it keeps only the input of each half, and computes all but the half's last product again.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import torch
from torch import nn

from trainer.learner import kernels
from trainer.learner.attention.tree import attend, attend_back
from trainer.learner.fused import AttentionByHand, MLPByHand
from trainer.learner.linear import PARTS, Maps, has_adapters, is_plain, project, project_back, unpack_maps
from trainer.learner.packing import PrefixLayout
from trainer.learner.products import has_pairs


def runs_blocks(layer: nn.Module, hidden: torch.Tensor) -> bool:
    """Whether `add_attention` and `add_mlp` serve the layer for this input."""
    attention, mlp = layer.self_attn, layer.mlp
    fused = isinstance(attention, AttentionByHand) and isinstance(mlp, MLPByHand)
    paired = torch.is_autocast_enabled("cpu")
    if not fused or (paired and not (hidden.is_cpu and has_pairs())):
        return False
    linears = (*_attention_maps(attention), *_mlp_maps(mlp))
    if _recomputes(layer) and not all(map(has_adapters, linears)):
        return False
    are_plain = all(is_plain(linear, paired=paired) for linear in linears)
    if attention.sliding_window is not None or attention.head_dim % kernels.WIDTH or not are_plain:
        return False
    return kernels.serves(hidden, layer.input_layernorm.weight, layer.post_attention_layernorm.weight)


def add_attention(
    layer: nn.Module, hidden: torch.Tensor, angles: tuple[torch.Tensor, torch.Tensor], layout: PrefixLayout
) -> torch.Tensor:
    """`hidden` [N, H] plus the layer's attention over its norm. `angles`: cosines and sines [1, N, D]."""
    norm, attention = layer.input_layernorm, layer.self_attn
    cos, sin = (part.contiguous() for part in attention.choose_angles(angles))
    fixed = (norm.variance_epsilon, _recomputes(layer), layout, attention.scaling, cos, sin)
    maps = unpack_maps(_attention_maps(attention))
    with _leaving_autocast() as paired:
        out: torch.Tensor = _Attention.apply((paired, *fixed), hidden.contiguous(), norm.weight, *maps)
    return out


def add_cached_attention(
    layer: nn.Module,
    hidden: torch.Tensor,
    angles: tuple[torch.Tensor, torch.Tensor],
    layout: PrefixLayout,
    places: torch.Tensor,
    keys_and_values: torch.Tensor,
) -> torch.Tensor:
    """`add_attention` without a gradient, for `hidden` [M, H] at the `places` [M] of the tree. `keys_and_values`
    [2, N, Hkv D] has those of all other tokens, before their rotation, and gets those of these.
    """
    norm, attention = layer.input_layernorm, layer.self_attn
    cos, sin = (part.contiguous() for part in attention.choose_angles(angles))
    maps = unpack_maps(_attention_maps(attention))
    normed, _ = kernels.normalise(hidden, norm.weight, norm.variance_epsilon)
    with _leaving_autocast() as paired:
        query, key, value = project(normed, maps[:-PARTS], paired=paired)
    keys, values = keys_and_values.unbind()
    keys[places] = key
    values[places] = value
    queries = query.new_zeros(len(keys), query.shape[1])  # the kernel walks the whole tree
    queries[places] = query
    heads = [rows.view(1, len(keys), -1, attention.head_dim) for rows in (queries, keys, values)]
    attended = attend(layout, attention.scaling, (*heads, cos, sin)).view(len(keys), -1)
    with _leaving_autocast() as paired:
        return project(attended[places], maps[-PARTS:], plus=hidden, paired=paired)[0]


def add_mlp(layer: nn.Module, hidden: torch.Tensor) -> torch.Tensor:
    """`hidden` [N, H] plus the layer's MLP of its norm."""
    norm = layer.post_attention_layernorm
    fixed = (norm.variance_epsilon, _recomputes(layer))
    maps = unpack_maps(_mlp_maps(layer.mlp))
    with _leaving_autocast() as paired:
        out: torch.Tensor = _MLP.apply((paired, *fixed), hidden.contiguous(), norm.weight, *maps)
    return out


@contextmanager
def _leaving_autocast() -> Iterator[bool]:
    """Gives whether it was on. The kernels need float32 from torch's own products too."""
    was_on = torch.is_autocast_enabled("cpu")
    torch.set_autocast_enabled("cpu", False)
    try:
        yield was_on
    finally:
        torch.set_autocast_enabled("cpu", was_on)


def _narrow(tensors: Sequence[torch.Tensor | None], paired: bool) -> list[torch.Tensor | None]:
    """In the format in which the backward pass keeps them."""
    return [tensor.bfloat16() if paired and tensor is not None else tensor for tensor in tensors]


def _recomputes(layer: nn.Module) -> bool:
    return bool(layer.gradient_checkpointing and layer.training)


def _attention_maps(attention: nn.Module) -> tuple[nn.Module, ...]:
    return attention.q_proj, attention.k_proj, attention.v_proj, attention.o_proj


def _mlp_maps(mlp: nn.Module) -> tuple[nn.Module, ...]:
    return mlp.gate_proj, mlp.up_proj, mlp.down_proj


def _find_trained_weights(ctx: Any) -> tuple[bool, bool]:
    """Whether a weight of the first maps is trained, and whether that of the last one is. A frozen map does not need
    its input.
    """
    *first, last = ctx.needs_input_grad[3::PARTS]
    return any(first), last


def _has_adapters(maps: Maps) -> bool:
    return any(down is not None for down in maps[2::PARTS])


def _project_heads(normed: torch.Tensor, maps: Maps, width: int, paired: bool) -> Sequence[torch.Tensor]:
    return [rows.view(1, len(normed), -1, width) for rows in project(normed, maps[:-PARTS], paired=paired)]


class _Attention(torch.autograd.Function):
    @staticmethod
    def forward(ctx: Any, fixed: tuple[Any, ...], hidden: torch.Tensor, norm: torch.Tensor, *maps: Any) -> torch.Tensor:
        paired, epsilon, recomputes, layout, scaling, cos, sin = ctx.fixed = fixed
        normed, scale = kernels.normalise(hidden, norm, epsilon)
        heads = _project_heads(normed, maps, cos.shape[-1], paired)
        attended = attend(layout, scaling, (*heads, cos, sin)).view(len(hidden), -1)
        trains_first, trains_last = _find_trained_weights(ctx)
        inputs = [normed if trains_first else None, attended if trains_last or _has_adapters(maps) else None]
        kept = [None] * 5 if recomputes else [*_narrow(inputs, paired), *heads]
        ctx.save_for_backward(hidden, norm, scale, *kept, *maps)
        return project(attended, maps[-PARTS:], plus=hidden, paired=paired)[0]

    @staticmethod
    def backward(ctx: Any, upstream: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        hidden, norm, scale, normed, attended, query, key, value, *maps = ctx.saved_tensors
        paired, epsilon, recomputes, layout, scaling, cos, sin = ctx.fixed
        trained, upstream = ctx.needs_input_grad[3:], upstream.contiguous()
        if normed is None and (recomputes or _has_adapters(maps)):
            normed, _ = kernels.normalise(hidden, norm, epsilon)
        if recomputes:
            query, key, value = _project_heads(normed, maps, cos.shape[-1], paired)
            attended = attend(layout, scaling, (query, key, value, cos, sin)).view(len(hidden), -1)
        of_attended, of_last = project_back([upstream], attended, maps[-PARTS:], trained[-PARTS:], paired=paired)
        of_heads = attend_back(of_attended, layout, scaling, (query, key, value, cos, sin))
        flat = [gradient.view(len(hidden), -1) for gradient in of_heads]
        of_normed, of_first = project_back(flat, normed, maps[:-PARTS], trained[:-PARTS], paired=paired)
        return None, *kernels.normalise_back(of_normed, hidden, norm, scale, plus=upstream), *of_first, *of_last


class _MLP(torch.autograd.Function):
    @staticmethod
    def forward(ctx: Any, fixed: tuple[Any, ...], hidden: torch.Tensor, norm: torch.Tensor, *maps: Any) -> torch.Tensor:
        paired, epsilon, recomputes = ctx.fixed = fixed
        normed, scale = kernels.normalise(hidden, norm, epsilon)
        gate, up = project(normed, maps[:-PARTS], paired=paired)
        gated = kernels.apply_gate(gate, up)
        trains_first, trains_last = _find_trained_weights(ctx)
        kept = [normed if trains_first else None, gated if trains_last else None, gate, up]
        is_needed = not recomputes and any(ctx.needs_input_grad)
        ctx.save_for_backward(hidden, norm, scale, *(_narrow(kept, paired) if is_needed else [None] * 4), *maps)
        return project(gated, maps[-PARTS:], plus=hidden, paired=paired)[0]

    @staticmethod
    def backward(ctx: Any, upstream: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        hidden, norm, scale, normed, gated, gate, up, *maps = ctx.saved_tensors
        paired, epsilon, recomputes = ctx.fixed
        trained, upstream = ctx.needs_input_grad[3:], upstream.contiguous()
        needs_inputs = recomputes or _has_adapters(maps)
        if normed is None and needs_inputs:
            normed, _ = kernels.normalise(hidden, norm, epsilon)
        if recomputes:
            gate, up = project(normed, maps[:-PARTS], paired=paired)
        gate, up = gate.float(), up.float()
        if gated is None and needs_inputs:
            gated = kernels.apply_gate(gate, up)
        of_gated, of_last = project_back([upstream], gated, maps[-PARTS:], trained[-PARTS:], paired=paired)
        of_both = kernels.apply_gate_back(of_gated, gate, up)
        of_normed, of_first = project_back(of_both, normed, maps[:-PARTS], trained[:-PARTS], paired=paired)
        return None, *kernels.normalise_back(of_normed, hidden, norm, scale, plus=upstream), *of_first, *of_last
