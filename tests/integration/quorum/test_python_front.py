"""The examples of docs/python.md as printed, and quorum.reward_function in a step of TRL's GRPOTrainer."""

import json
import re

import pytest

import quorum
from tests.support.databases.dogs import write_dogs
from tests.support.models.tiny_qwen2 import tiny_qwen2
from tests.support.paths import read_programs
from trainer.sft.cache import stages

pytestmark = pytest.mark.integration


def test_the_examples_run_as_printed_beside_the_users_own_modules(runs, examples, script):
    on_a_cluster = read_programs("docs/jobs.md")  # tests/integration/measure/test_service_on_hosts.py runs these
    on_a_cluster += read_programs("docs/housekeeping.md")  # and test_housekeeping.py these
    assert [name for name in quorum.__all__ if f"quorum.{name}" not in examples + on_a_cluster] == []
    assert script.returncode == 0, script.stdout[-2000:] + script.stderr[-4000:]
    lines = script.stdout.splitlines()
    assert lines[:2] == re.findall(r"^print\(.*\)  # (.*)", examples, re.MULTILINE)
    run, measured = runs.place / "runs/quickstart", runs.place / "measured"
    accuracy = json.loads((run / "summary.json").read_text())["greedy_ex_after"]
    assert f"{run} {run}/checkpoints/step-{runs.steps:06d}/policy {accuracy}" in lines
    assert f"{measured} {json.loads((measured / 'scores.json').read_text())['totals']['exec']['mean']}" in lines
    assert len(stages(runs.place / "sft")) == 1
    assert (runs.place / "trl/checkpoint-1").is_dir()
    assert lines[-1].startswith("pipeline.steps")


GOLD = "SELECT count(*) FROM dog"
WORTH = {GOLD: 2.0, "SELECT max(age) FROM dog": 1.0, "woof": 0.0, "<end>": 0.0}
"""A vocabulary in which one token is a whole answer, so that a random model earns different rewards."""


@pytest.mark.parametrize("prompt", ["woof", [{"role": "user", "content": "woof"}]], ids=["text", "messages"])
def test_trl_takes_a_step_with_our_rewards(prompt, tmp_path):
    import torch
    from datasets import Dataset
    from tokenizers import Tokenizer, models
    from transformers import PreTrainedTokenizerFast
    from trl import GRPOConfig, GRPOTrainer

    words = Tokenizer(models.WordLevel({word: number for number, word in enumerate(WORTH)}, unk_token="woof"))
    tokenizer = PreTrainedTokenizerFast(tokenizer_object=words, eos_token="<end>", pad_token="<end>")
    tokenizer.chat_template = "{{ messages[0].content }}"
    model = tiny_qwen2(vocab_size=len(WORTH), initializer_range=0.02)
    before = model.lm_head.weight.detach().clone()
    database = write_dogs(tmp_path / "dogs.sqlite", [("Rex", 3), ("Bo", 5)])
    rows = [{"prompt": prompt, "sql": gold, "database": database} for gold in (GOLD, "SELECT x")]
    expected = []

    def witness(completions, sql, **_):
        texts = [one if isinstance(one, str) else one[0]["content"] for one in completions]
        expected.extend(WORTH[text or "<end>"] for text, gold in zip(texts, sql, strict=True) if gold == GOLD)
        return [None] * len(texts)

    sizes = {"per_device_train_batch_size": 32, "num_generations": 16, "max_completion_length": 1, "max_steps": 1}
    args = GRPOConfig(output_dir=str(tmp_path), use_cpu=True, bf16=False, logging_steps=1, learning_rate=0.01, **sizes)
    with quorum.reward_function("reward.atomic.enabled=false", "reward.memory.enabled=false") as reward:
        data = Dataset.from_list(rows)
        trainer = GRPOTrainer(model, [reward, witness], args=args, train_dataset=data, processing_class=tokenizer)
        with pytest.warns(UserWarning, match="cannot score a completion: gold: no such column: x"):
            trainer.train()
    assert set(expected) == {0.0, 1.0, 2.0}
    assert trainer.state.log_history[0]["rewards/sql_reward/mean"] == pytest.approx(sum(expected) / 16)
    assert not torch.equal(model.lm_head.weight, before)
