"""Gives the kernel a policy's adapters beside the weights below them, instead of merging the two.

An update then copies some megabytes, where a merge rewrites the whole model and rounds it. The weights never change,
so they can stay in the pages of their files, which the learner reads too (rollout/weights/mapped.py).
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import torch

from rollout.cpu.kernel import Kernel
from rollout.cpu.rounded import Adapter, RoundedMatrix
from rollout.weights.handle import LEFT, RIGHT, SharedMemoryHandle
from rollout.weights.mapped import MappedWeights

SOURCES = {
    "qkv": ("self_attn.q_proj", "self_attn.k_proj", "self_attn.v_proj"),
    "out": ("self_attn.o_proj",),
    "gate_up": ("mlp.gate_proj", "mlp.up_proj"),
    "down": ("mlp.down_proj",),
}
"""For each matrix of the kernel, the modules of a checkpoint whose rows it holds."""


def _list_matrices(kernel: Kernel) -> Iterator[tuple[int, str, Sequence[str]]]:
    """The layer and the name of each matrix, and the names of its parts in a checkpoint."""
    for layer in range(len(kernel.matrices)):
        for matrix, modules in SOURCES.items():
            yield layer, matrix, [f"model.layers.{layer}.{module}.weight" for module in modules]


def locate_rows(kernel: Kernel) -> dict[str, tuple[RoundedMatrix, int]]:
    """For each weight of a checkpoint that the kernel rounds: its matrix, and its first row there."""
    queries, keys = (kernel.model.angles.shape[1] * heads for heads in (kernel.model.heads, kernel.model.key_heads))
    firsts = {"qkv": (0, queries, queries + keys), "gate_up": (0, kernel.model.layers[0].down.shape[1])}
    return {
        name: (matrix, first)
        for layer, kind, names in _list_matrices(kernel)
        if isinstance(matrix := kernel.matrices[layer][kind], RoundedMatrix)
        for name, first in zip(names, firsts.get(kind, (0,)), strict=True)
    }


def takes_adapters(kernel: Kernel, handle: SharedMemoryHandle) -> bool:
    """Whether the handle has an adapter for every part of the kernel's matrices, and nothing else."""
    parts = [name for _, _, names in _list_matrices(kernel) for name in names]
    return {tensor.name for tensor in handle.tensors} == {name + side for name in parts for side in (LEFT, RIGHT)}


def set_adapters(kernel: Kernel, factors: Mapping[str, torch.Tensor]) -> None:
    """Replaces the kernel's adapters by those of a handle that it takes. It keeps the tensors."""
    for layer, matrix, names in _list_matrices(kernel):
        adapters, first = [], 0
        for name in names:
            adapters.append(Adapter(left=factors[name + LEFT], right=factors[name + RIGHT], first=first))
            first += len(factors[name + LEFT])
        kernel.matrices[layer][matrix].adapt(adapters)


def clear_adapters(kernel: Kernel) -> None:
    for matrices in kernel.matrices:
        for matrix in matrices.values():
            matrix.adapt(())


def share_weights(kernel: Kernel, embeddings: torch.Tensor, folder: Path) -> None:
    """Replaces the kernel's matrices and `embeddings` by views of the files in `folder`, as far as these have them in
    one piece. Raises WeightUpdateFailed and OSError.
    """
    mapped = MappedWeights(folder)
    mapped.share(embeddings, ["model.embed_tokens.weight"])
    for layer, name, parts in _list_matrices(kernel):
        matrix = kernel.matrices[layer][name]
        if mapped.share(matrix.weight, parts):
            matrix.reload()
