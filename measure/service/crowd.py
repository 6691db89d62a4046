"""Compares the head with 200 waiting jobs and 1,000 finished runs with one that has 20 and 100.

One real training runs, and holds the head's CPUs. The other jobs are copies of its record, which are written while the
head is down. The waiting ones get real drivers as the service sees fit.
"""

import os
import statistics
import time
from contextlib import closing, suppress
from typing import Any

import psutil

from measure.hosts.network import USER
from measure.service.restarts import JOB
from measure.service.team import ADDRESS, Jobs, Team
from operate.jobs.service.order import FRONT_DRIVERS
from operate.jobs.service.store import FILE, JobRecord, JobStore

SIZES = ((20, 100), (200, 1000))
REPEATS = 9
_PAGE = f"""
import httpx, os, time
client = httpx.Client(base_url="{ADDRESS}", headers={{"Authorization": "Bearer " + os.environ["RAY_AUTH_TOKEN"]}})
for _ in range({REPEATS}):
    began = time.monotonic()
    for route in ("/", "/api/jobs?order=queue&limit=50"):
        client.get(route).raise_for_status()
    print(time.monotonic() - began)
"""
"""The requests with which a browser fills the page."""


def measure_crowd(team: Team) -> dict[str, Any]:
    team.submit(*JOB, "run.name=holder", "pipeline.steps=100000")
    team.await_jobs(lambda jobs: jobs["holder"]["stage"] == "grpo")
    few, many = (_measure_size(team, waiting, finished) for waiting, finished in SIZES)
    return {
        "few": few,
        "many": many,
        "more_gib": many["head_gib"] - few["head_gib"],
        "list_ratio": many["list_s"] / few["list_s"],
        "page_ratio": many["page_s"] / few["page_s"],
    }


def _measure_size(team: Team, waiting: int, finished: int) -> dict[str, float]:
    step = team.list_jobs()["holder"]["step"]
    team.kill_head()
    _add_copies(team, waiting, finished)
    team.start_head()
    team.await_jobs(lambda jobs: _has_settled(jobs, step))
    # Paused, the training leaves the cores to what is timed.
    actors = [process for process in team.list_processes() if "ray::" in "".join(process.cmdline()[:1])]
    for process in actors:
        process.suspend()
    try:
        list_s = statistics.median(_time_list(team) for _ in range(REPEATS))
        page_s = statistics.median(map(float, team.client.run("python", "-c", _PAGE).split()))
        head_gib = _measure_memory(team)
    finally:
        for process in actors:
            process.resume()
    return {"waiting": waiting, "finished": finished, "head_gib": head_gib, "list_s": list_s, "page_s": page_s}


def _has_settled(jobs: Jobs, step: int) -> bool:
    asking = [job for job in jobs.values() if job["state"] == "waiting" and job["resources"]]
    return len(asking) == FRONT_DRIVERS and jobs["holder"]["step"] > step + 5


def _add_copies(team: Team, waiting: int, finished: int) -> None:
    with closing(JobStore(team.folder / FILE)) as store:
        holder = store.list_jobs()[0]
        names = [f"waiting{number}" for number in range(waiting)] + [f"done{number}" for number in range(finished)]
        for name in (name for name in names if store.find(name) is None):
            changes = {
                "run": name,
                "results": f"{holder.submission.results}-{name}",
                "arguments": (*holder.submission.arguments, f"run.name=holder-{name}"),
            }
            copy = JobRecord(
                id=name,
                submission=holder.submission.model_copy(update=changes),
                run_name=name,
                sequence=len(store.list_jobs()) + 1,
                submitted_s=time.time(),
            )
            ended = {"outcome": "SUCCEEDED", "ended_s": time.time(), "progress": holder.progress}
            store.put(copy.model_copy(update=ended) if name.startswith("done") else copy)
    os.chown(team.folder / FILE, USER, USER)


def _time_list(team: Team) -> float:
    began = time.monotonic()
    team.client.run("quorum", "jobs", "list")
    return time.monotonic() - began


def _measure_memory(team: Team) -> float:
    """GiB of all the head's processes, in which shared pages count once."""
    total = 0
    for process in team.list_processes():
        with suppress(psutil.NoSuchProcess):
            total += process.memory_full_info().pss
    return total / 2**30
