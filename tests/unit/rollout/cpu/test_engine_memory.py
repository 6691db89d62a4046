"""Released pages leave the process, and their neighbours keep their contents."""

import mmap

import psutil
import pytest
import torch

from rollout.cpu.memory import UntouchedZeros, release_pages


def test_only_whole_pages_inside_a_storage_are_released() -> None:
    size, page = 2**26, mmap.PAGESIZE
    pages = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE)
    whole = torch.frombuffer(pages, dtype=torch.int8).fill_(1)
    before = psutil.Process().memory_info().rss
    release_pages(torch.frombuffer(pages, dtype=torch.int8, offset=64, count=size - 128).untyped_storage())
    assert before - psutil.Process().memory_info().rss > size / 2
    assert whole[:page].all()
    assert whole[-page:].all()
    assert not whole[page:-page].any()


@pytest.mark.parametrize("size", [0, 5, mmap.PAGESIZE + 1, 2 * mmap.PAGESIZE + 1, 100_001])
def test_untouched_zeros_are_zeros_also_in_memory_that_was_used(size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    empty = torch.empty
    monkeypatch.setattr(torch, "empty", lambda *shape, **how: empty(*shape, **how).fill_(7))
    with UntouchedZeros():
        zeros, ones = torch.zeros(size, dtype=torch.int8), torch.ones(2)
    assert (zeros.shape, zeros.dtype, int(zeros.count_nonzero())) == ((size,), torch.int8, 0)
    assert ones.tolist() == [1, 1]
