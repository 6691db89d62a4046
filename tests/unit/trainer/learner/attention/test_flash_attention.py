"""The GPU's attention with dense float64 kernels in place of the device's: which tokens see which, and the merge."""

import pytest
import torch
from torch.nn import functional

from tests.support.models.dense_kernels import dense_backward, dense_forward
from tests.support.models.shared_row import Lengths, shared_row
from tests.support.models.tiny_qwen2 import tiny_qwen2
from trainer.learner.attention import flash
from trainer.learner.policy import Policy


def test_a_policy_on_flash_attention_has_the_log_probabilities_of_full_attention(monkeypatch) -> None:
    monkeypatch.setattr(flash, "_FORWARD", dense_forward)
    batch, visible = shared_row([(4, [6, 2]), (9, [1]), (2, [5, 5, 3])])
    model = tiny_qwen2()
    model.set_attn_implementation(flash.NAME)
    with torch.no_grad():
        found, _ = Policy(model, temperature=1.0, chunk=8)(batch)
        model.set_attn_implementation("sdpa")
        mask = torch.zeros(visible.shape).masked_fill(~visible, -torch.inf)[None, None]
        logits = model(input_ids=batch.input_ids, position_ids=batch.position_ids, attention_mask=mask).logits[0]
    expected = logits[batch.predict].log_softmax(-1).gather(1, batch.targets[:, None])[:, 0]
    torch.testing.assert_close(found, expected[batch.source], rtol=1e-4, atol=1e-5)


@pytest.mark.parametrize("queries", [5, 2048])
@pytest.mark.parametrize("lengths", [[(5, [3])], [(7, [3, 5, 4])], [(4, [6, 2]), (9, [1]), (2, [5, 5, 3])]])
def test_values_and_gradients_are_those_of_one_softmax(monkeypatch, lengths: Lengths, queries: int) -> None:
    monkeypatch.setattr(flash, "_FORWARD", dense_forward)
    monkeypatch.setattr(flash, "_BACKWARD", dense_backward)
    monkeypatch.setattr(flash, "QUERIES", queries)
    monkeypatch.setattr(flash, "SHARED_KEYS", 2 * queries)
    batch, visible = shared_row(lengths)
    assert batch.layout is not None
    generator = torch.Generator().manual_seed(0)
    inputs = [
        torch.randn(1, heads, len(visible), 8, generator=generator, dtype=torch.float64, requires_grad=True)
        for heads in (4, 2, 2)
    ]
    upstream = torch.randn(1, len(visible), 4, 8, generator=generator, dtype=torch.float64)
    expected = functional.scaled_dot_product_attention(*inputs, attn_mask=visible, scale=0.3, enable_gqa=True)
    found, _ = flash.flash_attention(
        torch.nn.Identity(), *inputs, None, 0.3, prefix_row=flash.row_of(batch.layout, torch.device("cpu"))
    )
    torch.testing.assert_close(found, expected.transpose(1, 2))
    gradients = (torch.autograd.grad(out, inputs, upstream) for out in (found, expected.transpose(1, 2)))
    torch.testing.assert_close(*gradients, rtol=1e-5, atol=1e-6)
