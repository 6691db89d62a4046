"""Copies of float32 weights as integers of 13 bits, for the kernel that multiplies these (rounded.h)."""

import ctypes
import weakref
from collections.abc import Sequence
from ctypes import c_long, c_void_p

import torch

from rollout.cpu.screen import Screen, Screening, can_screen

GROUP = 64
"""Inputs that share a scale. The inputs of a matrix are a multiple of this."""
REACH = 9.0
"""A token gets its exact logit if its log-probability may be within so many nats of the best."""


class _Matrix(ctypes.Structure):
    _fields_ = [("groups", c_void_p), ("bias", c_void_p), ("tiles", c_long), ("depth", c_long)]


def rounds_weights(library: ctypes.CDLL) -> bool:
    """Whether a kernel was compiled for rounded weights."""
    return bool(ctypes.c_int.in_dll(library, "rounds_weights").value)


class ThreadPool:
    """The threads of such a kernel. They end with this object. Raises MemoryError."""

    def __init__(self, library: ctypes.CDLL, threads: int) -> None:
        self.library = library
        library.open_pool.restype = c_void_p
        self.address = c_void_p(library.open_pool(c_long(threads)))
        if not self.address:
            raise MemoryError("no memory for the threads of the sampling kernel")
        # At the exit, another thread may still be in a pass.
        weakref.finalize(self, library.close_pool, self.address).atexit = False


class RoundedMatrix:
    """The rounded copy of weights [out, in]. With `gated`, the first half of the outputs is the gate of the second."""

    def __init__(
        self, pool: ThreadPool, weight: torch.Tensor, *, bias: torch.Tensor | None = None, gated: bool = False
    ) -> None:
        assert weight.is_contiguous()
        assert weight.dtype == torch.float32
        assert weight.shape[1] % GROUP == 0
        self.weight = weight
        self._pool = pool
        self._bias = bias
        self._gated = gated
        tile_outputs = c_long.in_dll(pool.library, "tile_outputs").value
        group_bytes = c_long.in_dll(pool.library, "group_bytes").value
        tiles, depth = -(-len(weight) // tile_outputs), weight.shape[1] // GROUP
        self._groups = torch.zeros(tiles * depth * group_bytes, dtype=torch.uint8)
        self._padded_bias = weight.new_zeros(tiles * tile_outputs)
        self.place = _Matrix(self._groups.data_ptr(), self._padded_bias.data_ptr(), tiles, depth)
        self.reload()

    def adapt(self, adapters: Sequence[object]) -> None:
        assert not adapters, "adapters are merged into float32 weights"

    def reload(self) -> None:
        """Must be called after the weights or the bias have changed."""
        self._pool.library.round_matrix(
            self._pool.address,
            ctypes.byref(self.place),
            c_void_p(self.weight.data_ptr()),
            None if self._bias is None else c_void_p(self._bias.data_ptr()),
            c_long(len(self.weight)),
            c_long(self._gated),
        )

    def project(self, hidden: torch.Tensor) -> torch.Tensor:
        """Multiplies `hidden` [N, in] float32, and returns [N, out]. Raises MemoryError."""
        assert (hidden.dtype, hidden.shape[1]) == (torch.float32, self.weight.shape[1])
        hidden = hidden.contiguous()
        logits = hidden.new_empty(len(hidden), len(self._padded_bias))
        rows = (c_void_p(hidden.data_ptr()), c_long(len(hidden)))
        if self._pool.library.project(self._pool.address, ctypes.byref(self.place), *rows, c_void_p(logits.data_ptr())):
            raise MemoryError("no memory for the output layer")
        return logits[:, : len(self.weight)]


class RoundedHead:
    """The output layer [V, H]. Each of its two copies is made when it is first needed."""

    def __init__(self, pool: ThreadPool, weight: torch.Tensor) -> None:
        self.weight = weight
        self._pool = pool
        self._matrix: RoundedMatrix | None = None
        self._screen: Screen | None = None

    def reload(self) -> None:
        """Must be called after the weights have changed."""
        self._matrix = self._screen = None

    def project(self, hidden: torch.Tensor) -> torch.Tensor:
        """Returns equally precise logits for all tokens, as a grammar or a penalty needs them. Raises MemoryError."""
        if self._matrix is None:
            self._matrix = RoundedMatrix(self._pool, self.weight)
        return self._matrix.project(hidden)

    def screen(self, hidden: torch.Tensor, temperatures: Sequence[float]) -> torch.Tensor:
        """Returns logits that are only estimates for the tokens that are unlikely at a row's temperature."""
        if not can_screen(self.weight):
            return self.project(hidden)
        if self._screen is None:
            self._screen = Screen(self._pool.library, self.weight)
        screening = Screening(self._screen, hidden, [REACH * temperature for temperature in temperatures])
        self._pool.library.screen_logits(self._pool.address, ctypes.byref(screening.place))
        is_flat = screening.is_flat.numpy()
        if is_flat.any():
            screening.logits.numpy()[is_flat] = self.project(torch.from_numpy(hidden.numpy()[is_flat])).numpy()
        return screening.logits
