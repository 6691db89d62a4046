"""The server of a private Ray does not grow with the calls of a run."""

import time

import psutil
import pytest
import ray

pytest_plugins = ["tests.support.workers.shared_ray"]
pytestmark = [pytest.mark.integration, pytest.mark.usefixtures("shared_ray")]

REPORT_S = 2
"""Twice the interval at which Ray's workers report their calls by default."""


def test_finished_calls_leave_no_memory_behind():
    @ray.remote(num_cpus=0)
    class Idle:
        def rest(self):
            pass

    actor = Idle.remote()
    (started,) = ray._private.worker._global_node.all_processes["gcs_server"]
    server = psutil.Process(started.process.pid)
    ray.get(actor.rest.remote())
    before = server.memory_info().rss
    ray.get([actor.rest.remote() for _ in range(5000)])
    time.sleep(REPORT_S)
    # A record of each call would take about 20 MiB.
    assert server.memory_info().rss - before < 5 * 2**20
