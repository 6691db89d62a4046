"""The sender that lends the learner's own weights, on a fake card. A handle is the exported tensor itself."""

import pytest
import torch

from tests.support.models.fake_card import FakeCard
from trainer.weights import gpu


def test_handles_show_the_newest_weights_and_are_renewed_only_when_a_weight_moves():
    with pytest.MonkeyPatch.context() as patch, FakeCard() as card:
        card.install(patch)
        patch.setattr(gpu, "reduce_tensor", lambda tensor: (card.require("IPC", tensor), tensor))
        weights = {"matrix": torch.ones(4, dtype=torch.bfloat16, device="cuda"), "buffer": torch.ones(2, device="cuda")}
        sender, before = gpu.InPlaceIpcSender(torch.bfloat16), card.used
        first = sender.publish(weights.items(), 1)
        assert card.used - before == 4  # the buffer in bfloat16

        for tensor in weights.values():
            tensor.add_(1)
        second = sender.publish(weights.items(), 2)
        assert (first.version, second.version) == (1, 2)
        assert second.handles is first.handles
        assert [handle["fake"].tolist() for handle in second.handles] == [[2] * 4, [2] * 2]

        weights["matrix"] = weights["matrix"] + 1
        assert sender.publish(weights.items(), 3).handles[0]["fake"].tolist() == [3] * 4
