"""A fixture that runs `quorum new`."""

import json
import sys
from pathlib import Path

import pytest

from operate.new.__main__ import main
from tests.support.databases.dogs import write_dogs
from trainer.sft.base_model import train_tokenizer

SHAPE = {"model_type": "qwen2", "hidden_size": 64, "intermediate_size": 128, "num_hidden_layers": 12}
SHAPE |= {"num_attention_heads": 4, "num_key_value_heads": 2, "vocab_size": 300}
GOOD = [f"How many are older than {age}?,SELECT count(*) FROM dog WHERE age > {age}," for age in range(18)]
OTHER = ["Who is the oldest?,,dog 19", "How many?,SELECT count(*) FROM dog,20"]
BAD = [
    "Which breeds?,SELECT breed FROM dog,",
    "All?,SELECT count(*) FROM dog,21",
    "Nothing?,,",
    ",SELECT 1,",
    "List?,,[a",
]


@pytest.fixture
def new(tmp_path, monkeypatch, capsys):
    """Runs the command in a folder with a database, questions and a model; returns its exit code and its text."""
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setattr("operate.new.progress.QUIET_S", 3600)
    write_dogs(Path("dogs.sqlite"), [(f"dog {age}", age) for age in range(20)])
    Path("asked.csv").write_text("\n".join(["Prompt,SQL,Answer", *GOOD, *OTHER, *BAD]))
    train_tokenizer(GOOD, 300, 2048).save_pretrained("model")
    Path("model/config.json").write_text(json.dumps(SHAPE))

    def run(*arguments: str) -> tuple[int, str]:
        monkeypatch.setattr(sys, "argv", ["quorum new", "--db", "dogs.sqlite", "--model", "model", *arguments])
        return main(), "".join(capsys.readouterr())

    return run
