"""A head with Ray and the trainer service, and a client that shares no file with it."""

import json
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import psutil

from measure.hosts.cluster import Cluster
from measure.hosts.network import USER, HostFailed, open_network, wait_for

ADDRESS = "http://head:8266"
FOLDER = "/home/head/work/service"
SHORT = (
    *("experiment=quickstart", "sft=smoke", "sft.threads=1", "rollout.workers=1", "learner.threads=1"),
    *("pipeline.prompts_per_step=4", "algo.drop_zero_variance=false", "evaluation.tasks=16", "evaluation.n=4"),
)
"""A training of the tiny model that needs both of the head's CPUs."""
LIMIT_S = 1800.0
_LIST = (
    "import os, urllib.request as r; token = {'Authorization': 'Bearer ' + os.environ['RAY_AUTH_TOKEN']};"
    f" print(r.urlopen(r.Request('{ADDRESS}/api/jobs', headers=token), timeout=60).read().decode())"
)
"""It takes much less of the cores that the jobs need than `quorum jobs list` does."""
Jobs = dict[str, dict[str, Any]]
"""The JSON of the service's jobs, by the names of their runs."""


class Team:
    """Its methods raise HostFailed."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.head, self.client = cluster.add("head"), cluster.add("client")
        self.client.variables["RAY_API_SERVER_ADDRESS"] = ADDRESS
        self.folder = self.head.home / "work" / "service"
        """The service's folder, as this machine sees it."""

    def mount_disk(self, mib: int) -> None:
        """Gives the service's folder a small disk of its own, which only the head has."""
        self.head.run("mkdir", FOLDER)
        options = f"size={mib}m,uid={self.head.user},gid={self.head.user}"
        mount = ["mount", "--no-mtab", "-t", "tmpfs", "-o", options, "tmpfs", FOLDER]
        if subprocess.run(["nsenter", f"--target={self.head.pid}", "--mount", "--pid", *mount]).returncode:
            raise HostFailed(f"no disk can be mounted at {FOLDER} of the head")
        self.folder = Path(f"/proc/{self.head.pid}/root{FOLDER}")

    def start_worker(self, *, cpus: int) -> None:
        """A second machine, which shares the service's folder. The head must have started."""
        self._cluster.keep_worker_running(self._cluster.add("worker1", {FOLDER: str(self.folder)}), cpus=cpus)

    def start_head(self, *, cpus: int = 2) -> None:
        """Starts the service before Ray, as a machine may when it boots."""
        self.head.log.write_bytes(b"")  # `start_head` waits for a line there
        service = self.head.start("quorum", "jobs", "serve", "--dir", FOLDER, "--host", "0.0.0.0")
        self._cluster.start_head(self.head, cpus=cpus)
        wait_for(self.list_jobs, service)

    def list_processes(self) -> list[psutil.Process]:
        """Those of the head, apart from the first, which stands for its machine."""
        return [
            process for process in psutil.process_iter() if self.head.holds(process) and process.pid != self.head.pid
        ]

    def kill_head(self) -> None:
        """As in a power cut, no process sees another one end."""
        while processes := self.list_processes():
            for end in (psutil.Process.suspend, psutil.Process.kill):
                for process in processes:
                    with suppress(psutil.NoSuchProcess):
                        end(process)
            self.head.wake_commands()
            time.sleep(0.2)

    def submit(self, *words: str) -> str:
        """Returns the ids that the command prints."""
        return self.client.run("quorum", "submit", *words, f"cluster.address={ADDRESS}", limit_s=LIMIT_S).strip()

    def list_jobs(self) -> Jobs:
        return {job["run"]: job for job in json.loads(self.client.run("python", "-S", "-c", _LIST))["jobs"]}

    def await_jobs(self, condition: Callable[[Jobs], bool]) -> Jobs:
        """Returns the jobs as soon as they meet the condition. A job that fails ends the wait."""
        deadline = time.monotonic() + LIMIT_S
        while not condition(jobs := self.list_jobs()):
            for job in jobs.values():
                if job["state"] == "failed":
                    raise HostFailed(f"{job['id']} has failed: {job['message']}")
            if time.monotonic() > deadline:
                raise HostFailed(f"after {LIMIT_S:g} s, the jobs are {[job['state'] for job in jobs.values()]}")
            time.sleep(1.0)
        return jobs

    def await_end(self) -> Jobs:
        return self.await_jobs(lambda jobs: all(job["ended_s"] for job in jobs.values()))


@contextmanager
def open_team(folder: Path, variables: Mapping[str, str] | None = None) -> Iterator[Team]:
    """The head has not started yet. Raises NoNamespaces."""
    with open_network(folder, user=USER) as network:
        # At Ray's niceness of 15, other work of this machine would starve the actors.
        yield Team(Cluster(network, {"RAY_worker_niceness": "0", "HF_HUB_OFFLINE": "1", **(variables or {})}))
