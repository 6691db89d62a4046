"""An SFT stage that loses a rank and then a host, for sft_ranks.py.

The driver runs on a head without CPUs for Ray. Each rank has a host of its own (measure/hosts), which sees neither the
databases, the run's folder nor the cache.
"""

import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import psutil

from conf.loading.quoting import quoted
from conf.runtime.logged_process import RunFailed
from measure.hosts.cluster import Cluster
from measure.hosts.network import Host, open_network
from measure.throughput.sft_runs import TIMEOUT_S, compare_losses, load_stage, read_losses, run_stage, write_command
from records.files import read_rows
from records.run.events import EVENTS

POLL_S = 0.1


def lose_ranks(settings: Sequence[str], output: Path) -> dict[str, Any]:
    """The head sees only `output` and the code, so the model and the data must be made by the run. Raises RunFailed,
    HostFailed, NoNamespaces.
    """
    settings = [f"data.root={quoted(str(output / 'data'))}", *settings]
    steps, run = load_stage(settings).sft.steps, output / "disturbed"
    # As root, because the run's folder is this process's.
    with open_network(output.with_name(f"{output.name}.hosts"), user=0) as network:
        cluster = Cluster(network)
        head = cluster.add("head", {str(output): str(output)})
        first, second = cluster.add("worker1"), cluster.add("worker2")
        cluster.start_head(head, cpus=0, options=["--include-dashboard=false"])
        cluster.start_workers(first, second, cpus=1)
        driver = head.start(*write_command([*settings, "cluster.address=auto", "sft.ranks=2", "sft.threads=1"], run))
        killed_at = _await_step(driver, run, steps // 4, head)
        _find_rank(second).kill()
        vanished_at = _await_step(driver, run, (killed_at + steps) // 2, head)
        network.cut(first.name)
        first.kill()
        cluster.start_workers(cluster.add("worker3"), cpus=1, wait=False)
        _await_step(driver, run, steps, head)
        if driver.wait(TIMEOUT_S):
            raise RunFailed(f"the disturbed stage failed: see {head.log}")
    events = list(read_rows(run / EVENTS))
    return {
        "steps": steps,
        "killed_after_step": killed_at,
        "vanished_after_step": vanished_at,
        "restarts": [event["why"] for event in events if event["kind"] == "rolled_back"],
        "back_after_s": [event["seconds"] for event in events if event["kind"] == "training_back"],
        "loss_difference": compare_losses(run_stage(settings, output / "undisturbed", ranks=1), read_losses(run)),
    }


def _await_step(driver: "subprocess.Popen[bytes]", run: Path, step: int, head: Host) -> int:
    """The first reported step from `step` on."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        has_ended, rows = driver.poll() is not None, read_losses(run)
        if rows and rows[-1]["step"] >= step:
            return int(rows[-1]["step"])
        if has_ended or time.monotonic() > deadline:
            raise RunFailed(f"the disturbed stage did not reach step {step}: see {head.log}")
        time.sleep(POLL_S)


def _find_rank(host: Host) -> psutil.Process:
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            if host.holds(process) and " ".join(process.cmdline()).startswith("ray::LearnerActor"):
                return process
    raise RunFailed(f"{host.name} runs no rank: see {host.log}")
