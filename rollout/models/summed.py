"""Writes a model's weights with starter adapters added, in float32.

It holds one tensor at a time and needs no torch, so a user's first answer does not wait for that import.
"""

import json
import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from safetensors import safe_open

from rollout.preflight import read_header

UP, DOWN = ".up", ".down"
ROWS, COLUMNS = ".row_scales", ".column_scales"
MOST_RANK = 2**24 // 128**2
"""Up to this rank, float32 holds every sum of products of int8 exactly."""
_ALIGNMENT = 8
"""safetensors pads its header to a multiple of this many bytes."""


class AdapterDamaged(Exception):
    """The text says what is wrong with which adapter."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Stored:
    name: str
    file: Path
    dtype: str
    shape: tuple[int, ...]
    offset: int

    def read(self) -> np.ndarray:
        if self.dtype != "BF16":
            with safe_open(self.file, "numpy") as opened:
                return np.array(opened.get_tensor(self.name), np.float32)
        # numpy has no bfloat16, which is the upper half of a float32.
        bits = np.fromfile(self.file, "<u2", math.prod(self.shape), offset=self.offset).astype(np.uint32)
        bits <<= 16
        return bits.view(np.float32).reshape(self.shape)


def write_sum(adapters: Sequence[Path], base: Path, file: Path) -> None:
    """Writes the weights of the folder `base` to `file`, with the adapters of each file added in turn. Raises
    AdapterDamaged, ModelFolderMissing and OSError.
    """
    weights = _list_tensors(sorted(base.glob("*.safetensors")))
    stages = [_list_tensors([one]) for one in adapters]
    adapted = [{name.rpartition(".")[0] or name for name in factors} for factors in stages]
    if unknown := sorted(name for names in adapted for name in names - weights.keys()):
        raise AdapterDamaged(f"its adapter of {unknown[0]} fits no matrix")
    with file.open("wb") as opened:
        opened.write(_format_header(weights.values()))
        for name, stored in weights.items():
            values = stored.read()
            for factors, names in zip(stages, adapted, strict=True):
                if name in names:
                    _add_product(values, name, factors)
            values.tofile(opened)


def _list_tensors(files: Iterable[Path]) -> dict[str, _Stored]:
    tensors = {}
    for file in files:
        header, start, _ = read_header(file)
        header.pop("__metadata__", None)
        for name, entry in header.items():
            offset = start + entry["data_offsets"][0]
            shape = tuple(entry["shape"])
            tensors[name] = _Stored(name=name, file=file, dtype=entry["dtype"], shape=shape, offset=offset)
    return tensors


def _add_product(matrix: np.ndarray, name: str, factors: dict[str, _Stored]) -> None:
    try:
        with np.errstate(all="ignore"):  # the check below names it
            matrix += _multiply(name, factors)
    except (KeyError, ValueError) as error:
        raise AdapterDamaged(f"its adapter of {name} fits no matrix") from error
    if not np.isfinite(matrix).all():
        raise AdapterDamaged(f"its adapter of {name} is not finite")


def _multiply(name: str, factors: dict[str, _Stored]) -> np.ndarray:
    """The same bits on every processor, since a run knows its start by them."""
    up, down = factors[name + UP], factors[name + DOWN]
    if up.dtype != "I8":
        # einsum adds rank by rank. BLAS is far faster, but its order differs, which only whole numbers can bear.
        return np.asarray(np.einsum("ik,kj->ij", up.read(), down.read()))
    product = up.read() @ down.read()
    product *= factors[name + ROWS].read()
    product *= factors[name + COLUMNS].read()
    return np.asarray(product)


def _format_header(tensors: Iterable[_Stored]) -> bytes:
    entries: dict[str, object] = {"__metadata__": {"format": "pt"}}
    begin = 0
    for tensor in tensors:
        end = begin + math.prod(tensor.shape) * np.dtype(np.float32).itemsize
        entries[tensor.name] = {"dtype": "F32", "shape": tensor.shape, "data_offsets": (begin, end)}
        begin = end
    text = json.dumps(entries).encode()
    text += b" " * (-len(text) % _ALIGNMENT)
    return len(text).to_bytes(8, "little") + text
