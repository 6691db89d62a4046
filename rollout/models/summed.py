"""Writes a model's weights with starter adapters added, in float32.

It holds one tensor at a time and needs no torch, so a user's first answer does not wait for that import.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from rollout.models.tensors import Stored, format_header, list_tensors

UP, DOWN = ".up", ".down"
ROWS, COLUMNS = ".row_scales", ".column_scales"
MOST_RANK = 2**24 // 128**2
"""Up to this rank, float32 holds every sum of products of int8 exactly."""


class AdapterDamaged(Exception):
    """The text says what is wrong with which adapter."""


def write_sum(adapters: Sequence[Path], base: Path, file: Path) -> None:
    """Writes the weights of the folder `base` to `file`, with the adapters of each file added in turn. Raises
    AdapterDamaged, ModelFolderMissing and OSError.
    """
    weights = list_tensors(sorted(base.glob("*.safetensors")))
    stages = [list_tensors([one]) for one in adapters]
    adapted = [{name.rpartition(".")[0] or name for name in factors} for factors in stages]
    if unknown := sorted(name for names in adapted for name in names - weights.keys()):
        raise AdapterDamaged(f"its adapter of {unknown[0]} fits no matrix")
    with file.open("wb") as opened:
        opened.write(format_header((name, replace(stored, dtype="F32")) for name, stored in weights.items()))
        for name, stored in weights.items():
            values = stored.read()
            for factors, names in zip(stages, adapted, strict=True):
                if name in names:
                    _add_product(values, name, factors)
            values.tofile(opened)


def _add_product(matrix: np.ndarray, name: str, factors: dict[str, Stored]) -> None:
    try:
        with np.errstate(all="ignore"):  # the check below names it
            matrix += _multiply(name, factors)
    except (KeyError, ValueError) as error:
        raise AdapterDamaged(f"its adapter of {name} fits no matrix") from error
    if not np.isfinite(matrix).all():
        raise AdapterDamaged(f"its adapter of {name} is not finite")


def _multiply(name: str, factors: dict[str, Stored]) -> np.ndarray:
    """The same bits on every processor, since a run knows its start by them."""
    up, down = factors[name + UP], factors[name + DOWN]
    if up.dtype != "I8":
        # einsum adds rank by rank. BLAS is far faster, but its order differs, which only whole numbers can bear.
        return np.asarray(np.einsum("ik,kj->ij", up.read(), down.read()))
    product = up.read() @ down.read()
    product *= factors[name + ROWS].read()
    product *= factors[name + COLUMNS].read()
    return np.asarray(product)
