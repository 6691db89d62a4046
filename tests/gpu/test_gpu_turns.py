"""Trajectories of several turns on a GPU: the log-probabilities of a plain forward in both ways of packing."""

import pytest
import torch

from tests.support.models.tiny_qwen2 import tiny_qwen2
from tests.support.prompts.episodes import episodes, plain_logprobs
from trainer.learner.attention import flash
from trainer.learner.packing import pack_padded, pack_shared_prefix
from trainer.learner.policy import Policy

pytestmark = [
    pytest.mark.gpu,
    pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a CUDA device"),
]


@pytest.mark.parametrize(
    ("attention", "pack", "dtype", "limit"),
    [("sdpa", pack_padded, torch.float32, 1e-4), (flash.NAME, pack_shared_prefix, torch.bfloat16, 0.1)],
    ids=["padded", "shared_prefix"],
)
def test_log_probabilities_are_those_of_a_plain_forward(attention, pack, dtype, limit: float) -> None:
    torch.backends.cuda.matmul.allow_tf32 = False
    sequences = episodes()
    model = tiny_qwen2(hidden_size=128, initializer_range=0.05).to("cuda", dtype)
    with torch.no_grad():
        expected = plain_logprobs(model, sequences, temperature=0.9)
        model.set_attn_implementation(attention)
        policy = Policy(model, temperature=0.9, chunk=7)
        for batch in pack(sequences, budget=1000):
            found = policy(batch.to("cuda"))[0].split(batch.lengths)
            for member, logp in zip(batch.members, found, strict=True):
                torch.testing.assert_close(logp, expected[member], rtol=0, atol=limit)
