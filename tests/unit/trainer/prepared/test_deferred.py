"""A run on many rows with their own scripts checks a sample at its start, and the others as it draws them."""

import json
import os

import pytest

from conf.load import load
from conf.schema.root import TrainConfig
from operate.jobs import inputs
from records.identity import Identity
from records.run_folder import RunFolder
from rollout.linking.mentions import Mentions
from rollout.tasks import load_tasks
from trainer.data import checked, rendered
from trainer.prepared import deferred
from trainer.recording.run_record import RunRecord
from trainer.sft.base_model import train_tokenizer

BROKEN = {"1": "database unreadable", "2": "gold fails"}


@pytest.fixture
def settings(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    rows = [
        {
            "id": number,
            "question": f"Is Tom older than {number}?",
            "database": f"CREATE TABLE cat{number} (name TEXT, age INT); INSERT INTO cat{number} VALUES ('Tom', 9);",
            "sql": f"select T1.name from cat{number} as T1 where T1.age > {number}",
        }
        for number in range(12)
    ]
    rows[1]["database"] = "CREATE SCHEMA cats;"
    rows[2]["sql"] = "SELECT tail FROM cat2"
    (tmp_path / "rows.json").write_text(json.dumps(rows))
    data = ["data=jsonl", f"data.train=[{tmp_path}/rows.json]"]
    return ["experiment=quickstart", *data, "evaluation=none", "evaluation.every=0"]


@pytest.mark.parametrize("language", ["sql", "short"])
def test_a_drawn_row_is_prepared_as_the_start_would_have(language, settings, tmp_path, monkeypatch):
    imitation = ["algo.unsolved=gold", "sft.answers=plain", "sft.steps=1", "sft.batch_size=4"]
    config = load(TrainConfig, "train", [*settings, *imitation, f"prompt.language={language}"])
    tasks = load_tasks(config.data)
    usable = checked(config, tasks)
    train_tokenizer([task.gold_sqls[0] for task in tasks.train], 400, 512).save_pretrained(tmp_path)
    whole = rendered(config, usable, tmp_path)
    monkeypatch.setattr(deferred, "OPENED_AT_START", 3)
    late, resumed = (rendered(config, checked(config, tasks), tmp_path) for _ in range(2))
    assert list(late.prompts) == ["0", "4", "8"]

    epoch = [late.prompt_at(position) for position in range(12)]
    assert {prompt.task.id: prompt for prompt in epoch} == whole.prompts
    assert late.golds == whole.golds
    assert len(late.golds) == 10
    assert {name: entry.reason for name, entry in late.deferred.dropped.items()} == BROKEN
    assert [resumed.prompt_at(position) for position in reversed(range(12))] == epoch[::-1]


def test_a_run_lists_the_drawn_rows_that_it_could_not_use(settings, tmp_path, monkeypatch):
    monkeypatch.setattr(deferred, "OPENED_AT_START", 3)
    config = load(TrainConfig, "train", [*settings, f"run.dir={tmp_path}"])
    tasks = load_tasks(config.data)
    train_tokenizer([task.question for task in tasks.train], 400, 512).save_pretrained(tmp_path)
    data = rendered(config, checked(config, tasks), tmp_path)
    with RunFolder(tmp_path / "quickstart", resume=False) as folder:
        record = RunRecord(config, folder, None)
        record.begin(tasks)
        record.write_identity(Identity(facts={}), data)
        for position in range(12):
            data.prompt_at(position)
        record.end("stopped", "interrupted", wall_s=1.0, pending={})
        assert {entry.id: entry.reason for entry in folder.dropped()} == BROKEN


def test_golds_without_rows_are_counted(settings, caplog):
    config = load(TrainConfig, "train", settings)
    checked(config, load_tasks(config.data))
    assert "the gold queries of 3 of 10 training questions return no rows, or only 0 or NULL (first: 9)" in caplog.text


def test_value_indexes_of_rows_do_not_use_up_the_open_files(settings, monkeypatch):
    monkeypatch.setattr("rollout.linking.mentions.KEPT_ROW_INDEXES", 2)
    mentions, opened = Mentions(), []
    for task in 2 * load_tasks(load(TrainConfig, "train", settings).data).train[2:]:
        assert [match.table for match in mentions.find(task.databases[0], task.question)] == [f"cat{task.id}"]
        opened.append(len(os.listdir("/proc/self/fd")))
    mentions.close()
    assert opened[-1] <= opened[1]


def test_a_job_gets_each_listed_file_and_no_script(settings, monkeypatch):
    sent = {}
    monkeypatch.setattr(inputs, "upload_folder", sent.__setitem__)
    moved = inputs.send_inputs(load(TrainConfig, "train", [*settings, "run.dir=s3://bucket/runs"]), "bucket/runs")
    ((folder, files),) = sent.items()
    assert list(files) == ["rows.json"]
    assert moved == {"data.train": (f"s3://{folder}/rows.json",)}
