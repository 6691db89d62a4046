"""A large model on a CPU is slow, and not hung."""

import os

import pytest

from benchmarks.generation.policy import scale_timeout


@pytest.mark.parametrize(("shard_bytes", "seconds"), [(1000, 600), (3 * 2**30, 14_400)])
def test_the_wait_for_an_answer_grows_with_the_weights(shard_bytes, seconds, tmp_path):
    for name in ("first.safetensors", "second.safetensors", "optimizer.pt"):
        (tmp_path / name).touch()
        os.truncate(tmp_path / name, shard_bytes)
    assert scale_timeout(600, tmp_path) == seconds
