"""Gives an engine's unused memory back to the system (Linux with glibc).

vLLM fills the whole key-value cache with zeros at the start, and malloc keeps what is freed (rollout/processor.py). A
released page keeps its address, and comes back filled with zeros when it is used. So the cache takes the memory of the
blocks that were used since the last release, and `kv_cache_gib` is its limit.
"""

import ctypes
import mmap
import os
from typing import Any

import torch

_LIBC = ctypes.CDLL(None, use_errno=True)


def release(worker: Any) -> None:
    """Releases a worker's key-value cache, whose contents are lost, and what malloc has kept. An argument of vLLM's
    `collective_rpc`.
    """
    caches = (cache for cache in worker.model_runner.kv_caches if isinstance(cache, torch.Tensor))
    for storage in {one.data_ptr(): one for one in map(torch.Tensor.untyped_storage, caches)}.values():
        release_pages(storage)
    _LIBC.malloc_trim(ctypes.c_size_t(0))


def release_pages(storage: torch.UntypedStorage) -> None:
    """Releases the pages that lie wholly inside a storage. Raises OSError."""
    first = -(-storage.data_ptr() // mmap.PAGESIZE) * mmap.PAGESIZE
    size = (storage.data_ptr() + storage.nbytes() - first) // mmap.PAGESIZE * mmap.PAGESIZE
    if size > 0 and _LIBC.madvise(ctypes.c_void_p(first), ctypes.c_size_t(size), mmap.MADV_DONTNEED):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def order_blocks(pool: Any) -> None:
    """Makes vLLM's block pool give out its free blocks in the order of their addresses. Scattered blocks would bring
    back every large page.
    """
    queue = pool.free_block_queue
    queue.append_n(sorted(queue.popleft_n(queue.num_free_blocks), key=lambda block: block.block_id))
