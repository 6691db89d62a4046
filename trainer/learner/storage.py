"""Where and in which format the frozen matrices of a float32 model are kept: in bfloat16, and for a while on the host.

Autocast converts a float32 matrix again in every forward pass, and the copy lives until the backward pass. A frozen
matrix needs no float32 master, so it is converted once. Published weights are usually exact in bfloat16. The residual
stream stays float32.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import torch
from torch import nn

from trainer.learner.products import multiply_rows


def narrow_frozen(model: nn.Module, *, exact: bool = True) -> None:
    """Converts the frozen linear maps and embeddings in place. From then on the model runs only under autocast. With
    `exact` no value changes: a matrix that bfloat16 cannot hold stays as it is.
    """
    for module in model.modules():
        if not isinstance(module, nn.Linear | nn.Embedding) or module.weight.requires_grad:
            continue
        narrow = module.weight.to(torch.bfloat16)
        if not exact or torch.equal(narrow.float(), module.weight.float()):
            module.weight.data = narrow
            if isinstance(module, nn.Embedding):
                module.register_forward_hook(lambda _module, _inputs, vectors: vectors.float())


def keep_base_narrow(model: nn.Module, *, autocast: bool) -> None:
    """For a model that was loaded in bfloat16 and then got adapters: its frozen matrices stay so, and everything else
    becomes float32. So the base never exists in float32. Without `autocast`, its products are computed in float32.
    """
    for module in model.modules():
        is_matrix = isinstance(module, nn.Linear | nn.Embedding)
        for name, parameter in module.named_parameters(recurse=False):
            if parameter.requires_grad or not (is_matrix and name == "weight"):
                parameter.data = parameter.data.float()
        if hasattr(module, "lora_A"):  # peft would copy each input into float32, and autocast that copy back
            vars(module)["cast_input_dtype_enabled"] = False
        if not autocast and isinstance(module, nn.Linear) and not module.weight.requires_grad:
            module.__class__ = WideningLinear
    narrow_frozen(model, exact=False)


class WideningLinear(nn.Linear):
    """Multiplies a frozen bfloat16 matrix in float32. torch's own bfloat16 products are many times slower on a
    processor without instructions for them.
    """

    def forward(self, input: torch.Tensor) -> torch.Tensor:
        product: torch.Tensor = _WideProduct.apply(input, self.weight)
        return product if self.bias is None else product + self.bias


class _WideProduct(torch.autograd.Function):
    """No float32 copy of the matrix is kept for the backward pass."""

    @staticmethod
    def forward(ctx: Any, inputs: torch.Tensor, weight: torch.Tensor) -> torch.Tensor:
        ctx.save_for_backward(weight)
        return multiply_rows(inputs.flatten(0, -2), weight, turned=True).unflatten(0, inputs.shape[:-1])

    @staticmethod
    def backward(ctx: Any, grad: torch.Tensor) -> tuple[torch.Tensor, None]:
        return multiply_rows(grad.flatten(0, -2), ctx.saved_tensors[0]).unflatten(0, grad.shape[:-1]), None


class HostCopies:
    """The frozen matrices of a model in host memory, so that an engine can have their room on the GPU (learner.sleep).
    They never change, so they travel only to the device.
    """

    def __init__(self, model: nn.Module, device: str) -> None:
        frozen = (one for one in model.parameters() if one.dim() == 2 and not one.requires_grad)
        self._copies = {one: one.data.cpu() for one in frozen}
        self._device, self._awake = device, False

    def sleep(self) -> None:
        """The model can be published and saved, but cannot compute."""
        for parameter, copy in self._copies.items():
            parameter.data = copy
        self._awake = False

    def wake(self) -> None:
        if not self._awake:
            for parameter, copy in self._copies.items():
                parameter.data = copy.to(self._device)
        self._awake = True

    @contextmanager
    def withheld(self) -> Iterator[None]:
        """The matrices are empty in the block, which may move the model beside an engine that is awake. Then they
        sleep.
        """
        for parameter, copy in self._copies.items():
            parameter.data = copy.new_empty((0, 0))
        try:
            yield
        finally:
            self.sleep()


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
