"""Makes a policy run out of memory in the middle of a pass."""

from itertools import count

import torch


def inject_failure(policy, phase, passes=(2,)):
    """Lets these passes with a gradient fail, counted from 1. `phase` is "forward" or "backward"."""
    numbers = count(1)

    def allocate(*_):
        if (phase == "backward" or torch.is_grad_enabled()) and next(numbers) in passes:
            raise torch.OutOfMemoryError("CUDA out of memory. Tried to allocate 2.00 GiB")

    model = policy.language_model.base_model
    if phase == "forward":
        model.norm.register_forward_hook(allocate)
    else:  # the later layers have their gradients by then
        trained = (weight for weight in model.layers.parameters() if weight.requires_grad)
        next(trained).register_hook(allocate)
