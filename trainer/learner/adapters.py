"""Publishes a policy as its adapters, which each engine merges into the model's folder (rollout/weights/adapters.py).

A weight that the folder has under another name, as old checkpoints of GPT-2 do, cannot be found by an engine. It
travels whole and merged, beside the adapters of the others.
"""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import torch
from torch import nn

from rollout.weights.adapters import locate_weights
from rollout.weights.handle import LEFT, RIGHT, AdapterBase, SharedMemoryHandle
from trainer.learner.policy import adapted_layers, factors_of, merged, persistent_buffers, plain_name, whole_layers
from trainer.weights.sender import NamedTensors, WeightSender


def gathered_adapters(model: nn.Module, folder: Path, *, sharded: bool) -> Iterator[tuple[str, torch.Tensor]]:
    """What an engine needs beside `folder`, from which the model was loaded. Collective with `sharded`, like
    `gathered_weights`, but weights that the folder has are not gathered. Raises WeightUpdateFailed.
    """
    stored, layers = locate_weights(folder).keys(), adapted_layers(model)
    for named in whole_layers(model, sharded=sharded, wanted=lambda name: plain_name(name) not in stored):
        yield from merged(model, named)
        for name, _ in named:
            weight = name.partition(".lora_B.")[0] + ".weight"
            if ".lora_B." in name and weight in stored:
                left, right = factors_of(layers[weight])
                yield weight + LEFT, left
                yield weight + RIGHT, right
    yield from ((name, buffer) for name, buffer in persistent_buffers(model) if name not in stored)


def publish_adapters(
    sender: WeightSender, adapters: NamedTensors, version: int, *, model: nn.Module, folder: str
) -> SharedMemoryHandle:
    """Offers the `gathered_adapters` of a model. `folder` is the model's, by its path on the driver's machine."""
    handle = sender.publish(adapters, version)
    assert isinstance(handle, SharedMemoryHandle), "adapters travel by shared memory (rollout/weights/transport.py)"
    weights = [plain for name, _ in model.named_parameters() if (plain := plain_name(name)) is not None]
    buffers = [name for name, _ in persistent_buffers(model)]
    first = next(iter(adapted_layers(model).values()))
    dtype = str(first.base_layer.weight.dtype).removeprefix("torch.")
    return replace(handle, base=AdapterBase(folder=folder, names=(*weights, *buffers), dtype=dtype))
