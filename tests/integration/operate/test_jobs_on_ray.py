"""A real Ray head on the loopback address: submit, follow, stop, and the end of the head."""

import contextlib
import json
import os
import shlex
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.request import Request, urlopen

import psutil
import pytest

from conf.web.cluster_token import auth_headers
from operate.jobs.client import JobsClient
from operate.jobs.head import Head, running_head, start_head, stop_head
from operate.jobs.submit import submit
from tests.support.paths import ROOT
from tests.support.unrouted import without_route

pytestmark = pytest.mark.integration
HEAD = "runs/.cache/head.json"


def command(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    # -m finds the packages here although the current folder is another.
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    return subprocess.run(
        [sys.executable, "-m", *arguments], cwd=folder, env=environment, capture_output=True, text=True, timeout=300
    )


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A folder whose head ends with the tests. It has no route, in case a new Ray finds another address to call."""
    folder = tmp_path_factory.mktemp("place")
    with without_route():
        yield folder
        command(folder, "operate.jobs", "shutdown")


@pytest.fixture(scope="module")
def done(place: Path, tiny_policy: Path) -> subprocess.CompletedProcess[str]:
    """The command that has started the head, and has followed a benchmark of a policy on it."""
    policy = Path(shutil.copytree(tiny_policy, place / "policy"))
    (policy / "chat_template.jinja").write_text("{% for message in messages %}{{ message.content }}\n{% endfor %}")
    ended = command(
        *(place, "operate.jobs.command", "--follow", "bench", "demo", "data.heldout_size=3", "output=out"),
        *(f"model.path={policy}", "sampling.n=2", "sampling.max_tokens=8", "workers=1", "engine.kv_cache_gib=0.25"),
        "prompt.max_tokens=1000",  # this policy has a token for each byte
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    assert running_head(place / HEAD) is not None
    return ended


@pytest.fixture(scope="module")
def told(place: Path, done: subprocess.CompletedProcess[str]) -> tuple[str, str]:
    """The list of jobs after that command, and the status of its job."""
    job = done.stdout.splitlines()[0]
    return command(place, "operate.jobs", "list").stdout, command(place, "operate.jobs", "status", job).stdout


@pytest.fixture
def head(place: Path, told: tuple[str, str]) -> Head:
    """The head of that command, or another one if a test has ended it."""
    return running_head(place / HEAD) or start_head(2, place / HEAD)


def test_a_benchmark_runs_as_a_job_is_followed_and_listed(place, done, told):
    assert "it stays until `quorum jobs shutdown`" in done.stderr
    assert (place / "out" / "scores.json").is_file()
    listed, status = told
    assert done.stdout.splitlines()[0] in listed
    assert "SUCCEEDED" in listed
    assert str(place / "out") in status


def test_what_is_sent_has_all_that_an_engine_needs(place, done):
    assert len((place / "out" / "generations.jsonl").read_text().splitlines()) >= 3


def test_what_is_sent_has_all_that_scoring_a_file_needs(place, head):
    (place / "answers.txt").write_text("SELECT 1\n" * 3)
    ended = command(
        *(place, "operate.jobs.command", "--follow", "bench", "demo", "data.heldout_size=3"),
        *("predictions=answers.txt", "output=scored"),
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    assert (place / "scored" / "scores.json").is_file()


def test_a_wrong_token_is_refused_by_the_head(head, monkeypatch):
    monkeypatch.setenv("RAY_AUTH_TOKEN", "0" * 32)
    assert not JobsClient(head.address).answers()


PROGRAM = """
import ray, time
from records.sinks.prometheus_sink import PrometheusSink
ray.init(address='auto')
sink = PrometheusSink('mine')
sink.write({'step': 7, 'version': 7, 'reward/accuracy': 0.5, 'policy/entropy': None})
print('written', flush=True)
time.sleep(300)
"""


def test_rays_exporter_serves_a_runs_metrics(head):
    from ray.job_submission import JobSubmissionClient

    client = JobSubmissionClient(head.address, headers=auth_headers())
    job = client.submit_job(
        entrypoint=shlex.join([sys.executable, "-c", PROGRAM]), runtime_env={"env_vars": {"PYTHONPATH": str(ROOT)}}
    )
    found, limit = "", time.monotonic() + 90
    while "ray_quorum_reward_accuracy{" not in found and time.monotonic() < limit:
        time.sleep(2)
        found = "\n".join(_scrapes(Path(head.folder)))
    client.stop_job(job)
    lines = [line for line in found.splitlines() if line.startswith("ray_quorum_")]
    assert any(line.startswith("ray_quorum_reward_accuracy{") and 'run="mine"' in line for line in lines), lines
    assert not any("entropy" in line for line in lines)


def _scrapes(folder: Path) -> Iterator[str]:
    """What Prometheus would get from every exporter that Ray announces."""
    for group in json.loads((folder / "prom_metrics_service_discovery.json").read_text()):
        for target in group["targets"]:
            request = Request(f"http://{target}/metrics", headers=auth_headers())
            with contextlib.suppress(OSError), urlopen(request, timeout=10) as answer:
                yield answer.read().decode()


WATCHER = """
import os, sys

def watch(event, arguments):
    if event in ("socket.getaddrinfo", "socket.gethostbyname"):
        host = arguments[0]
    elif event in ("socket.connect", "socket.sendto") and isinstance(arguments[1], tuple):
        host = arguments[1][0]
    else:
        return
    with open(os.environ["HOSTS_ASKED"], "a") as file:
        print(os.path.basename(sys.argv[0]), host, file=file)

sys.addaudithook(watch)
"""
"""A sitecustomize.py. Every Python process notes the hosts that it looks up or connects to."""


def test_the_head_runs_a_job_and_asks_for_no_other_host(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text(WATCHER)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("HOSTS_ASKED", str(tmp_path / "asked.txt"))
    with without_route():
        head = start_head(1, tmp_path / "head.json")
        try:
            client = JobsClient(head.address)
            job = submit(head.address, python=sys.executable, module="this", arguments=[], name="zen", folder="/")
            assert "The Zen of Python" in "".join(client.follow(job))
            with urlopen(Request(f"{head.address}/nodes?view=summary", headers=auth_headers()), timeout=60) as answer:
                assert json.load(answer)["result"], "the dashboard keeps its other modules"
        finally:
            stop_head(tmp_path / "head.json")
    asked = {tuple(line.rsplit(" ", 1)) for line in (tmp_path / "asked.txt").read_text().splitlines()}
    assert "dashboard.py" in {program for program, _ in asked}, "the watcher does not see the dashboard"
    own = {"127.0.0.1", "::1", "localhost", "0.0.0.0", "None", socket.gethostname()}
    assert {(program, host) for program, host in asked if host not in own} == set()


def test_the_local_head_listens_on_loopback(head):
    sockets = []
    for process in psutil.Process(head.pid).children(recursive=True):
        with contextlib.suppress(psutil.NoSuchProcess):  # a job's process is ending
            sockets += process.net_connections("tcp")
    addresses = {one.laddr.ip.removeprefix("::ffff:") for one in sockets if one.status == psutil.CONN_LISTEN}
    assert addresses - {"::1"} == {"127.0.0.1"}


def test_a_job_is_stopped_and_the_head_ends_with_all_its_processes(place, head):
    client = JobsClient(head.address)
    job = submit(head.address, python=sys.executable, module="http.server", arguments=["0"], name="s", folder="/")
    limit = time.monotonic() + 60
    while client.job(job).status != "RUNNING" and time.monotonic() < limit:
        time.sleep(0.2)
    assert client.job(job).status == "RUNNING"
    assert client.stop(job) is True
    limit = time.monotonic() + 60
    while not client.job(job).ended and time.monotonic() < limit:
        time.sleep(0.2)
    assert client.job(job).status == "STOPPED"
    assert command(place, "operate.jobs", "shutdown").stdout == "the head has ended\n"
    assert not head.alive()
    left = subprocess.run(["pgrep", "-f", head.folder], capture_output=True, text=True).stdout
    assert left == ""
    assert "no cluster is known" in command(place, "operate.jobs", "list").stderr
