"""learner.offload_optimizer for the SFT stage, which does not use DeepSpeed. Imports torch."""

from collections.abc import Iterable
from typing import Any

import torch


class HostAdamW(torch.optim.AdamW):
    """Updates copies of the weights in host memory, so its state never is on their device. The state has AdamW's
    form: a stage may go on with the other optimizer.
    """

    def __init__(self, groups: Iterable[dict[str, Any]], **settings: Any) -> None:
        groups = list(groups)
        self._copies = {one: torch.empty_like(one, device="cpu") for group in groups for one in group["params"]}
        on_host = [group | {"params": [self._copies[one] for one in group["params"]]} for group in groups]
        super().__init__(on_host, **settings)

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        assert closure is None, "a closure would compute gradients after they were copied"
        for weight, copy in self._copies.items():
            copy.copy_(weight)  # in every step, because the trainer loads checkpoints into the model
            copy.grad = None if weight.grad is None else weight.grad.cpu()
        super().step()
        for weight, copy in self._copies.items():
            weight.copy_(copy)
            copy.grad = None
