"""Fills the service's disk for 90 s, while one job trains and four wait."""

import time
from typing import Any

from measure.service.restarts import JOB, await_checkpoint, check_jobs
from measure.service.team import FOLDER, Team

DISK_MIB = 1300
"""The service takes no upload that leaves less than 1 GiB."""
FULL_S = 90.0
RUNS = [f"job{number}" for number in range(1, 6)]
_FILL = f"cat /dev/zero >> {FOLDER}/filler 2> /dev/null || true"


def measure_full_disk(team: Team) -> dict[str, Any]:
    team.mount_disk(DISK_MIB)
    team.start_head()
    team.submit("--multirun", *JOB, f"run.name={','.join(RUNS)}")
    await_checkpoint(team, RUNS[0], 1)
    before = team.list_jobs()
    until = time.monotonic() + FULL_S
    while time.monotonic() < until:  # it also takes what a dying job gives back
        team.head.run("sh", "-c", _FILL)
        time.sleep(2.0)
    during = team.list_jobs()
    team.head.run("rm", f"{FOLDER}/filler")
    jobs = team.await_end()
    checks = check_jobs(team, jobs, RUNS, reference=RUNS[-1])
    checks["list_says_why"] = all("is full" in (during[run]["waiting"] or "") for run in RUNS)
    return {
        "full_s": FULL_S,
        "states_before": [before[run]["state"] for run in RUNS],
        "states_while_full": [during[run]["state"] for run in RUNS],
        "interruptions": [jobs[run]["interruptions"] for run in RUNS],
        **checks,
        "passed": all(checks.values()),
    }
