"""The parts of CI, and the jobs of each: commands that can run side by side.

Every test file of a part's folder is in exactly one job. A new file needs no entry here.
"""

import sys
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.lanes.quick import QUICK, QUICK_TRAININGS, QUICK_UNITS

ROOT = Path(__file__).resolve().parents[2]
RELEASES = ROOT.parent / "shared" / "releases"
RESUMED = ("63f86c71",)
"""Releases whose check also trains their stored run for one more step. Each has a process of its own."""
LOGS = ROOT / ".test-logs"

TRAINING = {
    # All but test_jobs_on_ray share the fixture `finished`, a whole run.
    "recipes": (
        "quorum/test_python_front",
        "trainer/test_training_run",
        "operate/test_jobs_on_ray",
        "measure/test_chaos",
    ),
    "recovery": ("trainer/test_disturbed_run", "trainer/test_adapter_run", "examples/test_notebook"),
    "asynchronous": ("trainer/test_asynchronous_run", "curation/test_single_table", "trainer/test_spider_smoke"),
}
"""Jobs of tests/integration that train as a user does, with their files."""
SERVICES = {
    "hosts": ("measure/test_hosts_commands", "measure/test_service_on_hosts"),
    # In this order, the last three share one Ray and one process with vLLM's imports.
    "engines": (
        "operate/test_trained_policy",
        "benchmarks/test_benchmark_policy",
        "rollout/test_shared_prompts",
        "rollout/test_rollout_engine",
    ),
    "learner": ("trainer/test_learner_group", "trainer/test_learner_ranks", "trainer/test_replay"),
    "rewards": (
        "rewards/test_reward_client",
        "placement/test_ray_calls",
        "rewards/test_reward_http",
        "rollout/test_cluster_devices",
    ),
}
"""Its other jobs of many processes. Of the remaining files, one job takes those of the trainer, and one all others."""
PARTS = ("wheel", "training", "integration", "releases", "lint", "unit", "docs")
"""The jobs of many processes come first, and the shortest jobs last."""
EXTRA_PARTS = ("quick", "slow")
"""They run only if named. `quick` takes its files from the other parts, and `slow` has the tests that those omit."""
UNIT_JOBS = 3
"""For each lane. Each job imports torch again."""
USUAL_FILE_S = 3.0


@dataclass(frozen=True)
class Job:
    name: str
    command: tuple[str, ...]
    tests: bool = False
    """Whether the command is pytest."""
    light: bool = False
    """Whether it is mostly one process, which needs little memory and seldom waits."""


def list_jobs(
    parts: Sequence[str],
    *,
    lanes: int,
    only: Collection[str] | None = None,
    options: Sequence[str] = (),
    seconds: Mapping[str, float] | None = None,
) -> list[Job]:
    """The jobs of these parts, in the order of PARTS. `only`: the test files to run, if not all. `options` go to
    pytest. `seconds`: what the files took in an earlier run.
    """

    def share(groups: dict[str, list[str]], *, light: bool = False, marker: str = "not slow") -> list[Job]:
        chosen = {name: [file for file in files if only is None or file in only] for name, files in groups.items()}
        return [_pytest(name, files, options, light, marker) for name, files in chosen.items() if files]

    services = {name: _integration_files(stems) for name, stems in SERVICES.items()}
    unit = [file for file in _test_files("unit") if only is None or file in only]
    dealt = deal_files(unit, seconds or {}, UNIT_JOBS * lanes)
    jobs = {
        "training": share({name: _integration_files(stems) for name, stems in TRAINING.items()}),
        "wheel": share({"wheel": _test_files("wheel")}),
        "integration": share(services | _group_remaining_files()),
        "unit": share({f"unit-{number}": files for number, files in enumerate(dealt, start=1)}, light=True),
        "quick": share(_match_files(QUICK_TRAININGS)) + share(_match_files(QUICK_UNITS), light=True),
        "slow": share({"slow": _list_slow_files()}, marker="slow"),
    }
    jobs["releases"] = _list_release_jobs()
    jobs["lint"] = [Job("lint", ("make", "--keep-going", "lint"), light=True)]
    jobs["docs"] = [Job("docs", ("make", "docs"), light=True)]
    return [job for part in (*EXTRA_PARTS, *PARTS) if part in parts for job in jobs[part]]


def deal_files(files: Sequence[str], seconds: Mapping[str, float], count: int) -> list[list[str]]:
    """Divides files among `count` jobs, whose times fall in the ratio count : ... : 2 : 1. The last jobs are then too
    short to leave a core idle for long.
    """
    jobs: list[list[str]] = [[] for _ in range(count)]
    loads = [0.0] * count
    for file in sorted(files, key=lambda file: -seconds.get(file, USUAL_FILE_S)):
        file_s = seconds.get(file, USUAL_FILE_S)
        emptiest = min(range(count), key=lambda job: (loads[job] + file_s) / (count - job))
        jobs[emptiest].append(file)
        loads[emptiest] += file_s
    return [sorted(own) for own in jobs]


def _match_files(jobs: Mapping[str, Sequence[str]]) -> dict[str, list[str]]:
    """The files that the patterns of each job name."""
    groups = {}
    for name, patterns in jobs.items():
        files = (file for pattern in patterns for file in sorted((ROOT / "tests").glob(pattern)))
        groups[name] = [str(file.relative_to(ROOT)) for file in files]
    return groups


def list_files_after_quick() -> set[str]:
    """The test files that `make test` does not run."""
    return set(_test_files("")).difference(*_match_files(QUICK).values())


def _list_release_jobs() -> list[Job]:
    jobs, together = [], []
    for check in sorted(RELEASES.glob("*/check.py")):
        if check.parent.name in RESUMED:
            jobs.append(Job(f"release-{check.parent.name}", (sys.executable, str(check), "--resume")))
        else:
            together.append(str(check))
    if together:
        jobs.append(Job("releases", (sys.executable, "-m", "tests.lanes.releases", *together)))
    return jobs


def _list_slow_files() -> list[str]:
    return [file for file in _test_files("") if "mark.slow" in (ROOT / file).read_text(encoding="utf-8")]


def _test_files(folder: str) -> list[str]:
    return sorted(str(file.relative_to(ROOT)) for file in (ROOT / "tests" / folder).rglob("test_*.py"))


def _integration_files(stems: Sequence[str]) -> list[str]:
    return [f"tests/integration/{stem}.py" for stem in stems]


def _group_remaining_files() -> dict[str, list[str]]:
    named = {file for stems in (TRAINING | SERVICES).values() for file in _integration_files(stems)}
    trainer = [file for file in _test_files("integration/trainer") if file not in named]
    others = [file for file in _test_files("integration") if file not in named and file not in trainer]
    return {"trainer": trainer, "others": others}


def _pytest(name: str, files: Sequence[str], options: Sequence[str], light: bool, marker: str) -> Job:
    # A file that does not import is a failure, and the other files still run.
    usual = ("-q", "--continue-on-collection-errors", "--durations=5", "-m", f"not gpu and {marker}")
    # pyproject.toml's limit for a test that hangs is for a machine of its own, and a job may have a third of it.
    usual += ("--timeout=1200",)
    progress = ("-p", "tests.lanes.progress", f"--durations-file={LOGS / name}.tsv")
    return Job(name, (sys.executable, "-m", "pytest", *usual, *progress, *files, *options), tests=True, light=light)
