"""The operations that the share of the matrix peak counts, against those that torch counts in a step."""

import pytest
from torch.utils.flop_counter import FlopCounterMode

from measure.throughput.sft_peak import count_flops
from rollout.shape import from_config
from tests.support.models.tiny_qwen2 import tiny_qwen2
from trainer.learner.attention import prefix
from trainer.learner.frozen import freeze
from trainer.learner.fused import fuse
from trainer.learner.policy import Policy
from trainer.sft.example import Example
from trainer.sft.packing import packed
from trainer.sft.repeats import keep_lower_outputs


@pytest.mark.parametrize(("parts", "first", "layer_passes"), [(("embeddings", "mlp"), 1, 1 + 2 * 2 * 3), ((), 0, 18)])
def test_the_counted_products_are_those_that_two_epochs_compute(parts, first: int, layer_passes: int) -> None:
    model = tiny_qwen2(num_hidden_layers=3)
    model.config._attn_implementation = prefix.NAME
    fuse(model, "cpu")
    freeze(model, parts, first)
    policy = Policy(model, temperature=1.0, chunk=100)
    texts = [((1, 2, 3, 4, 5, 6), 4), ((1, 2, 7, 8, 9), 3)]
    examples = [Example(input_ids=ids, prompt_tokens=prompt) for ids, prompt in texts]
    (batch,) = packed(examples, "shared_prefix", budget=100)
    with keep_lower_outputs(policy, examples, [[0, 1], [0, 1]]), FlopCounterMode(display=False) as counter:
        for _ in range(2):
            policy(batch)[0].sum().backward()
    done = counter.get_flop_counts()["Global"]
    linear = sum(count for operation, count in done.items() if str(operation) in ("aten.mm", "aten.addmm"))
    # The tree's seven tokens see 1 + 2 + (3 + 4 + 5) + (3 + 4) keys, each at 4 operations for each of 32 numbers.
    attention = layer_passes * 22 * 4 * 32
    shape = from_config(model.config.to_dict())
    assert count_flops(shape, (parts, first), [texts, texts], lower_once=True) == linear + attention
