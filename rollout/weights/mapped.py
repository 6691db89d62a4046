"""A model's bfloat16 weights as views of its files, so that the processes of a machine hold them once between them.

The system keeps one copy of a file's pages, however many processes map it. The mappings are private: a write copies
its page, and never reaches the file. A file may be removed or replaced meanwhile, but must not be rewritten in place.
"""

import json
import mmap
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import torch

from rollout.weights.adapters import locate_weights
from rollout.weights.huge_pages import cache_in_huge_pages

_LENGTH_BYTES = 8
"""A safetensors file begins with the length of its header, which is JSON."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Place:
    file: mmap.mmap
    start: int
    end: int
    """Bytes from the beginning of the file."""


class MappedWeights:
    """The files of a Hugging Face folder that a model has been loaded from."""

    def __init__(self, folder: Path) -> None:
        """Raises WeightUpdateFailed and OSError."""
        self._places: dict[str, _Place] = {}
        for path in set(locate_weights(folder).values()):
            cache_in_huge_pages(path)
            with path.open("rb") as opened:
                file = mmap.mmap(opened.fileno(), 0, access=mmap.ACCESS_COPY)
            data = _LENGTH_BYTES + int.from_bytes(file[:_LENGTH_BYTES], "little")
            for name, entry in json.loads(file[_LENGTH_BYTES:data]).items():
                if entry.get("dtype") == "BF16":
                    start, end = entry["data_offsets"]
                    self._places[name] = _Place(file=file, start=data + start, end=data + end)

    def share(self, weight: torch.Tensor, names: Sequence[str]) -> bool:
        """Makes `weight` a view of the tensors of these names, whose rows it holds one after the other. Returns False,
        and changes nothing, unless they lie side by side in a file and have its values.
        """
        if weight.dtype != torch.bfloat16 or not all(name in self._places for name in names):
            return False
        first, last = self._places[names[0]], self._places[names[-1]]
        if first.file is not last.file or last.end - first.start != weight.nbytes or first.start % 4:
            return False
        view = torch.frombuffer(first.file, dtype=torch.bfloat16, count=weight.numel(), offset=first.start)
        if not torch.equal(view.view(torch.int16), weight.detach().flatten().view(torch.int16)):
            return False
        weight.data = view.view(weight.shape)
        return True
