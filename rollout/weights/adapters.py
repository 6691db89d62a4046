"""Makes a policy's weights from its adapters and the model's folder, in the engine's process.

Guarantees: the weights are merged as the learner merges them for a checkpoint; only the last bit of a float32 product
may differ between machines. Every update starts from the folder's files and never from the engine's weights. So no
rounding adds up, and an engine may have had any weights before: those of a checkpoint, of SFT, or of an old version.
They come in a checkpoint's form, so vLLM's loaders fuse, divide and repack them as they do at the start.

The price: each update reads the whole model from the page cache, and on a GPU copies it to the device.

vLLM's own LoRA is not used. It adds two products to every linear layer at every token, reads adapters only from a
folder, and is not seen by the kernel of rollout/cpu. In bfloat16 that kernel takes adapters itself, and nothing is
merged (rollout/cpu/adapting.py).
"""

import json
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import torch
from safetensors import SafetensorError, safe_open

from rollout.errors import WeightUpdateFailed
from rollout.weights.handle import LEFT, RIGHT, AdapterBase
from rollout.weights.merging import add_product

_SINGLE, _INDEX = "model.safetensors", "model.safetensors.index.json"


def locate_weights(folder: Path) -> dict[str, Path]:
    """The file of each tensor in a Hugging Face folder, as transformers finds it. Raises WeightUpdateFailed."""
    try:
        if (folder / _SINGLE).is_file():
            with safe_open(folder / _SINGLE, framework="pt") as file:
                return dict.fromkeys(file.keys(), folder / _SINGLE)
        files = json.loads((folder / _INDEX).read_bytes())["weight_map"]
    except (OSError, SafetensorError, ValueError, KeyError) as error:
        raise _unreadable(folder, error) from error
    return {name: folder / file for name, file in files.items()}


def merge_adapters(
    base: AdapterBase, arrived: Mapping[str, torch.Tensor], device: torch.device
) -> Iterator[tuple[str, torch.Tensor]]:
    """Every weight of the policy, one at a time. `arrived` has the factors, and the weights that the folder lacks.
    Products are computed on `device`. Raises WeightUpdateFailed.
    """
    folder = Path(base.folder)
    files = locate_weights(folder)
    dtype = {"float32": torch.float32, "bfloat16": torch.bfloat16}[base.dtype]
    try:
        with ExitStack() as stack:
            opened: dict[Path, Any] = {}
            for path in set(files.values()):
                opened[path] = stack.enter_context(safe_open(path, framework="pt"))
            for name in base.names:
                if name in arrived:
                    yield name, arrived[name]
                    continue
                weight = opened[files[name]].get_tensor(name).to(dtype)
                if name + LEFT in arrived:
                    weight = add_product(weight, arrived[name + LEFT].to(device), arrived[name + RIGHT].to(device))
                yield name, weight
    except (OSError, SafetensorError, KeyError) as error:
        raise _unreadable(folder, error) from error


def _unreadable(folder: Path, error: Exception) -> WeightUpdateFailed:
    return WeightUpdateFailed(f"the weights below the adapters cannot be read from {folder}: {error!r}")
