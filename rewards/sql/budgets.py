"""The limits of a query that follow the size of its database.

The size is that of the stored data, not the work of a query: a join that multiplies rows stays over the limit on a
database of any size.
"""

import math
import os
from datetime import UTC, datetime
from typing import ClassVar

from conf.schema.reward import BudgetConfig
from rewards.sql.files import on_server

MIB = 2**20
DEFAULT = BudgetConfig()
LEAST_S = {"sqlite": 1.0}
"""The time limit on an empty database. Most wrong candidates that reach it are joins without a condition."""
OTHER_LEAST_S = 3.0
"""For engines that need time to plan, and may be behind a network."""
MIB_PER_S = 8
"""Each such part of the database adds a second. One GROUP BY over all rows takes about a quarter of that."""
MOST_S = 600.0
"""The longest limit that a size gives."""
MEMORY_PER_MIB = 4
MOST_MEMORY_MIB = 4096
UNCOUNTED = 2**62


class TimeLimit(BudgetConfig):
    """The budget of a question that somebody waits for. No verdict depends on it, so there is no second try."""

    retries: ClassVar[bool] = False

    def describe_timeout(self) -> str:
        return (
            f"over the time limit of {self.cpu_s:g} s: raise it with --timeout SECONDS (in Python: load(timeout=...))"
        )


def answering_budget(trained: BudgetConfig, database: str, dialect: str, timeout: float | None = None) -> BudgetConfig:
    """The budget of all queries for one question: they see this moment as now, and have a limit of time but none of
    steps. Without `timeout` (seconds) it follows the size of the database, and is no less than a limit that was raised
    for training. Raises DatabaseUnreadable.
    """
    size_mib = measure_mib(database)
    seconds = min(MOST_S, LEAST_S.get(dialect, OTHER_LEAST_S) + size_mib // MIB_PER_S)
    if _is_raised(trained):
        seconds = max(seconds, trained.cpu_s)
    seconds = timeout or seconds
    memory = _memory_mib(size_mib)
    own = {
        "clock": datetime.now(UTC).replace(tzinfo=None).isoformat(" ", "milliseconds"),
        "cpu_s": seconds,
        # A busy machine or a slow disk must not make a lost process of a query that is within its limit.
        "wall_s": trained.wall_s + 10 * seconds,
        "sqlite": trained.sqlite.model_copy(
            update={"vm_steps": UNCOUNTED, "heap_mib": max(memory, trained.sqlite.heap_mib)}
        ),
        "duckdb": trained.duckdb.model_copy(update={"memory_mib": max(memory, trained.duckdb.memory_mib)}),
        "postgres": trained.postgres.model_copy(update={"cost": UNCOUNTED}),
    }
    return TimeLimit(**dict(trained) | own)


def measure_mib(database: str) -> float:
    """The size of a database. 0 for a missing file, which its executor reports. Raises DatabaseUnreadable."""
    if on_server(database):
        from rewards.sql.postgres.databases import stored_bytes  # psycopg is optional

        return stored_bytes(database) / MIB
    # A database that is in use has its newest rows in a log beside it.
    files = (database, f"{database}-wal", f"{database}.wal")
    return sum(os.path.getsize(file) for file in files if os.path.isfile(file)) / MIB


def _is_raised(budget: BudgetConfig) -> bool:
    return (
        budget.cpu_s > DEFAULT.cpu_s
        or budget.sqlite.vm_steps > DEFAULT.sqlite.vm_steps
        or budget.postgres.cost > DEFAULT.postgres.cost
    )


def _memory_mib(size_mib: float) -> int:
    """A power of two, because a process starts anew for another limit."""
    return min(MOST_MEMORY_MIB, 1 << math.ceil(math.log2(max(1.0, MEMORY_PER_MIB * size_mib))))
