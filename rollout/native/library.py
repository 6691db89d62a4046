"""Compiles model.c, and mirrors its structures and functions for ctypes."""

import ctypes
from collections.abc import Sequence
from ctypes import c_double, c_float, c_int, c_long, c_void_p
from functools import cache
from pathlib import Path
from typing import Any

from rollout.cpu.compiler import compile_source

SOURCE = Path(__file__).with_name("model.c")
DONE, NO_MEMORY, UNREADABLE, NOT_FINITE = range(4)
"""What the functions return."""


def _name_fields(kind: Any, names: str) -> list[tuple[str, Any]]:
    return [(name, kind) for name in names.split()]


class Matrix(ctypes.Structure):
    _fields_ = _name_fields(c_void_p, "groups bias") + _name_fields(c_long, "tiles depth")


class Output(ctypes.Structure):
    _fields_ = _name_fields(Matrix, "matrix") + _name_fields(c_void_p, "screen_weights screen_scales")


class Ranking(ctypes.Structure):
    _fields_ = _name_fields(c_long, "most") + _name_fields(c_void_p, "tokens logprobs tiles")


class Source(ctypes.Structure):
    _fields_ = _name_fields(c_long, "file offset format rows width first spread") + _name_fields(
        c_void_p, "shift output"
    )


class Layer(ctypes.Structure):
    _fields_ = (
        _name_fields(Matrix, "qkv out gate_up down")
        + _name_fields(c_void_p, "attention_norm mlp_norm query_norm key_norm")
        + _name_fields(c_long, "rotates")
    )


class Network(ctypes.Structure):
    """`struct model`."""

    _fields_ = (
        _name_fields(c_void_p, "pool layers")
        + _name_fields(c_long, "layer_count hidden heads key_heads head_size")
        + _name_fields(c_double, "epsilon")
        + _name_fields(Matrix, "embedding")
        + _name_fields(c_void_p, "output embedding_shift final_norm frequencies")
    )


class Slots(ctypes.Structure):
    """`struct cache`."""

    _fields_ = _name_fields(c_void_p, "keys values parents positions") + _name_fields(c_long, "slots")


_FUNCTIONS: dict[str, tuple[Any, list[Any]]] = {
    "open_pool": (c_void_p, [c_long]),
    "close_pool": (None, [c_void_p]),
    "read_matrix": (c_int, [c_void_p] * 3),
    "run_pass": (c_int, [*[c_void_p] * 4, c_long, c_long, c_void_p, c_void_p]),
    "rank_tokens": (c_int, [*[c_void_p] * 4, c_float, c_void_p]),
}


@cache
def load_library(machine: str = "native", flags: Sequence[str] = ()) -> ctypes.CDLL:
    """ctypes releases the GIL during each of its calls. Raises NotCompiled."""
    library = compile_source(SOURCE, machine=machine, flags=("-pthread", *flags))
    for name, (result, arguments) in _FUNCTIONS.items():
        function = getattr(library, name)
        function.restype, function.argtypes = result, arguments
    return library


def read_constant(library: ctypes.CDLL, name: str) -> int:
    """A size that depends on the processor for which the library was compiled."""
    return c_long.in_dll(library, name).value
