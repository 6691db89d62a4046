"""SmolLM3 as a model of vLLM's own layers: a Llama in which some layers have no rotary embedding.

vLLM runs this architecture through transformers' modules, in which the kernel does not find its weights.
"""

from typing import Any

import torch
from torch import nn
from vllm import ModelRegistry
from vllm.model_executor.models.llama import LlamaForCausalLM


class NoRotation(nn.Module):
    """Takes the place of a layer's rotary embedding."""

    def forward(
        self, positions: torch.Tensor, query: torch.Tensor, key: torch.Tensor
    ) -> tuple[torch.Tensor, torch.Tensor]:
        return query, key


class SmolLM3ForCausalLM(LlamaForCausalLM):
    def __init__(self, *, vllm_config: Any, prefix: str = "") -> None:
        super().__init__(vllm_config=vllm_config, prefix=prefix)
        # Despite its name, the list has a 1 for each layer that rotates.
        for layer, rotates in zip(self.model.layers, self.config.no_rope_layers, strict=False):
            if not rotates:
                layer.self_attn.rotary_emb = NoRotation()


def register() -> None:
    """Makes the engines of this process use this class."""
    ModelRegistry.register_model("SmolLM3ForCausalLM", SmolLM3ForCausalLM)
