"""Linear maps with their low-rank adapters, forward and backward by hand, for trainer/learner/blocks.py.

A map computes rows W^T + bias + (rows down^T) up^T. Rows and adapters are float32, and a frozen W may be bfloat16.
With `paired`, the products with W are those of bfloat16 (products.py).
"""

from collections.abc import Sequence
from typing import Any

import torch
from torch import nn

from trainer.learner.kernels import WIDTH
from trainer.learner.products import multiply_columns, multiply_rows
from trainer.learner.storage import WideningLinear

PARTS = 4
Maps = Sequence[Any]
"""For one linear map after the other, its PARTS: the weight [out, in], the bias [out], and the adapters `down`
[R, in] and `up` [out, R]. All but the weight may be None."""
Gradients = list[torch.Tensor | None]


def has_adapters(linear: nn.Module) -> bool:
    """Whether it is a layer of peft, which takes seconds to import."""
    return "lora_A" in linear._modules


def is_plain(linear: nn.Module, *, paired: bool = False) -> bool:
    """Whether `unpack_maps` knows all that the module computes, and the kernels take its shape."""
    base = linear.base_layer if has_adapters(linear) else linear
    dtype = {nn.Linear: torch.float32, WideningLinear: torch.bfloat16}.get(type(base))
    return dtype is not None and (paired or base.weight.dtype == dtype) and base.in_features % WIDTH == 0


def unpack_maps(linears: Sequence[nn.Module]) -> Maps:
    """The tensors of these modules. `up` includes the adapter's scaling."""
    return [part for linear in linears for part in _unpack_map(linear)]


def _unpack_map(linear: Any) -> Maps:
    if not has_adapters(linear):
        return linear.weight, linear.bias, None, None
    base = linear.base_layer
    ((name, scaling),) = linear.scaling.items()
    if not scaling:  # the reference policy (reference.py)
        return base.weight, base.bias, None, None
    return base.weight, base.bias, linear.lora_A[name].weight, scaling * linear.lora_B[name].weight


def _split(parts: Sequence[Any]) -> list[Sequence[Any]]:
    return [parts[first : first + PARTS] for first in range(0, len(parts), PARTS)]


def project(
    rows: torch.Tensor, maps: Maps, plus: torch.Tensor | None = None, *, paired: bool = False
) -> list[torch.Tensor]:
    """What each of the maps makes of `rows` [N, in], with `plus` added."""
    results = []
    for weight, bias, down, up in _split(maps):
        out = multiply_rows(rows, weight, turned=True, plus=plus, paired=paired)
        if bias is not None:
            out.add_(bias)
        if down is not None:
            out.addmm_(rows @ down.T, up.T)
        results.append(out)
    return results


def project_back(
    upstream: Sequence[torch.Tensor], rows: torch.Tensor, maps: Maps, trained: Sequence[bool], *, paired: bool = False
) -> tuple[torch.Tensor, Gradients]:
    """The gradient of `rows`, and those of the `trained` tensors of `maps`. Only a trained weight and adapters need the
    rows, which may be bfloat16 with `paired`.
    """
    of_rows, of_maps = None, Gradients()
    for above, (weight, _, down, up), wanted in zip(upstream, _split(maps), _split(trained), strict=True):
        of_rows = multiply_rows(above, weight, plus=of_rows, paired=paired)
        of_maps.append(multiply_columns(above, rows, paired=paired) if wanted[0] else None)
        of_maps.append(above.sum(0) if wanted[1] else None)
        if down is None:
            of_maps += (None, None)
            continue
        of_inner, rows = above @ up, rows.float()
        of_rows.addmm_(of_inner, down)
        of_maps += (of_inner.T @ rows, above.T @ (rows @ down.T))
    assert of_rows is not None
    return of_rows, of_maps
