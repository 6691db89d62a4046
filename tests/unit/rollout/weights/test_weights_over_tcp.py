"""Weights for an engine on another machine, here over the loopback address."""

from dataclasses import replace

import pytest
import torch

from rollout.errors import WeightsSuperseded
from rollout.weights import shared_memory, tcp
from rollout.weights.shared_memory import SegmentReader, SharedMemorySender, on_this_machine

WEIGHTS = torch.arange(700_000, dtype=torch.float32)


@pytest.fixture
def sender():
    made = SharedMemorySender(torch.float32, "127.0.0.1")
    yield made
    made.close()


def elsewhere(sender, version=1):
    return replace(sender.publish([("a", WEIGHTS + version)], version), machine="another")


def fetch(handle):
    with on_this_machine(handle) as copy:
        assert copy.inode != handle.inode
        memory = SegmentReader(copy).memory
    return torch.frombuffer(memory, dtype=torch.float32, offset=handle.tensors[0].offset)


def test_each_version_arrives_exactly_and_an_old_one_is_refused(sender):
    first = elsewhere(sender)
    assert torch.equal(fetch(first), WEIGHTS + 1)
    assert torch.equal(fetch(elsewhere(sender, 2)), WEIGHTS + 2)
    with pytest.raises(WeightsSuperseded, match="at version 2"):
        fetch(first)


def test_an_engine_beside_the_learner_copies_nothing(sender):
    handle = sender.publish([("a", WEIGHTS)], 1)
    with on_this_machine(handle) as same:
        assert same is handle


def test_weights_that_change_on_their_way_are_refused(sender, monkeypatch):
    handle = elsewhere(sender)

    def overtaken(source, fd, sizes):
        tcp.download(source, fd, sizes[:1])
        elsewhere(sender, 2)
        tcp.download(source, fd, sizes[1:])

    monkeypatch.setattr(shared_memory, "download", overtaken)
    with pytest.raises(WeightsSuperseded, match="at version 2"):
        fetch(handle)


def test_nothing_is_sent_without_the_token_or_after_the_end(sender):
    handle = elsewhere(sender)
    with pytest.raises(WeightsSuperseded, match="ended after 0 of"):
        fetch(replace(handle, source=replace(handle.source, token=bytes(32))))
    assert "token" not in repr(handle)
    sender.close()
    with pytest.raises(WeightsSuperseded, match="did not arrive from 127.0.0.1"):
        fetch(handle)
