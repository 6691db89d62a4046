"""The trainer service with real Ray, and a client that shares no file with the head. No host has a route out."""

import json

import pytest

from measure.hosts.network import NoNamespaces
from measure.service.restarts import JOB, STEPS
from measure.service.team import ADDRESS, open_team
from records.files import read_rows
from tests.support.databases.dogs import write_dogs

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]


@pytest.fixture
def team(tmp_path):
    try:
        with open_team(tmp_path / "hosts") as team:
            team.start_head()
            yield team
    except NoNamespaces as error:
        pytest.skip(str(error))


def test_a_training_and_a_benchmark_behind_it_outlive_the_head_and_the_model_comes_back(team, tmp_path):
    own = tmp_path / "own"
    own.mkdir()
    write_dogs(own / "dogs.sqlite", [("Rex", 3)])
    question = {"question": "How many dogs?", "sql": "SELECT count(*) FROM dog", "database": "dogs.sqlite"}
    (own / "questions.jsonl").write_text(json.dumps(question) + "\n")
    team.client.give(own, "work")
    run = f"{ADDRESS}/runs/mine"
    team.submit(*JOB, "run.name=mine")
    sampling = ("workers=1", "sampling.n=2", "sampling.max_tokens=8")
    team.submit("bench", "jsonl", "data.questions=questions.jsonl", f"model.path={run}", *sampling, "output=scored")
    checkpoints = team.folder / "runs" / "mine" / "checkpoints"
    team.await_jobs(lambda jobs: any(int(folder.name[5:]) for folder in checkpoints.glob("step-*")))
    team.kill_head()
    team.start_head()
    training, benchmark = team.await_end().values()

    assert (training["state"], training["interruptions"], benchmark["state"]) == ("succeeded", 1, "succeeded")
    assert [row["step"] for row in read_rows(checkpoints.with_name("ledger.jsonl"))] == list(range(1, STEPS + 1))
    assert "resuming after step" in team.client.run("quorum", "jobs", "logs", "mine")
    scores = json.loads((team.folder / "benchmarks" / "scored" / "scores.json").read_text())
    assert benchmark["score"] == scores["totals"]["exec"]["mean"]
    team.client.run("quorum", "export", run, "--to", "exported")
    weights = checkpoints / f"step-{STEPS:06d}" / "policy" / "model.safetensors"
    assert (team.client.home / "work" / "exported" / "model.safetensors").read_bytes() == weights.read_bytes()
