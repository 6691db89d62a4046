"""Kills a head without CPUs three times. Its worker runs the manual's loop, and gets no further command."""

from typing import Any

from measure.service.restarts import JOB, await_checkpoint, check_jobs
from measure.service.team import Jobs, Team

RUNS = ["job1", "job2", "job3"]


def measure_workers(team: Team) -> dict[str, Any]:
    """Each kill comes in another job's GRPO, after a checkpoint."""
    team.start_head(cpus=0)
    team.start_worker(cpus=2)
    team.submit("--multirun", *JOB, f"run.name={','.join(RUNS)}")
    kills: list[Jobs] = []
    for run in RUNS:
        await_checkpoint(team, run, 1)
        kills.append(team.list_jobs())
        team.kill_head()
        team.start_head(cpus=0)
    jobs = team.await_end()
    checks = check_jobs(team, jobs, RUNS, reference=RUNS[0])
    return {
        "states_at_kills": [[before[run]["state"] for run in RUNS] for before in kills],
        "interruptions": [jobs[run]["interruptions"] for run in RUNS],
        **checks,
        "passed": all(checks.values()),
    }
