"""Loads a model's weights as integers, in the layout of products.h."""

import ctypes
import mmap
from collections.abc import Mapping, Sequence
from contextlib import suppress

import numpy as np

from rollout.errors import ModelFolderMissing, NotEnoughMemory
from rollout.native.library import (
    NO_MEMORY,
    NOT_FINITE,
    UNREADABLE,
    Layer,
    Matrix,
    Network,
    Output,
    Source,
    read_constant,
)
from rollout.native.shape import Shape
from rollout.native.tensors import EMBEDDING, FINAL_NORM, FORMATS, OUTPUT, Tensor

_REGION = 64 * 2**20
"""Least bytes that are asked of the system at once, so that they come as huge pages."""
_LOWEST = -3.0e38
"""The logit of the outputs that fill up the last tile."""


def allocate(size: int) -> np.ndarray:
    """Zeroed bytes, which take memory only once they are written. Raises NotEnoughMemory."""
    try:
        region = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE)
    except OSError as error:
        raise NotEnoughMemory(f"the engine got no further {size / 2**20:,.0f} MiB of memory: {error}") from error
    if (advice := vars(mmap).get("MADV_HUGEPAGE")) is not None:
        with suppress(OSError):  # a kernel without huge pages
            region.madvise(advice)
    return np.frombuffer(region, np.uint8)


class Weights:
    """Owns all memory that `network` points to."""

    def __init__(self, library: ctypes.CDLL, pool: int, shape: Shape, tensors: Mapping[str, Tensor]) -> None:
        """Raises ModelFolderMissing, NotEnoughMemory and OSError."""
        self._library, self._pool, self._tensors = library, pool, tensors
        self._lanes, self.group = read_constant(library, "lanes"), read_constant(library, "group_inputs")
        self._arrays: list[np.ndarray] = []
        self._free = np.empty(0, np.uint8)
        self._layers = (Layer * shape.layers)(*(self._load_layer(shape, n) for n in range(shape.layers)))
        shift = _average_rows(tensors[EMBEDDING])
        tied = OUTPUT not in tensors
        self.output = self._load_output(shape, tensors[EMBEDDING if tied else OUTPUT], shift if tied else None)
        self.network = Network(
            pool=pool,
            layers=ctypes.addressof(self._layers),
            layer_count=shape.layers,
            hidden=shape.hidden,
            heads=shape.heads,
            key_heads=shape.key_heads,
            head_size=shape.head_size,
            epsilon=shape.epsilon,
            embedding=self.output.matrix if tied else self._load_matrix([EMBEDDING], shift=shift),
            output=ctypes.addressof(self.output),
            embedding_shift=self._keep(shift),
            final_norm=self._load_vector(FINAL_NORM),
            frequencies=self._keep(np.array(shape.frequencies, np.float32)),
        )

    def _load_layer(self, shape: Shape, number: int) -> Layer:
        layer = f"model.layers.{number}."
        return Layer(
            qkv=self._load_matrix([f"{layer}self_attn.{one}_proj.weight" for one in "qkv"]),
            out=self._load_matrix([f"{layer}self_attn.o_proj.weight"]),
            gate_up=self._load_matrix([f"{layer}mlp.gate_proj.weight", f"{layer}mlp.up_proj.weight"], gated=True),
            down=self._load_matrix([f"{layer}mlp.down_proj.weight"]),
            attention_norm=self._load_vector(f"{layer}input_layernorm.weight"),
            mlp_norm=self._load_vector(f"{layer}post_attention_layernorm.weight"),
            query_norm=self._load_vector(f"{layer}self_attn.q_norm.weight"),
            key_norm=self._load_vector(f"{layer}self_attn.k_norm.weight"),
            rotates=number not in shape.unrotated,
        )

    def _load_vector(self, name: str) -> int | None:
        return self._keep(self._tensors[name].read()) if name in self._tensors else None

    def _load_output(self, shape: Shape, tensor: Tensor, shift: np.ndarray | None) -> Output:
        """A vector that all rows share changes no probability, and would only take up their bits. So it is left out."""
        shift, columns = _average_rows(tensor) if shift is None else shift, 2 * self._lanes
        bias = np.zeros(-(-shape.vocabulary // columns) * columns, np.float32)
        bias[shape.vocabulary :] = _LOWEST
        output = Output(matrix=self._make_matrix(bias, shape.hidden), screen_scales=self._keep(np.zeros_like(bias)))
        source = Source(spread=1, shift=shift.ctypes.data)
        if read_constant(self._library, "has_screen"):
            output.screen_weights = self._reserve(len(bias) * output.matrix.depth * self.group // 2)
            source.output = ctypes.addressof(output)
        self._read(tensor, source, output.matrix)
        return output

    def _load_matrix(self, names: Sequence[str], *, gated: bool = False, shift: np.ndarray | None = None) -> Matrix:
        """The tensors' rows one after the other, or for `gated` in turns of one vector each."""
        parts, lanes = [self._tensors[name] for name in names], self._lanes
        rows, width = [part.shape[0] for part in parts], parts[0].shape[1]
        tiles = -(-rows[0] // lanes) if gated else -(-sum(rows) // (2 * lanes))
        bias = np.zeros(tiles * 2 * lanes, np.float32)
        matrix, shift = self._make_matrix(bias, width), np.zeros(width, np.float32) if shift is None else shift
        for number, part in enumerate(parts):
            first, spread = (number * lanes, 2) if gated else (sum(rows[:number]), 1)
            self._read(part, Source(first=first, spread=spread, shift=shift.ctypes.data), matrix)
            if (stored := self._tensors.get(part.name.removesuffix("weight") + "bias")) is not None:
                row = np.arange(rows[number])
                bias[first + row // lanes * spread * lanes + row % lanes] = stored.read()
        return matrix

    def _make_matrix(self, bias: np.ndarray, width: int) -> Matrix:
        tiles, depth = len(bias) // (2 * self._lanes), -(-width // self.group)
        groups = self._reserve(tiles * depth * read_constant(self._library, "group_bytes"))
        return Matrix(groups=groups, bias=self._keep(bias), tiles=tiles, depth=depth)

    def _read(self, tensor: Tensor, source: Source, matrix: Matrix) -> None:
        source.rows, source.width = tensor.shape
        source.offset, source.format = tensor.offset, list(FORMATS).index(tensor.format)
        with tensor.file.open("rb", buffering=0) as file:
            source.file = file.fileno()
            outcome = self._library.read_matrix(self._pool, ctypes.byref(matrix), ctypes.byref(source))
        if outcome == NO_MEMORY:
            raise NotEnoughMemory(f"the engine got no memory to read {tensor.name}")
        if outcome == UNREADABLE:
            raise ModelFolderMissing(f"{tensor.name} cannot be read from {tensor.file}")
        if outcome == NOT_FINITE:
            raise ModelFolderMissing(f"{tensor.name} in {tensor.file} is damaged: it has weights that are not finite")

    def _reserve(self, size: int) -> int:
        """The address of zeroed bytes. Matrices follow each other in the order of their use."""
        size = -(-size // 64) * 64  # whole lines of the cache
        if size > len(self._free):
            self._free = allocate(max(size, _REGION))
        taken, self._free = self._free[:size], self._free[size:]
        return self._keep(taken)

    def _keep(self, array: np.ndarray) -> int:
        self._arrays.append(array)
        return array.ctypes.data


def _average_rows(tensor: Tensor) -> np.ndarray:
    """The mean of some rows from all over the tensor."""
    rows = tensor.shape[0]
    return np.mean([tensor.read(first, 1)[0] for first in range(0, rows, max(1, rows // 256))], axis=0)
