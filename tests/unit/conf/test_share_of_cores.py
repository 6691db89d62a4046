"""The engines of a command without a learner divide the cores of their machine."""

import pytest

from conf.loading import compose
from conf.loading.load import load
from conf.runtime.errors import ConfigError
from conf.schema.benchmark import JsonlBenchmark

SETTINGS = ["data.questions=questions.jsonl", "model.path=policy", "output=scores"]


@pytest.mark.parametrize(
    ("cores", "settings", "threads"),
    [
        (2, [], 2),
        (6, ["workers=2"], 3),
        (2, ["workers=3"], 1),
        (64, [], 8),
        (6, ["engine.threads=1"], 1),
        (6, ["cluster.address=auto"], 1),
        (6, ["cluster=single_gpu"], 1),
    ],
)
def test_a_benchmark_on_this_machine_uses_its_cores(monkeypatch, cores, settings, threads):
    monkeypatch.setattr(compose, "count_cores", lambda: cores)
    assert load(JsonlBenchmark, "benchmark_jsonl", [*SETTINGS, *settings]).engine.threads == threads


@pytest.mark.parametrize("workers", ["0", "many"])
def test_a_wrong_number_of_workers_is_reported_under_its_own_name(workers):
    with pytest.raises(ConfigError, match="workers"):
        load(JsonlBenchmark, "benchmark_jsonl", [*SETTINGS, f"workers={workers}"])
