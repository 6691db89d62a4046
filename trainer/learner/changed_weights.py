"""Counts the weights that the optimizer's updates change, on a sample.

It looks at the tensors that AdamW writes, which are the float32 copy where there is one. So the share tells whether
steps are rounded away, and not how many weights differ for the engines.
"""

import torch
import torch.distributed as dist

from trainer.learner.rounding import list_stepped
from trainer.learner.update import all_reduce

SAMPLED = 2**14
"""About so many of the trained weights are compared."""


class ChangedWeights:
    """Watches the steps of an optimizer. Hooks that round its results must be registered before."""

    def __init__(self, optimizer: torch.optim.Optimizer, trained: int) -> None:
        """`trained` is the number of weights with a gradient."""
        self._stride = (trained // SAMPLED) | 1  # an even one would meet the same few columns in every row
        self._before: torch.Tensor | None = None
        self._changed = self._compared = 0
        optimizer.register_step_pre_hook(self._remember)
        optimizer.register_step_post_hook(self._compare)

    def take_share(self, device: str) -> float:
        """The share that an update changed, over all ranks and all updates since the last call. Collective."""
        counts = torch.tensor([self._changed, self._compared], dtype=torch.float64)
        self._changed = self._compared = 0
        changed, compared = all_reduce(counts, dist.ReduceOp.SUM, device).tolist()
        return float(changed / compared) if compared else 0.0

    def _sample(self, optimizer: torch.optim.Optimizer) -> torch.Tensor | None:
        parts = [weight.detach().flatten()[:: self._stride] for weight in list_stepped(optimizer)]
        return torch.cat(parts) if parts else None

    def _remember(self, optimizer: torch.optim.Optimizer, *_: object) -> None:
        self._before = self._sample(optimizer)

    def _compare(self, optimizer: torch.optim.Optimizer, *_: object) -> None:
        # torch calls the hooks twice if the step of a subclass calls that of its base.
        before, self._before = self._before, None
        if before is not None and (after := self._sample(optimizer)) is not None:
            self._changed += int((after != before).sum())
            self._compared += len(before)
