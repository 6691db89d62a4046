"""A GPU for a process that has none. It counts the card's memory and the bytes to and from it, and refuses an operation
whose tensors are on different devices.

All tensors are on the CPU, and those of the card are marked. Small ones have real values, so losses, masks and
DeepSpeed's checks run unchanged, which torch's FakeTensor does not allow. Large ones are fake: their pages are never
touched, and an operation on them only derives the shape of its result. Kernels, streams and fragmentation are not
modelled.
"""

import mmap
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from types import SimpleNamespace
from typing import Any

import pytest
import torch
from torch.utils._pytree import tree_map_only

from tests.support.models.full_size import Counted

CARD, HOST = torch.device("cuda", 0), torch.device("cpu")
LARGE = 2**16
"""Numbers from which a tensor is fake."""
_MAP_NORESERVE = 0x4000
_FACTORIES = ("empty", "zeros", "ones", "full", "arange", "tensor", "rand", "randn", "randint")
_INDEXING = ("index", "index_put", "index_put_", "_index_put_impl_")


class WrongDevice(AssertionError):
    """CUDA or NCCL would refuse the operation."""


class FakeCard(Counted):
    def __init__(self) -> None:
        super().__init__()
        self.moved = 0
        """Bytes between card and host, in both directions."""
        self._marked: set[int] = set()
        self._target: bool | None = None
        self._last_on_card = False
        self._shapes: dict[object, Any] = {}

    @property
    def used(self) -> int:
        return sum(list(self.sizes.values()))

    def holds(self, tensor: torch.Tensor) -> bool:
        return id(tensor.untyped_storage()) in self._marked

    def require(self, what: object, arguments: object) -> None:
        """Raises WrongDevice unless all tensors among `arguments` are on the card."""
        if not all(map(self.holds, _list_tensors(arguments))):
            raise WrongDevice(f"{what} got a tensor on the host")

    def __torch_dispatch__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        kwargs = kwargs or {}
        inputs = _list_tensors((*args, *kwargs.values()))
        is_fake = any(one.numel() >= LARGE for one in inputs)
        if func.namespace == "c10d":
            if func._opname != "barrier":
                self.require(func, inputs)
            if is_fake:  # torch's fake process group really copies what it gathers
                args = tree_map_only(torch.Tensor, lambda one: one.new_empty(0), args)
            return func(*args, **kwargs)
        if func._opname in ("mm", "addmm") and len({one.dtype for one in inputs}) > 1:
            raise TypeError(f"{func} got matrices of different formats")  # meta tensors would let that pass
        is_view = func.is_view or func._opname in ("set_", "_unsafe_view")
        if is_view or func.namespace != "aten" or str(kwargs.get("device")) == "meta":
            return func(*args, **kwargs)
        on_card = self._find_device(func, inputs)
        makes_new = not inputs or func._opname.startswith(("new_", "empty"))
        if makes_new:
            is_fake = "empty" in func._opname or self._derive_shapes(func, args, kwargs).numel() >= LARGE
        if func._schema.is_mutable:
            if is_fake:
                return kwargs.get("out", args[0]) if func._schema.returns else None
            return func(*args, **kwargs)
        if is_fake:
            shapes = self._derive_shapes(func, args, kwargs)
            result = _allocate(shapes) if torch.is_tensor(shapes) else tree_map_only(torch.Tensor, _allocate, shapes)
        else:
            result = func(*args, **kwargs)
        for tensor in _list_tensors(result) if on_card else ():
            self._mark(tensor)
        return result

    def _find_device(self, func: Any, inputs: list[torch.Tensor]) -> bool:
        """Whether the result is on the card. Raises WrongDevice."""
        if self._target is not None:
            return self._target
        if not inputs:  # made by torch's C++ code, for the tensors that it is working on
            return self._last_on_card
        on_card = any(map(self.holds, inputs))
        on_host = [one for one in inputs if not self.holds(one) and one.dim()]
        if on_card and on_host:
            takes_indices = func._opname in _INDEXING and self.holds(inputs[0])
            if func._opname == "copy_":
                self.moved += next(filter(self.holds, inputs)).nbytes
            elif not takes_indices or any(one.is_floating_point() for one in on_host):
                raise WrongDevice(f"{func} got tensors on the card and on the host")
        self._last_on_card = on_card
        return on_card

    def _derive_shapes(self, func: Any, args: Any, kwargs: Any) -> Any:
        """The result as meta tensors. It is kept, because all layers ask the same."""
        key = (func, _describe((*args, *kwargs.items())))
        if key not in self._shapes:
            args, kwargs = tree_map_only(torch.Tensor, _to_meta, (args, kwargs))
            self._shapes[key] = func(*args, **kwargs | ({"device": "meta"} if "device" in kwargs else {}))
        return self._shapes[key]

    def _mark(self, tensor: torch.Tensor) -> None:
        storage = tensor.untyped_storage()
        if id(storage) not in self._marked:
            self._marked.add(id(storage))
            weakref.finalize(storage, self._marked.discard, id(storage))
        self.add(tensor)

    @contextmanager
    def _placing(self, on_card: bool) -> Iterator[None]:
        before, self._target = self._target, on_card
        try:
            yield
        finally:
            self._target = before

    def _wrap_factory(self, make: Callable[..., torch.Tensor], *, inherits: bool) -> Callable[..., torch.Tensor]:
        def factory(*args: Any, device: Any = None, **kwargs: Any) -> torch.Tensor:
            kind = torch.device(device or "cpu").type
            if kind == "meta" or (inherits and device is None):
                return make(*args, device=device, **kwargs)
            with self._placing(kind == "cuda"):
                made = make(*args, **kwargs)
            if kind == "cuda":
                self._mark(made)
            return made

        return factory

    def _move(self, tensor: torch.Tensor, *args: Any, copy: bool = False, **kwargs: Any) -> torch.Tensor:
        if args and isinstance(args[0], torch.Tensor):
            args = (args[0].device, args[0].dtype)
        device, dtype, *_ = torch._C._nn._parse_to(*args, **kwargs)
        if device is None or (device.type == "cuda") == self.holds(tensor):
            return torch._C.TensorBase.to(tensor, dtype or tensor.dtype, copy=copy)
        with self._placing(device.type == "cuda"):
            result = torch._C.TensorBase.to(tensor, dtype or tensor.dtype, copy=True)
        self.moved += (result if self.holds(result) else tensor).nbytes  # torch converts on the host
        return result

    def _to_numpy(self, tensor: torch.Tensor) -> Any:
        if self.holds(tensor):
            raise WrongDevice("numpy got a tensor on the card")
        return torch._C.TensorBase.numpy(tensor)

    def install(self, patch: pytest.MonkeyPatch) -> None:
        """Makes "cuda" mean this card in torch's Python interface. The card works inside its own `with` block."""
        for name in _FACTORIES:
            patch.setattr(torch, name, self._wrap_factory(getattr(torch, name), inherits=False))
        for name in ("empty_like", "zeros_like", "ones_like", "full_like"):
            patch.setattr(torch, name, self._wrap_factory(getattr(torch, name), inherits=True))
        members = {
            "device": property(lambda one: CARD if self.holds(one) else torch._C.TensorBase.device.__get__(one)),
            "is_cuda": property(self.holds),
            "is_cpu": property(lambda one: one.device == HOST),
            "to": lambda one, *args, **kwargs: self._move(one, *args, **kwargs),
            "cpu": lambda one: self._move(one, HOST),
            "numpy": lambda one: self._to_numpy(one),
            "new_tensor": lambda one, values: torch.tensor(values, dtype=one.dtype, device=one.device),
        }
        for name, member in members.items():
            patch.setattr(torch.Tensor, name, member, raising=False)
        patch.setattr(torch.cuda, "max_memory_allocated", lambda: self.peak)
        _patch_runtime(patch)


def _patch_runtime(patch: pytest.MonkeyPatch) -> None:
    for name in (
        "synchronize",
        "set_device",
        "reset_peak_memory_stats",
        "ipc_collect",
        "get_rng_state",
        "set_rng_state",
    ):
        patch.setattr(torch.cuda, name, lambda *_: None)
    patch.setattr(torch.cuda, "current_device", lambda: 0)
    patch.setattr(torch.accelerator, "current_device_index", lambda: 0)
    patch.setattr(torch.cuda, "get_device_properties", lambda _: SimpleNamespace(uuid="fake", major=8, minor=0))
    patch.setattr(torch.cuda, "Stream", lambda device: SimpleNamespace(synchronize=lambda: None))
    patch.setattr(torch.cuda, "stream", nullcontext)
    start, is_enabled, get_dtype = torch.autocast.__init__, torch.is_autocast_enabled, torch.get_autocast_dtype
    patch.setattr(torch.autocast, "__init__", lambda one, device_type, **kwargs: start(one, "cpu", **kwargs))
    patch.setattr(torch, "is_autocast_enabled", lambda *_: is_enabled("cpu"))
    patch.setattr(torch, "get_autocast_dtype", lambda _: get_dtype("cpu"))


def _list_tensors(values: object) -> list[torch.Tensor]:
    """torch's tree_leaves would take most of a rehearsal's time."""
    if isinstance(values, tuple | list):
        return [tensor for value in values for tensor in _list_tensors(value)]
    return [values] if isinstance(values, torch.Tensor) else []


def _describe(value: object) -> object:
    if isinstance(value, tuple | list):
        return tuple(map(_describe, value))
    return (value.shape, value.stride(), value.dtype) if isinstance(value, torch.Tensor) else (type(value), value)


def _to_meta(tensor: torch.Tensor) -> torch.Tensor:
    return torch.empty_strided(tensor.shape, tensor.stride(), dtype=tensor.dtype, device="meta")


def _allocate(meta: torch.Tensor) -> torch.Tensor:
    """Zeros of that shape. A large tensor takes addresses, and no memory."""
    if meta.numel() < LARGE:
        return torch.empty_strided(meta.shape, meta.stride(), dtype=meta.dtype).zero_()
    pages = mmap.mmap(-1, meta.untyped_storage().nbytes(), flags=mmap.MAP_PRIVATE | _MAP_NORESERVE)
    return torch.frombuffer(pages, dtype=meta.dtype).as_strided_(meta.shape, meta.stride())
