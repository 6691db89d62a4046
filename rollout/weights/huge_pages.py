"""Brings a file into the page cache in huge pages, so that all processes that map it need fewer address translations.

A pass of a large model reads gigabytes of weights once, and in pages of 4 KiB it waits for the translation of their
addresses. Only speed depends on this module. Whether a file can have huge pages depends on the kernel and on the file
system, and pages that another process has mapped stay as they are.
"""

import errno
import mmap
import os
from pathlib import Path

HUGE_PAGE_BYTES = 2 << 20
PROBE_BYTES = 8 * HUGE_PAGE_BYTES
"""So much is read again to find out whether reading the whole file again would help."""
ENOUGH = 0.9
"""With this share of a file in huge pages, reading it again is not worth the time."""


def cache_in_huge_pages(path: Path) -> int:
    """Reads the file, and returns how many of its bytes are then cached in huge pages. Raises OSError."""
    size = path.stat().st_size
    if size < PROBE_BYTES:
        return 0
    cached = _read_pages(path, size)
    if cached >= ENOUGH * size:
        return cached
    # The system does not merge the small pages that an earlier reader has left in the cache.
    _evict_pages(path, PROBE_BYTES)
    if not _read_pages(path, PROBE_BYTES):
        return cached
    _evict_pages(path, size)
    return _read_pages(path, size)


def _read_pages(path: Path, size: int) -> int:
    """Reads the first `size` bytes, asking for huge pages. Returns the bytes that it got in huge pages."""
    with path.open("rb") as opened, mmap.mmap(opened.fileno(), size, access=mmap.ACCESS_READ) as mapping:
        try:
            mapping.madvise(mmap.MADV_HUGEPAGE)
        except OSError as error:
            if error.errno != errno.EINVAL:  # a kernel without huge pages
                raise
            return 0
        before = _count_huge_bytes()
        for start in range(0, size, HUGE_PAGE_BYTES):
            _ = mapping[start]
        return max(0, _count_huge_bytes() - before)


def _evict_pages(path: Path, size: int) -> None:
    with path.open("rb") as opened:
        try:
            os.fdatasync(opened.fileno())  # a fresh download is not on the disk yet, and could not be evicted
        except OSError as error:
            if error.errno not in (errno.EINVAL, errno.EROFS):  # a file system that never writes
                raise
        os.posix_fadvise(opened.fileno(), 0, size, os.POSIX_FADV_DONTNEED)


def _count_huge_bytes() -> int:
    """Of all files that this process has mapped. It is 0 where the kernel does not tell."""
    totals = Path("/proc/self/smaps_rollup")
    lines = totals.read_text(encoding="ascii").splitlines() if totals.exists() else []
    return sum(1024 * int(line.split()[1]) for line in lines if line.startswith("FilePmdMapped:"))
