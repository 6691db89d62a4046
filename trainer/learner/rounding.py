"""AdamW's update in bfloat16, for layouts in which DeepSpeed holds the weights and moments in float32.

torch's fused AdamW reads bfloat16, computes in float32, and rounds what it writes. Rounding float32 tensors before and
after the step is the same arithmetic. So offloading changes the memory of a run, and not what it learns.
"""

from collections.abc import Iterator

import torch

SLICE = 2**22
"""Most numbers that are rounded at once. DeepSpeed keeps all matrices in one tensor, whose copy may not fit."""
MOMENTS = ("exp_avg", "exp_avg_sq")


def round_updates(optimizer: torch.optim.Optimizer) -> None:
    """Makes every later step of `optimizer` read and write only values that bfloat16 can hold."""
    optimizer.register_step_pre_hook(_round_gradients)
    optimizer.register_step_post_hook(_round_results)


def _round_gradients(optimizer: torch.optim.Optimizer, *_: object) -> None:
    for weight in list_stepped(optimizer):
        _round(weight.grad)


def _round_results(optimizer: torch.optim.Optimizer, *_: object) -> None:
    for weight in list_stepped(optimizer):
        if state := optimizer.state.get(weight):  # there is none if the first update was skipped
            _round(weight)
            for name in MOMENTS:
                _round(state[name])


def list_stepped(optimizer: torch.optim.Optimizer) -> Iterator[torch.Tensor]:
    """The tensors that the optimizer's present step writes."""
    for group in optimizer.param_groups:
        yield from (weight for weight in group["params"] if weight.grad is not None)


def _round(tensor: torch.Tensor) -> None:
    for part in tensor.detach().view(-1).split(SLICE):
        part.copy_(part.bfloat16())
