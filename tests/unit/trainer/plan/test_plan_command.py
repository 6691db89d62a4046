"""What `quorum plan` prints for the command lines of the documents."""

import json
import re
import shutil
import sys
from pathlib import Path

import pytest

import trainer.plan.__main__
from tests.support.databases.wtq import write_wtq
from tests.support.paths import ROOT
from trainer.plan.samples import MEASURED

SPIDER = "experiment=finer_3b_spider"
ONE_HOST = "cluster=split pipeline.prompts_per_step=8 learner.ranks=4 rollout.workers=4"
TWO_HOSTS = "cluster=nodes cluster.nodes=2 pipeline.prompts_per_step=16 learner.ranks=8 rollout.workers=8"


@pytest.fixture(autouse=True)
def _offline(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """No GPU of this machine counts, and the hub has only its cache."""
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path / "hub"))
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", True)


def run_plan(line: str, monkeypatch: pytest.MonkeyPatch) -> int:
    monkeypatch.setattr(sys, "argv", ["plan", *line.split()])
    return trainer.plan.__main__.main()


def test_a_model_of_the_hub_is_sized_from_its_config_without_weights(tmp_path, monkeypatch, capsys):
    line = f"{SPIDER} model.path=HuggingFaceTB/SmolLM2-1.7B-Instruct model.revision=main"
    assert run_plan(line, monkeypatch) == 1
    assert "the hub does not give it" in capsys.readouterr().err

    cached = tmp_path / "hub" / "models--HuggingFaceTB--SmolLM2-1.7B-Instruct"  # as `quorum new` leaves it
    snapshot = cached / "snapshots" / ("a" * 40)
    snapshot.mkdir(parents=True)
    (cached / "refs").mkdir()
    (cached / "refs" / "main").write_text(snapshot.name)
    sizes = {"hidden_size": 2048, "intermediate_size": 8192, "num_hidden_layers": 24, "num_attention_heads": 32}
    config = sizes | {"model_type": "llama", "vocab_size": 49152, "tie_word_embeddings": True}
    (snapshot / "config.json").write_text(json.dumps(config))
    assert run_plan(line, monkeypatch) == 0
    assert "1,711.4 M parameters" in capsys.readouterr().out


def test_a_model_in_the_cache_of_the_hub_gets_its_minutes(tiny_policy, tmp_path, monkeypatch, capsys):
    commit = "a" * 40
    snapshot = tmp_path / "hub" / "models--owner--tiny" / "snapshots" / commit
    snapshot.mkdir(parents=True)
    shutil.copy(tiny_policy / "config.json", snapshot)
    model = f"model=pretrained model.path=owner/tiny model.revision={commit}"
    line = f"experiment=quickstart {model} data.root={tmp_path} data.sft_size=200 pipeline.minutes=null"
    assert run_plan(line, monkeypatch) == 0
    assert "no minutes: they need the data and the tokenizer" in capsys.readouterr().out

    shutil.copytree(tiny_policy, snapshot, dirs_exist_ok=True)
    (snapshot / "chat_template.jinja").write_text("{% for message in messages %}{{ message.content }}\n{% endfor %}")
    assert run_plan(line, monkeypatch) == 0
    assert re.search(r"about \d+ minutes on this machine", capsys.readouterr().out)


@pytest.mark.parametrize(("settings", "hosts"), [(ONE_HOST, 1), (TWO_HOSTS, 2)])
def test_the_reference_job_uses_all_eight_gpus_of_each_host_and_nccl(monkeypatch, capsys, settings, hosts):
    assert run_plan(f"{SPIDER} {settings}", monkeypatch) == 0
    said = capsys.readouterr().out
    places = re.findall(r"node (\d) device (\d):", said)
    assert sorted(places) == [(str(host), str(device)) for host in range(hosts) for device in range(8)]
    assert "an update: 5.75 GiB of weights by NCCL\n" in said


@pytest.mark.parametrize(
    ("settings", "update", "place"),
    [
        (
            "cluster=split",
            "0.30 GiB of adapters by shared memory; each engine merges them into 14.19",
            "host .*send 0.30",
        ),
        ("cluster=nodes", "0.30 GiB of adapters by shared memory, and by TCP to other machines", "host .*send 0.30"),
        (
            "cluster=split rollout.weight_transfer=nccl",
            "14.19 GiB of merged weights by NCCL",
            "send 1.02.*; host",
        ),
    ],
)
def test_adapters_travel_alone_unless_the_user_asks_for_nccl(monkeypatch, capsys, settings, update, place):
    job = f"{SPIDER} model.path=Qwen/Qwen2.5-Coder-7B-Instruct learner.lora.rank=32"
    assert run_plan(f"{job} {settings}", monkeypatch) == 0
    said = capsys.readouterr().out
    assert f"an update: {update}" in said
    assert re.search(f"learner rank 0 .*{place}", said)
    assert ("chunks to receive" in said) == ("NCCL" in update)


@pytest.mark.parametrize(
    ("settings", "planned"),
    [
        ("", "90,624 samples"),
        ("pipeline.steps=10 pipeline.prompts_per_step=5", "400 samples"),
        ("evaluation.patience=2", "at most 90,624 samples"),
        ("pipeline.minutes=30", "the samples that fit into pipeline.minutes=30 (at most 90,624)"),
        ("cluster=single_gpu", "90,624 samples"),
    ],
)
def test_a_run_on_answers_alone_is_told_its_samples(tmp_path, monkeypatch, capsys, settings, planned):
    assert run_plan(f"experiment=wtq data.root={write_wtq(tmp_path)} {settings}", monkeypatch) == 0
    said = capsys.readouterr().out
    assert f"GRPO gets {planned}, and a pass over the 20 questions takes 160\n{MEASURED}\n" in said


@pytest.mark.parametrize(("with_sql", "is_told"), [(1, True), (2, False)])
def test_the_samples_are_told_only_if_most_questions_have_no_query(tmp_path, monkeypatch, capsys, with_sql, is_told):
    (tmp_path / "dogs.sql").write_text("CREATE TABLE dog (age INTEGER); INSERT INTO dog VALUES (3);")
    labels = [{"sql": "SELECT age FROM dog"}] * with_sql + [{"answer": 3}] * (4 - with_sql)
    lines = [{"question": f"How old is dog {n}?", "database": "dogs.sql"} | label for n, label in enumerate(labels)]
    (tmp_path / "train.jsonl").write_text("\n".join(map(json.dumps, lines)))
    line = f"experiment=grpo model=smollm2_135m data.train={tmp_path / 'train.jsonl'}"
    assert run_plan(line, monkeypatch) == 0
    assert (MEASURED in capsys.readouterr().out) is is_told


def test_the_plan_quotes_the_recorded_gain_beside_that_of_its_control():
    scores = json.loads((ROOT / "docs/results/answers_only/scores.json").read_text(encoding="utf-8"))
    start, grpo, control = (scores[arm]["percent"]["mean"] for arm in ("start", "grpo", "long_sft"))
    assert f"GRPO added {grpo - start:.1f} points" in MEASURED
    assert f"SFT for the same time added {control - start:.1f} " in MEASURED
