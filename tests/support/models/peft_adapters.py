"""Adapters that PEFT itself has made and saved, and the log-probabilities of a model. Imports torch."""

from pathlib import Path
from typing import Any

import peft
import pytest
import torch
from transformers import AutoModelForCausalLM

IDS = torch.tensor([[3, 5, 9, 2, 7, 11, 30, 4]])


def use_cache(monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
    """Merged models go to this folder."""
    monkeypatch.setattr("huggingface_hub.constants.HF_ASSETS_CACHE", str(folder))
    monkeypatch.setattr("huggingface_hub.utils._cache_assets.HF_ASSETS_CACHE", str(folder))


def disturb(model: torch.nn.Module) -> None:
    """Changes every trained parameter, as a training would."""
    torch.manual_seed(1)
    with torch.no_grad():
        for parameter in model.parameters():
            if parameter.requires_grad:
                parameter.add_(0.05 * torch.randn_like(parameter))


def write_adapter(model: Any, folder: Path, **settings: Any) -> torch.Tensor:
    """Returns the log-probabilities of `model` with the adapter."""
    config = peft.LoraConfig(**{"r": 4, "lora_alpha": 12, "target_modules": "all-linear"} | settings)
    adapted = peft.get_peft_model(model, config)
    disturb(adapted)
    adapted.save_pretrained(folder)
    return compute_logprobs(adapted)


def load_float32(folder: Path) -> Any:
    return AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)


def compute_logprobs(model: Any) -> torch.Tensor:
    with torch.no_grad():
        return model.eval()(input_ids=IDS).logits.log_softmax(-1)


def distance(found: torch.Tensor, expected: torch.Tensor) -> float:
    return float((found - expected).abs().max())
