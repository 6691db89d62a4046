"""The engine's side of a weight transfer, with real shared memory and vLLM's own layers."""

import os
from contextlib import closing

import pytest
import torch
from vllm.config import VllmConfig, set_current_vllm_config
from vllm.model_executor.layers.vocab_parallel_embedding import ParallelLMHead, VocabParallelEmbedding
from vllm.model_executor.model_loader.reload import record_metadata_for_reloading

from rollout.errors import WeightsSuperseded
from rollout.weights.receiver import SharedMemoryUpdateInfo, SharedMemoryWeightTransferEngine, copy_tensors
from rollout.weights.shared_memory import SharedMemorySender

pytestmark = pytest.mark.integration

SIZE = 64


class TiedModel(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.embedding = VocabParallelEmbedding(SIZE, SIZE, disable_tp=True)
        self.embedding.weight.data.zero_()
        self.head = ParallelLMHead(SIZE, SIZE, disable_tp=True).tie_weights(self.embedding)
        record_metadata_for_reloading(self)
        self.head.quant_method.process_weights_after_loading(self.head)
        self.while_loading = lambda: None

    def load_weights(self, weights):
        for name, weight in weights:
            parameter = self.get_parameter(name)
            parameter.weight_loader(parameter, weight)
            self.while_loading()


@pytest.fixture
def sender():
    with closing(SharedMemorySender(torch.float32)) as opened:
        yield opened


@pytest.fixture
def receiver(monkeypatch):
    # vLLM sets variables for its workers, which the processes of later tests must not inherit.
    monkeypatch.setattr(os, "environ", dict(os.environ))
    config = VllmConfig()
    with set_current_vllm_config(config):
        yield SharedMemoryWeightTransferEngine(None, config, torch.device("cpu"), TiedModel())


def update_weights(receiver, handle):
    receiver.start_weight_update()
    receiver.receive_weights(SharedMemoryUpdateInfo(handle))
    receiver.finish_weight_update()


def test_a_tied_output_layer_multiplies_with_the_new_embedding(sender, receiver):
    head = receiver.model.head
    for version in (1, 2):
        embedding = torch.randn(SIZE, SIZE)
        update_weights(receiver, sender.publish([("embedding.weight", embedding)], version))
        torch.testing.assert_close(head.quant_method.apply(head, torch.eye(SIZE)), embedding.T)


def test_weights_that_are_rewritten_while_they_load_are_refused(sender, receiver):
    weights = [("embedding.weight", torch.ones(SIZE, SIZE))]
    receiver.model.while_loading = lambda: sender.publish(weights, 2)
    with pytest.raises(WeightsSuperseded):
        update_weights(receiver, sender.publish(weights, 1))


def test_copied_tensors_keep_their_values_when_the_next_version_is_published(sender):
    copied = copy_tensors(sender.publish([("a", torch.ones(4))], 1))
    sender.publish([("a", torch.zeros(4))], 2)
    assert copied["a"].tolist() == [1, 1, 1, 1]
