"""Submits three trainings that need two CPUs each, and then six benchmarks that need one."""

from typing import Any

from measure.service.team import ADDRESS, SHORT, Team


def measure_order(team: Team) -> dict[str, Any]:
    team.start_head()
    training = (*SHORT, "pipeline.steps=3")
    team.submit(*training, "run.name=first")
    team.await_end()
    team.submit("--multirun", *training, "run.name=sweep", "learner.learning_rate=1e-4,3e-4")
    team.submit(*training, "run.name=large")
    for number in range(1, 7):
        team.submit(
            "bench", "demo", f"model.path={ADDRESS}/runs/first", "workers=1", "limit=4", f"output=small{number}"
        )
    jobs = [job for job in team.await_end().values() if job["run"] != "first"]
    starts = sorted(job["started_s"] for job in jobs)
    rows = [
        {
            "run": job["run"],
            "state": job["state"],
            "started_as": starts.index(job["started_s"]) + 1,
            "waited_s": round(job["started_s"] - job["submitted_s"]),
        }
        for job in jobs
    ]
    return {"jobs": rows, "in_order": [job["started_s"] for job in jobs] == starts}
