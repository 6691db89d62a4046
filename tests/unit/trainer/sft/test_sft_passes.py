"""An SFT stage that runs out of memory learns what an undisturbed one does."""

import random

import pytest
import torch

from conf.schema.learner import LearnerConfig
from conf.schema.stages import SftConfig
from tests.support.models.failed_allocations import inject_failure
from tests.support.models.tiny_qwen2 import tiny_qwen2
from tests.support.prompts.sft_question import question
from trainer.batch.pass_limit import PassTrial
from trainer.learner.memory import run_if_it_fits
from trainer.learner.policy import Policy
from trainer.learner.spec import SequenceDoesNotFit
from trainer.sft.base_model import train_tokenizer
from trainer.sft.progress import LoweredLimit, MemoryChannel
from trainer.sft.trainer import fine_tune

EXAMPLES = [question(random.Random(seed), 1) for seed in range(8)]
LONGEST = max(len(example.input_ids) for example in EXAMPLES)


def train(place, *failure, **channel):
    """Returns the weights, the messages to the run, and the tokens of each pass. A step has two passes."""
    policy = Policy(tiny_qwen2(attn_implementation="sdpa"), temperature=1.0, chunk=16)
    messages, sizes = [], []
    policy.register_forward_pre_hook(lambda _, arguments: sizes.append(arguments[0].forwarded))
    if failure:
        inject_failure(policy, *failure)
    fine_tune(
        policy,
        train_tokenizer(["SELECT"], 300, 512),
        EXAMPLES,
        [range(8)] * 3,
        config=SftConfig(packing="padded", learning_rate=1e-3),
        learner=LearnerConfig(dtype="float32", micro_batch_tokens=4 * LONGEST),
        place=place,
        seed=0,
        gpu=False,
        report=lambda progress: None,
        memory=MemoryChannel(send=messages.append, **channel),
    )
    # The gradient of the keys' bias is all rounding, of which AdamW makes whole steps.
    weights = {name: weight for name, weight in policy.named_parameters() if not name.endswith("k_proj.bias")}
    return weights, messages, sizes


@pytest.fixture(scope="module")
def undisturbed(tmp_path_factory):
    return train(tmp_path_factory.mktemp("sft"))[0]


@pytest.mark.parametrize("phase", ["forward", "backward"])
def test_the_step_is_repeated_in_passes_of_half_the_size(phase, undisturbed, tmp_path):
    weights, messages, sizes = train(tmp_path, phase)
    torch.testing.assert_close(weights, undisturbed, rtol=0, atol=2e-5)
    assert messages == [LoweredLimit(tokens=2 * LONGEST)]
    assert (sizes[0], max(sizes[2:])) == (4 * LONGEST, 2 * LONGEST)


def test_a_saved_limit_holds_from_the_first_step_and_refuses_no_example(tmp_path):
    _, messages, sizes = train(tmp_path, limit=3)
    assert (messages, max(sizes)) == ([], LONGEST)


def test_it_stops_when_one_example_does_not_fit(tmp_path):
    with pytest.raises(SequenceDoesNotFit, match=f"a single sequence of {LONGEST} tokens"):
        train(tmp_path, "backward", range(100))


def test_the_trial_changes_no_bit_of_the_result(undisturbed, tmp_path):
    weights, messages, _ = train(tmp_path, tries_largest=True)
    torch.testing.assert_close(weights, undisturbed, rtol=0, atol=0)
    assert messages == [PassTrial(tokens=4 * LONGEST, peak_bytes=0, limit=None)]


def test_a_real_failed_allocation_is_caught_and_no_other_error():
    assert run_if_it_fits(lambda: torch.empty(2**58)) is None
    with pytest.raises(RuntimeError, match="size of tensor"):
        run_if_it_fits(lambda: torch.ones(2) + torch.ones(3))
