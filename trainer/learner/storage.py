"""Stores the frozen matrices of a float32 model in bfloat16, for products under autocast on a CPU.

Autocast converts a float32 matrix again in every forward pass, and the copy lives until the backward pass. A frozen
matrix needs no float32 master, so it is converted once. No value changes: a matrix that bfloat16 cannot hold exactly
stays as it is. Published weights are usually exact. The residual stream stays float32.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import torch
from torch import nn


def narrow_frozen(model: nn.Module) -> None:
    """Converts the frozen linear maps and embeddings in place. From then on the model runs only under autocast."""
    for module in model.modules():
        if not isinstance(module, nn.Linear | nn.Embedding) or module.weight.requires_grad:
            continue
        narrow = module.weight.to(torch.bfloat16)
        if torch.equal(narrow.float(), module.weight.float()):
            module.weight.data = narrow
            if isinstance(module, nn.Embedding):
                module.register_forward_hook(lambda _module, _inputs, vectors: vectors.float())


def widen(model: nn.Module) -> list[nn.Parameter]:
    """Makes every bfloat16 parameter float32 again, in place. Returns those parameters."""
    narrowed = [parameter for parameter in model.parameters() if parameter.dtype == torch.bfloat16]
    for parameter in narrowed:
        parameter.data = parameter.data.float()
    return narrowed


@contextmanager
def widened(model: nn.Module) -> Iterator[None]:
    """The model in float32 for a while, so that a folder is written with one number format."""
    narrowed = widen(model)
    try:
        yield
    finally:
        for parameter in narrowed:
            parameter.data = parameter.data.to(torch.bfloat16)
