"""Tuning TRL's micro-batch uses private methods of TRL, so its real trainer is run here, with a KL term."""

import json
from pathlib import Path

import pytest
import torch

from conf.schema.learner import TinyModel
from measure.throughput import peer, peer_micro_batch
from records.files import read_rows
from tests.support.databases.dogs import write_dogs
from trainer.sft.base_model import tiny_policy, train_tokenizer

pytestmark = pytest.mark.integration


def test_the_search_ends_after_two_slower_sizes_or_one_that_does_not_fit() -> None:
    seconds = {1: 5.0, 2: 6.0, 4: 3.0, 8: 3.5, 16: 4.0, 32: 1.0}
    assert list(dict(peer_micro_batch.search_sizes(list(seconds), seconds.get))) == [1, 2, 4, 8, 16]
    assert dict(peer_micro_batch.search_sizes([1, 3, 4], seconds.get)) == {1: 5.0}


def test_trl_is_timed_and_trains_with_a_reference_policy_and_all_rewards(tmp_path: Path) -> None:
    tokenizer = train_tokenizer(["SELECT name FROM dog"], 300, 2048)
    model = tiny_policy(TinyModel(layers=2, max_positions=2048), tokenizer, seed=0)
    for part in (tokenizer, model):
        part.save_pretrained(tmp_path / "policy")
    line = {"question": "?", "sql": "SELECT name FROM dog", "database": write_dogs(tmp_path / "d.sqlite", [("Rex", 3)])}
    (tmp_path / "q.jsonl").write_text(json.dumps(line))
    settings = (
        f"experiment=quickstart_reasoning data=jsonl data.train={tmp_path}/q.jsonl model=pretrained "
        f"model.path={tmp_path}/policy sft=none algo=finer evaluation=none evaluation.every=0 "
        "pipeline.prompts_per_step=1 rollout.group_size=4 rollout.sampling.max_tokens=6 "
        "learner.frozen=[embeddings,mlp] learner.frozen_layers=1 reward.memory.embedder.type=hashing"
    )
    spec = {"settings": settings.split(), "policy": f"{tmp_path}/policy", "output": f"{tmp_path}/rows.jsonl"}
    sizes = {"steps": 1, "threads": torch.get_num_threads(), "micro_batch": 2, "generation": "transformers"}
    (tmp_path / "spec.json").write_text(json.dumps(spec | sizes | {"lengths": [(9, 3), (9, 6), (7, 1), (7, 2)]}))
    assert peer_micro_batch.main([f"{tmp_path}/spec.json"]) == 0
    assert [row["micro_batch"] for row in read_rows(tmp_path / "rows.jsonl")] == [1, 2, 4]
    assert peer.main([f"{tmp_path}/spec.json"]) == 0
    [step] = read_rows(tmp_path / "rows.jsonl")
    assert (step["completions"], step["reward"]) == (4, 0.0)
