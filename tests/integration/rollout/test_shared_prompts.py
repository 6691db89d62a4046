"""What a real engine computes for the completions of one prompt, and that they still are samples of the policy."""

import shutil
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
import ray
import torch
from transformers import AutoModelForCausalLM, LlamaConfig, LlamaForCausalLM, MistralConfig, MistralForCausalLM

from conf.schema.rollout import EngineConfig
from rollout.port import EngineSpec
from tests.support.workers.kept_worker import find_worker
from tests.support.workers.shared_prompts_rounds import sample_rounds

pytest_plugins = ["tests.support.workers.shared_ray"]
pytestmark = [pytest.mark.integration, pytest.mark.usefixtures("shared_ray")]


def sampled(policy: Path) -> dict[str, Any]:
    """The rounds of an engine with this policy, whose log-probabilities are those of transformers."""
    settings = EngineConfig(dtype="float32", kv_cache_gib=0.1, max_num_seqs=32, block_size=32)
    spec = EngineSpec(
        model=str(policy), engine=settings, max_model_len=96, seed=0, accelerator="cpu", weight_transfer="shared_memory"
    )
    worker = find_worker()
    ray.get(worker.restart.remote(spec), timeout=300)
    rounds: dict[str, Any] = ray.get(worker.apply.remote(partial(sample_rounds, policy)), timeout=300)
    models = [AutoModelForCausalLM.from_pretrained(policy, dtype=torch.float32).requires_grad_(False) for _ in range(2)]
    for layer in models[1].model.layers:
        layer.self_attn.o_proj.weight.mul_(2)
    for group in (group for found in rounds.values() for group in found["groups"]):
        for tokens, logprobs, spans in group["completions"]:
            for (first, version), (end, _) in pairwise([*spans, (len(tokens), None)]):
                ids = torch.tensor([[*group["prompt"], *tokens]])
                logits = models[version](ids).logits[0, len(group["prompt"]) - 1 : -1]
                expected = logits.log_softmax(-1).gather(1, torch.tensor(tokens)[:, None])[:, 0]
                assert (expected - torch.tensor(logprobs))[first:end].abs().max() <= 1e-4
    assert any(len(spans) == 2 for group in rounds["new weights"]["groups"] for _, _, spans in group["completions"])
    return rounds


def test_a_prompt_is_read_once_for_its_group(tiny_policy: Path) -> None:
    own, once, waiting, _ = sampled(tiny_policy).values()
    assert own["computed"] == 0 < own["together"], "an engine with the kernel does not ask vLLM's scheduler"
    assert once["together"] > 0
    assert once["computed"] == least(once["groups"])
    # A prompt is read again where its last reader had ended before the next group began.
    assert least(waiting["groups"]) <= waiting["computed"] < 1.2 * least(waiting["groups"])


def test_a_llama_has_the_fused_forward_pass(tiny_policy: Path, tmp_path: Path) -> None:
    policy = shutil.copytree(tiny_policy, tmp_path / "llama")
    sizes = {"hidden_size": 96, "intermediate_size": 64, "num_hidden_layers": 2, "num_attention_heads": 3}
    rope = {"rope_type": "llama3", "rope_theta": 100.0, "factor": 4.0, "low_freq_factor": 1.0, "high_freq_factor": 4.0}
    rope |= {"original_max_position_embeddings": 32}
    config = LlamaConfig(
        vocab_size=700,
        num_key_value_heads=1,
        initializer_range=0.2,
        rope_parameters=rope,
        **sizes,
        tie_word_embeddings=True,
    )
    torch.manual_seed(0)
    LlamaForCausalLM(config).save_pretrained(policy)
    # Only the kernel groups rows that share blocks.
    assert all(found["together"] > 0 for found in sampled(policy).values())


def test_a_block_that_a_window_has_left_is_not_copied(tiny_policy: Path, tmp_path: Path) -> None:
    policy = shutil.copytree(tiny_policy, tmp_path / "windowed")
    sizes = {"hidden_size": 64, "intermediate_size": 64, "num_hidden_layers": 2, "num_attention_heads": 2}
    config = MistralConfig(vocab_size=700, num_key_value_heads=2, sliding_window=8, initializer_range=0.2, **sizes)
    torch.manual_seed(0)
    MistralForCausalLM(config).save_pretrained(policy)
    sampled(policy)


def least(groups: list[dict]) -> int:
    """Tokens to compute: each prompt once, its last token again for every other completion, and all completions but
    their last tokens."""
    completions = [tokens for group in groups for tokens, _, _ in group["completions"]]
    prompts = {tuple(group["prompt"]) for group in groups}
    return sum(len(prompt) - 1 for prompt in prompts) + sum(len(tokens) for tokens in completions)
