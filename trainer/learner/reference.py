"""The reference policy of a learner with adapters: its own base, so that the weights are in memory once."""

import torch
from torch import nn

from trainer.learner.packing import PackedBatch
from trainer.learner.policy import Policy


class WithoutAdapters(nn.Module):
    """`policy` as it was before its adapters were trained. Call it without gradient."""

    def __init__(self, policy: Policy) -> None:
        super().__init__()
        self._policy = policy
        self._scalings: list[dict[str, float]] = [
            vars(layer)["scaling"] for layer in policy.modules() if hasattr(layer, "lora_A")
        ]

    def forward(self, batch: PackedBatch) -> tuple[torch.Tensor, torch.Tensor]:
        # peft's own switch changes requires_grad and skips modules, whose order ZeRO-3 has recorded.
        before = [dict(scaling) for scaling in self._scalings]
        for scaling in self._scalings:
            scaling.update(dict.fromkeys(scaling, 0.0))
        try:
            logp, entropy = self._policy(batch)
        finally:
            for scaling, values in zip(self._scalings, before, strict=True):
                scaling.update(values)
        return logp, entropy
