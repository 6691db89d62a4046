"""The comparison of agents uses private methods of TRL, so TRL's real tool loop is run here."""

import json
from pathlib import Path

import pytest
import torch
from trl.chat_template_utils import qwen3_training_chat_template

from conf.schema.learner import TinyModel
from measure.throughput.peer import main
from records.files import read_rows
from tests.support.databases.dogs import write_dogs
from trainer.sft.base_model import END, tiny_policy, train_tokenizer

pytestmark = pytest.mark.integration


def test_trl_plays_as_many_turns_as_the_environment_allows(tmp_path: Path) -> None:
    tokenizer = train_tokenizer(["SELECT name FROM dog"], 300, 2048)
    tokenizer.chat_template = qwen3_training_chat_template.replace("<|im_end|>", END)
    model = tiny_policy(TinyModel(layers=1, max_positions=2048), tokenizer, seed=0)
    with torch.no_grad():  # the policy ends every turn at once
        model.get_input_embeddings().weight.fill_(10.0)[tokenizer.eos_token_id] = 20.0
    for part in (tokenizer, model):
        part.save_pretrained(tmp_path / "policy")
    line = {"question": "?", "sql": "SELECT name FROM dog", "database": write_dogs(tmp_path / "d.sqlite", [("Rex", 3)])}
    (tmp_path / "q.jsonl").write_text(json.dumps(line))
    settings = (
        f"experiment=agent data.train={tmp_path}/q.jsonl model=pretrained model.path={tmp_path}/policy sft=none "
        "evaluation=none evaluation.every=0 pipeline.prompts_per_step=1 rollout.group_size=2 environment.turns=3"
    )
    spec = {"settings": settings.split(), "policy": f"{tmp_path}/policy", "output": f"{tmp_path}/steps.jsonl"}
    sizes = {"steps": 1, "threads": torch.get_num_threads(), "micro_batch": 2, "generation": "transformers"}
    (tmp_path / "spec.json").write_text(json.dumps(spec | sizes))
    assert main([f"{tmp_path}/spec.json"]) == 0
    [step] = read_rows(tmp_path / "steps.jsonl")
    assert (step["generated_tokens"], step["reward"]) == (2 * 3, 0.0)
