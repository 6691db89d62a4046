"""Released pages leave the process, and their neighbours keep their contents."""

import mmap

import psutil
import torch

from rollout.cpu.memory import release_pages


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
