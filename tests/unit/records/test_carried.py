"""The settings that travel with a model."""

import json
from pathlib import Path

import pytest
import yaml

from records.carried import CARRIED, read_carried, write_carried
from records.files import RecordsDamaged
from selection.carried import Carried

SAVED = {
    "data": {"type": "jsonl", "denotation": "relaxed"},
    "prompt": {"schema_format": "qualified", "template": "bare", "thinking": False},
    "rollout": {"sampling": {"temperature": 0.7, "max_tokens": 96}},
    "evaluation": {"n": 8, "selection": "majority"},
}


def saved_run(folder: Path) -> Path:
    (folder / "checkpoints/step-000003/policy").mkdir(parents=True)
    (folder / "config.yaml").write_text(yaml.safe_dump(SAVED))
    return folder


@pytest.mark.parametrize("below", ["", "checkpoints/step-000003", "checkpoints/step-000003/policy"])
def test_a_run_and_its_checkpoints_carry_the_settings_of_the_run(tmp_path, below):
    carried = read_carried(saved_run(tmp_path) / below)
    assert (carried.prompt.schema_format, carried.prompt.template) == ("qualified", "bare")
    assert (carried.sampling.temperature, carried.sampling.max_tokens) == (0.7, 96)
    assert (carried.candidates, carried.voter, carried.denotation, carried.repair) == (8, "majority", "relaxed", True)


def test_a_folder_carries_what_was_written_into_it(tmp_path):
    carried = read_carried(saved_run(tmp_path / "run")).model_copy(update={"repair": False})
    write_carried(tmp_path, carried)
    assert read_carried(tmp_path) == carried != Carried()


def test_a_plain_model_carries_nothing_even_if_it_lies_in_a_run(tmp_path):
    folder = saved_run(tmp_path) / "base"
    folder.mkdir()
    (folder / "config.json").write_text("{}")
    assert [read_carried(place) for place in (folder, folder / "config.json", Path("owner/name"))] == [None] * 3


@pytest.mark.parametrize(
    ("content", "reason"),
    [(b"{", "Invalid JSON"), (b"\xff", "utf-8"), (json.dumps({"prompt": {"template": 1}}).encode(), "prompt.template")],
)
def test_a_damaged_file_is_refused_with_its_name(tmp_path, content, reason):
    (tmp_path / CARRIED).write_bytes(content)
    with pytest.raises(RecordsDamaged, match=f"{CARRIED} is damaged.*{reason}"):
        read_carried(tmp_path)
