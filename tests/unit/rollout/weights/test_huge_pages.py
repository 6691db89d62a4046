"""A file that was cached in small pages is cached in huge ones afterwards, where the system has them for files."""

import mmap
import os

import pytest

from rollout.weights import huge_pages
from rollout.weights.huge_pages import HUGE_PAGE_BYTES, PROBE_BYTES, cache_in_huge_pages

SIZE = 3 * PROBE_BYTES


@pytest.fixture
def written(tmp_path):
    """Small writes leave small pages in the cache, which are not on the disk yet. So does a download."""
    content = os.urandom(SIZE)
    with (tmp_path / "weights").open("wb", buffering=0) as file:
        for start in range(0, SIZE, mmap.PAGESIZE):
            file.write(content[start : start + mmap.PAGESIZE])
    return tmp_path / "weights", content


def has_huge_pages(folder):
    """A file that was never written has no pages in the cache."""
    with (folder / "sparse").open("wb") as file:
        file.truncate(PROBE_BYTES)
    return huge_pages._read_pages(folder / "sparse", PROBE_BYTES) == PROBE_BYTES


def test_small_pages_are_replaced_and_the_file_stays_as_it_is(tmp_path, written):
    if not has_huge_pages(tmp_path):
        pytest.skip("this system gives a file no huge pages now")
    path, content = written
    assert cache_in_huge_pages(path) > PROBE_BYTES
    assert path.read_bytes() == content


@pytest.mark.parametrize(
    ("share", "evicted"), [(0, [PROBE_BYTES]), (1, [])], ids=["no huge pages", "in huge pages already"]
)
def test_the_whole_file_is_not_read_again_in_vain(written, monkeypatch, share, evicted):
    asked = []
    monkeypatch.setattr(huge_pages, "_read_pages", lambda path, size: share * size)
    monkeypatch.setattr(os, "posix_fadvise", lambda file, start, size, advice: asked.append(size))
    assert cache_in_huge_pages(written[0]) == share * SIZE
    assert asked == evicted


@pytest.mark.parametrize("size", [0, HUGE_PAGE_BYTES])
def test_a_small_file_is_left_alone(tmp_path, size):
    (tmp_path / "weights").write_bytes(bytes(size))
    assert cache_in_huge_pages(tmp_path / "weights") == 0
