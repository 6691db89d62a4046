"""quorum bench rewards: measures how fast and stable the rewards are, and how easy it is to cheat them.

root=DIR holds spider/ and bird/ in their published layouts, and predictions/ with recorded predictions. The figures are
for this machine and say nothing about a policy.

Examples:
  quorum bench rewards root=DIR
  quorum bench rewards root=DIR measures=[throughput,gaming]
"""

import json
import os
import platform
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import get_args

from benchmarks.carriers import BenchmarkError
from conf.cli import run_entrypoint
from conf.output import refuse_existing, replace_text
from conf.schema.data import Denotation
from conf.schema.measure import Measure, RewardBenchmarkConfig
from measure.rewards import agents, counterexamples, engines, gaming, reference, skyrl, soak, throughput, votes

Figures = dict[str, float]

MEASURES: dict[Measure, dict[str, Callable[[RewardBenchmarkConfig], Figures]]] = {
    "throughput": {
        "spider": lambda config: throughput.measure(config, "spider"),
        "bird": lambda config: throughput.measure(config, "bird"),
    },
    "engines": {
        "sqlite": lambda config: engines.measure(config, "sqlite"),
        "duckdb": lambda config: engines.measure(config, "duckdb"),
        "postgres": lambda config: engines.measure(config, "postgres"),
    },
    "agents": {
        "sqlite agent": lambda config: agents.measure(config, "sqlite"),
        "duckdb agent": lambda config: agents.measure(config, "duckdb"),
        "postgres agent": lambda config: agents.measure(config, "postgres"),
    },
    "skyrl": {"skyrl": skyrl.measure},
    "votes": {name: partial(votes.measure, denotation=name) for name in get_args(Denotation)},
    "counterexamples": {
        "sqlite pairs": lambda config: counterexamples.measure(config, "sqlite"),
        "duckdb pairs": lambda config: counterexamples.measure(config, "duckdb"),
    },
    "memory": {"memory": throughput.measure_memory},
    "reference": {"reference": reference.measure},
    "soak": {"soak": soak.measure},
    "gaming": {
        "spider/finer": lambda config: gaming.measure(config, "spider", "finer"),
        "spider/ranked": lambda config: gaming.measure(config, "spider", "ranked"),
        "bird/finer": lambda config: gaming.measure(config, "bird", "finer"),
        "bird/ranked": lambda config: gaming.measure(config, "bird", "ranked"),
    },
}


def run(config: RewardBenchmarkConfig) -> int:
    """Runs the measurements and prints one line for each figure. Raises BenchmarkError."""
    if config.instances is not None and not Path(config.instances).is_dir():
        raise BenchmarkError(f"instances={config.instances}: no such folder")
    if config.output is not None and (Path(config.output).is_dir() or not Path(config.output).parent.is_dir()):
        raise BenchmarkError(f"output={config.output}: a file in a folder that exists expected")
    if config.output is not None:
        refuse_existing("output", Path(config.output))
    if "skyrl" in config.measures:
        skyrl.check_installed()
    found: dict[str, Figures | str] = {"machine": f"{platform.machine()}, {os.cpu_count()} CPUs"}
    for measure in config.measures:
        for name, take in MEASURES[measure].items():
            figures = take(config)
            found[name] = figures
            for key, value in figures.items():
                sys.stdout.write(
                    f"{name:<13} {key:<30} {value:,.4g}\n" if value < 10 else f"{name:<13} {key:<30} {value:,.0f}\n"
                )
            sys.stdout.flush()
    if config.output is not None:
        replace_text(Path(config.output), json.dumps(found, indent=1) + "\n")
    return 0


def main(arguments: Sequence[str]) -> int:
    return run_entrypoint(RewardBenchmarkConfig, "benchmark_rewards", run, __doc__ or "", arguments)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
