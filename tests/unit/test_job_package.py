"""A job is sent all that it can import."""

import json
from functools import cache
from pathlib import Path

import grimp
import pytest

from conf import PACKAGES
from conf.errors import ConfigError
from conf.load import load
from conf.schema.root import TrainConfig
from operate.jobs import improve, submit
from operate.jobs.__main__ import resubmit
from operate.jobs.client import JobInfo, JobsClient
from operate.jobs.settings import KINDS, prepare
from operate.jobs.submit import source_files

ROOT = Path(__file__).resolve().parents[2]
OWN = ["data.train=a.jsonl", "data.heldout=b.jsonl"]


@cache
def read_graph() -> grimp.ImportGraph:
    return grimp.build_graph(*PACKAGES, cache_dir=None)


@pytest.mark.parametrize("job", [*(kind.module for kind in KINDS.values()), improve.MODULE])
def test_a_job_is_sent_every_module_that_its_modules_import(job):
    files, graph = source_files(ROOT, job), read_graph()
    sent = {".".join(file.with_suffix("").parts).removesuffix(".__init__") for file in files if file.suffix == ".py"}
    assert {job, "conf.startup.sitecustomize", "rewards.sql.sqlite.sandbox.main", "rollout.models.convert"} <= sent
    imported = {other for module in sent for other in graph.find_modules_directly_imported_by(module)}
    assert imported - sent == set()
    assert sent.isdisjoint({"measure", "quorum"})


@pytest.mark.parametrize("flag", ["--multirun", "-m"])
def test_no_job_is_a_sweep(tmp_path, flag):
    with pytest.raises(ConfigError):
        prepare(KINDS["train",], ["experiment=quickstart", flag], tmp_path)


def test_a_benchmark_of_the_shipped_model_is_sent_its_adapters(tmp_path):
    settings = prepare(KINDS["bench", "demo"], ["model.path=smollm2_135m_sql", "output=out"], tmp_path)
    assert settings.starter == "smollm2_135m"


def test_a_resumed_job_gets_its_starter_again(monkeypatch):
    given = {}
    monkeypatch.setattr(submit, "submit", lambda address, **keywords: given.update(keywords))
    arguments = json.dumps(["python", "trainer", "experiment=one_database", *OWN])
    metadata = {"quorum_arguments": arguments, "quorum_folder": "/runs/x"}
    job = JobInfo(id="x", status="FAILED", entrypoint="e", message="", metadata=metadata, started_s=None, ended_s=None)
    resubmit(JobsClient("http://127.0.0.1:9"), job)
    assert given["starter"] == load(TrainConfig, "train", ["experiment=one_database", *OWN]).model.starter is not None
