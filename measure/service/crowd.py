"""Compares the head with 200 waiting jobs and 1,000 finished runs with one that has 20 and 100.

One real training runs, and holds the head's CPUs. The other jobs are copies of its record, which are written while the
head is down. The waiting ones get real drivers as the service sees fit.
"""

import json
import sqlite3
import statistics
import time
from contextlib import closing, suppress
from typing import Any

import psutil

from measure.service.restarts import JOB
from measure.service.team import ADDRESS, FOLDER, Jobs, Team

SIZES = ((20, 100), (200, 1000))
REPEATS = 9
WAITING_DRIVERS = 3
"""The service starts so many."""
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
    team.start_head()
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
    team.kill_head()
    _add_copies(team, waiting, finished)
    team.start_head()
    step = team.await_jobs(lambda jobs: jobs["holder"]["state"] == "running")["holder"]["step"]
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
    """Whether all drivers have started, and the training's actors too."""
    asking = [job for job in jobs.values() if job["state"] == "waiting" and job["resources"]]
    return len(asking) == WAITING_DRIVERS and jobs["holder"]["step"] > step + 5


def _add_copies(team: Team, waiting: int, finished: int) -> None:
    names = [f"waiting{number}" for number in range(waiting)] + [f"done{number}" for number in range(finished)]
    with closing(sqlite3.connect(team.folder / "jobs.db")) as connection, connection:
        records = [json.loads(text) for (text,) in connection.execute("SELECT record FROM jobs ORDER BY rowid")]
        for sequence, name in enumerate(names, start=records[-1]["sequence"] + 1):
            copy = _copy_record(records[0], name) | {"sequence": sequence}
            connection.execute("INSERT OR IGNORE INTO jobs VALUES (?, ?)", (name, json.dumps(copy)))


def _copy_record(holder: dict[str, Any], name: str) -> dict[str, Any]:
    submission = holder["submission"] | {
        "run": name,
        "results": f"{FOLDER}/runs/{name}",
        "arguments": [*holder["submission"]["arguments"], f"run.name={name}"],
    }
    copy = {"id": name, "submission": submission, "run_name": name, "submitted_s": time.time()}
    ended = {"outcome": "SUCCEEDED", "ended_s": time.time(), "progress": holder["progress"]}
    return copy | ended if name.startswith("done") else copy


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
