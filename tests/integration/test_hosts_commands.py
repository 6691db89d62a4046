"""The commands of the container files, on hosts with their user, their shared volumes and a read-only root."""

import json
import os
from pathlib import Path

import pytest
import yaml

from measure.chaos.trial import SMALL
from measure.hosts.cluster import Cluster
from measure.hosts.network import USER, NoNamespaces, open_network, wait_for
from rewards.http import HEALTH

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1800)]

DOCKER = Path(__file__).parents[2] / "docker"


def words(command):
    """A host cannot have new folders in its root, so the volumes are below /home."""
    return command.replace("=/data", "=/home/data").replace("=/runs", "=/home/runs").split()


@pytest.fixture
def cluster(tmp_path):
    try:
        with open_network(tmp_path / "hosts") as network:
            yield Cluster(network, {"QUORUM_REWARD_TOKEN": "a-token-for-this-test"})
    except NoNamespaces as error:
        pytest.skip(str(error))


@pytest.fixture
def volumes(cluster, tmp_path):
    for name in ("data", "runs"):
        (tmp_path / name).mkdir()
        os.chown(tmp_path / name, USER, USER)
    return {f"/home/{name}": str(tmp_path / name) for name in ("data", "runs")}


def test_the_image_shows_its_help_and_the_reward_server_answers_another_host(cluster, volumes):
    server, client = cluster.add("other", volumes), cluster.add("client")
    (command,) = {line for line in (DOCKER / "Dockerfile").read_text().splitlines() if line.startswith("CMD ")}
    assert "Train a model" in client.run(*json.loads(command.removeprefix("CMD ")))
    rewards = yaml.safe_load((DOCKER / "compose.yaml").read_text())["services"]["rewards"]["command"]
    ask = f"import httpx; httpx.get('http://other:8400{HEALTH}').raise_for_status()"
    wait_for(lambda: client.run("python", "-c", ask), server.start(*words(rewards)))


def test_the_ray_job_runs_with_a_head_that_has_no_cpus(cluster, volumes, tmp_path):
    job = yaml.safe_load((DOCKER / "rayjob.yaml").read_text())["spec"]
    head, worker = cluster.add("head", volumes), cluster.add("worker1", volumes)
    cluster.start_head(head, cpus=int(job["rayClusterSpec"]["headGroupSpec"]["rayStartParams"]["num-cpus"]))
    cluster.start_workers(worker, cpus=4)
    on_gpus = ("experiment=finer_3b_bird", "cluster=nodes")
    command = [word for word in words(job["entrypoint"]) if word not in on_gpus]
    small = (*SMALL, "cluster.address=auto", "pipeline.steps=2", "rollout.workers=1")
    wait_for(lambda: head.run("quorum", "jobs", "list", "--address", "http://head:8265"))
    said = head.run("ray", "job", "submit", "--address=http://head:8265", "--", *command, *small, limit_s=1200)
    summary = json.loads((tmp_path / "runs" / "quickstart" / "summary.json").read_text())
    assert (summary["status"], summary["steps"]) == ("finished", 2)
    assert "do not see" not in said
    assert not list(worker.files.glob("tmp/quorum-files-*/copy-*"))
