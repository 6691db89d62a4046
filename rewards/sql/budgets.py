"""The limits of a query that follow the size of its database.

The size is that of the stored data, not the work of a query: a join that multiplies rows stays over the limit on a
database of any size.
"""

import math
import os
from datetime import UTC, datetime
from operator import attrgetter
from typing import ClassVar, TypeVar

from conf.schema.base import Section
from conf.schema.reward import BudgetConfig
from rewards.sql.files import on_server

Limits = TypeVar("Limits", bound=Section)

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
SMALL_MIB, MIB_PER_SHARE, MOST_SHARES = 10, 4, 100
"""The default work is enough for a small database. Each further part adds as much, up to the limits of benchmarks."""
MOST_CPU_S = 30.0
"""Its second try must end before a reward actor counts as lost (reward.server.timeout_s)."""
_LIMITS = {
    "VM step": "sqlite.vm_steps",
    "CPU budget": "cpu_s",
    "planner expects": "postgres.cost",
    " rows": "rows",
    "a result of more": "bytes",
    " characters, more": "sql_chars",
}
"""The setting, by a part of an executor's message."""
_MEMORY = {"sqlite": "sqlite.heap_mib", "duckdb": "duckdb.memory_mib", "postgres": "postgres.memory_mib"}


class TimeLimit(BudgetConfig):
    """The budget of a question that somebody waits for. No verdict depends on it, so there is no second try."""

    retries: ClassVar[bool] = False
    keeps_months: ClassVar[bool] = True

    def describe_timeout(self) -> str:
        return (
            f"over the time limit of {self.cpu_s:g} s: raise it with --timeout SECONDS (in Python: load(timeout=...))"
        )


def fit_budget(budget: BudgetConfig, database: str) -> BudgetConfig:
    """The budget on one database: see `BudgetConfig.follows_size`. Raises DatabaseUnreadable."""
    if not budget.follows_size or (size_mib := measure_mib(database)) <= SMALL_MIB:
        return budget
    shares = min(MOST_SHARES, 1 + math.ceil((size_mib - SMALL_MIB) / MIB_PER_SHARE))
    cpu_s, memory = min(MOST_CPU_S, DEFAULT.cpu_s + size_mib // MIB_PER_S), _memory_mib(size_mib)
    sqlite = _grow(budget.sqlite, DEFAULT.sqlite, vm_steps=shares * DEFAULT.sqlite.vm_steps, heap_mib=memory)
    duckdb = _grow(budget.duckdb, DEFAULT.duckdb, memory_mib=memory)
    postgres = _grow(budget.postgres, DEFAULT.postgres, cost=shares * DEFAULT.postgres.cost)
    grown = _grow(budget, DEFAULT, cpu_s=cpu_s, wall_s=min(2 * MOST_CPU_S, DEFAULT.wall_s * cpu_s / DEFAULT.cpu_s))
    return grown.model_copy(update={"sqlite": sqlite, "duckdb": duckdb, "postgres": postgres})


def _grow(section: Limits, default: Limits, **larger: float) -> Limits:
    own, usual = dict(section), dict(default)
    update = {name: max(value, own[name]) for name, value in larger.items() if own[name] == usual[name]}
    return section.model_copy(update=update)


def name_limit(error: str, budget: BudgetConfig, database: str, dialect: str) -> str | None:
    """The limit that an executor's error is about, as `name=value` below `budget`. Raises DatabaseUnreadable.

    >>> name_limit("out of the VM step budget", DEFAULT, "dogs.sqlite", "sqlite")
    'sqlite.vm_steps=20000000'
    """
    names = _LIMITS | ({"memory budget": _MEMORY[dialect]} if dialect in _MEMORY else {})
    name = next((name for words, name in names.items() if words in error), None)
    return name and f"{name}={attrgetter(name)(fit_budget(budget, database))}"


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
        "follows_size": False,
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
