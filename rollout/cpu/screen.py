"""A copy of the output layer in bytes, which estimates the logits of unlikely tokens (screen.h)."""

import ctypes
from collections.abc import Sequence
from ctypes import c_float, c_long, c_void_p

import numpy as np
import torch

_INPUTS, _TOKENS, _INPUTS_BYTES = 64, 32, 72
"""Sizes in screen.h: inputs of a group, most tokens of a tile, and bytes of a rounded group."""
_LINE = 16
"""Floats between rows of logits, so that these do not compete for the same sets of the cache."""


class _Screen(ctypes.Structure):
    _fields_ = [
        *((name, c_void_p) for name in ("weights", "mean", "bytes", "scales")),
        *((name, c_long) for name in ("tokens", "width", "weight_bytes")),
        ("largest_scale", c_float),
    ]


class _Screening(ctypes.Structure):
    _fields_ = [
        *((name, c_void_p) for name in ("screen", "hidden", "reaches", "logits", "inputs", "shifts", "errors")),
        ("is_flat", c_void_p),
        ("rows", c_long),
        ("stride", c_long),
    ]


def can_screen(weight: torch.Tensor) -> bool:
    """Whether a `Screen` takes this output layer [V, H]."""
    is_matrix = weight.ndim == 2 and weight.dtype in (torch.float32, torch.bfloat16) and weight.is_contiguous()
    return weight.is_cpu and is_matrix and len(weight) % _TOKENS == 0 and weight.shape[1] % _INPUTS == 0


class Screen:
    """The copy of `weight` for a library that includes screen.h. It is out of date once the weights change."""

    def __init__(self, library: ctypes.CDLL, weight: torch.Tensor) -> None:
        assert can_screen(weight)
        self.weight = weight.detach()
        mean = torch.zeros(weight.shape[1], dtype=torch.float32)
        self._tensors = (self.weight, mean, torch.empty_like(weight, dtype=torch.uint8), mean.new_empty(len(weight)))
        self.place = _Screen(*(tensor.data_ptr() for tensor in self._tensors), *weight.shape, weight.element_size())
        library.fill_screen(ctypes.byref(self.place))


class Screening:
    """The arguments and the memory for the logits of `hidden` [N, H] float32. A row's logits become exact where they
    lie within its reach of the best one.
    """

    def __init__(self, screen: Screen, hidden: torch.Tensor, reaches: Sequence[float]) -> None:
        tokens, width = screen.weight.shape
        rows = len(reaches)
        assert (hidden.shape, hidden.dtype) == ((rows, width), torch.float32)
        self.logits = hidden.new_empty(rows, tokens + _LINE)[:, :tokens]
        self.is_flat = torch.empty(rows, dtype=torch.bool)
        """The rows with so many likely tokens that a full product is faster. They get no exact logits."""
        self._tensors = (
            hidden.contiguous(),
            torch.from_numpy(np.array(reaches, np.float32)),
            self.logits,
            torch.empty(width // _INPUTS, rows, _INPUTS_BYTES, dtype=torch.uint8),
            *hidden.new_empty(2, rows),
            self.is_flat,
        )
        addresses = (tensor.data_ptr() for tensor in self._tensors)
        self.place = _Screening(ctypes.addressof(screen.place), *addresses, rows, tokens + _LINE)
