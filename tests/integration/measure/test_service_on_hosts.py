"""The trainer service with real Ray, and a client that shares no file with the head. No host has a route out."""

import json

import pytest

from measure.hosts.network import NoNamespaces
from measure.service.restarts import JOB, STEPS
from measure.service.team import ADDRESS, open_team
from records.files import read_rows
from tests.support.databases.dogs import write_dogs
from tests.support.paths import read_programs

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]
SAMPLING = ("workers=1", "sampling.n=2", "sampling.max_tokens=8")
SMALL = f"""
import quorum

submit = quorum.submit
small = lambda words: ("limit=2", *{SAMPLING}) if words else {JOB}
quorum.submit = lambda *words, **settings: submit(*words, *small(words), **settings)
"""
"""Makes the jobs of the manual's program small."""


@pytest.fixture
def team(tmp_path):
    try:
        with open_team(tmp_path / "hosts") as team:
            team.start_head()
            yield team
    except NoNamespaces as error:
        pytest.skip(str(error))


def test_the_manuals_program_and_a_waiting_benchmark_outlive_the_head_and_the_model_comes_back(team, tmp_path):
    own = tmp_path / "own"
    own.mkdir()
    write_dogs(own / "dogs.sqlite", [("Rex", 3)])
    question = {"question": "How many dogs?", "sql": "SELECT count(*) FROM dog", "database": "dogs.sqlite"}
    (own / "questions.jsonl").write_text(json.dumps(question) + "\n")
    (own / "program.py").write_text(SMALL + read_programs("docs/jobs.md").replace("HEAD", "head"))
    team.client.give(own, "work")
    run = f"{ADDRESS}/runs/mine"
    program = team.client.start("python", "program.py")
    team.await_jobs(lambda jobs: "mine" in jobs or program.poll() is not None)
    team.submit("bench", "jsonl", "data.questions=questions.jsonl", f"model.path={run}", *SAMPLING, "output=scored")
    checkpoints = team.folder / "runs" / "mine" / "checkpoints"
    team.await_jobs(lambda jobs: any(int(folder.name[5:]) for folder in checkpoints.glob("step-*")))
    team.kill_head()
    team.start_head()
    assert program.wait(1200) == 0, team.client.log.read_text()[-3000:]
    training, benchmark, _ = team.await_end().values()

    assert (training["state"], training["interruptions"], benchmark["state"]) == ("succeeded", 1, "succeeded")
    assert [row["step"] for row in read_rows(checkpoints.with_name("ledger.jsonl"))] == list(range(1, STEPS + 1))
    assert "resuming after step" in team.client.run("quorum", "jobs", "logs", "mine")
    scores = json.loads((team.folder / "benchmarks" / "scored" / "scores.json").read_text())
    assert benchmark["score"] == scores["totals"]["exec"]["mean"]
    weights = checkpoints / f"step-{STEPS:06d}" / "policy" / "model.safetensors"
    assert (team.client.home / "work" / "my-model" / "model.safetensors").read_bytes() == weights.read_bytes()
