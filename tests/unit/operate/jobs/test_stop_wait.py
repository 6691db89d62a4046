"""Ray's and Slurm's waits at a stop cover a step's grace period and the reference checkpoint on a slow disk."""

import re

import pytest

from conf.schema.stages import CheckpointConfig
from operate.jobs.submit import describe_job
from tests.support.paths import ROOT

NEEDED_S = CheckpointConfig().grace_s + 23 * 1024 / 125
"""23 GiB at 125 MiB/s."""


def read_wait(module):
    job = describe_job("id", command=["python", module], name="run", folder="/runs/run", code="0", submitter="me")
    return int(job.variables["RAY_JOB_STOP_WAIT_TIME_S"])


@pytest.mark.parametrize("module", ["trainer", "trainer.sft", "operate.improve"])
def test_ray_waits_for_a_training(module):
    assert read_wait(module) > NEEDED_S


def test_a_benchmark_has_no_checkpoint_to_wait_for():
    assert read_wait("benchmarks.spider") == 60


@pytest.mark.parametrize(
    ("script", "before"), [("slurm", "USR1@"), ("slurm_service", "USR1@"), ("slurm_service", "limit_s=")]
)
def test_slurm_waits_too(script, before):
    (seconds,) = re.findall(rf"{before}(\d+)", (ROOT / "examples" / f"{script}.sbatch").read_text())
    assert int(seconds) > NEEDED_S
