"""Opens the DuckDB file into which tables are loaded."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path

import duckdb

from querying.quoting import quote_name, quote_text

Connect = Callable[[], AbstractContextManager[duckdb.DuckDBPyConnection]]
"""Opens the database. A connection for each file keeps the memory at that of one file."""


@contextmanager
def open_writer(database: Path, memory_mib: int) -> Iterator[Connect]:
    """Yields a function that connects to `database`. Only one connection may be open at a time. All share an instance
    of DuckDB, which takes longer to start than a small table takes to load. Raises duckdb.Error.
    """
    with duckdb.connect(config={"threads": "1", "memory_limit": f"{memory_mib}MiB"}) as instance:
        # An instance without a file of its own would spill into the working directory.
        instance.execute(f"SET temp_directory = {quote_text(f'{database}.tmp')}")
        yield partial(_attach, instance, database)


@contextmanager
def _attach(instance: duckdb.DuckDBPyConnection, database: Path) -> Iterator[duckdb.DuckDBPyConnection]:
    catalog = quote_name(database.stem)
    instance.execute(f"ATTACH {quote_text(str(database))} AS {catalog}")
    try:
        with instance.cursor() as connection:
            connection.execute(f"USE {catalog}")
            connection.execute("SET enable_progress_bar = false")  # it would be drawn among a command's results
            yield connection
            connection.execute("CHECKPOINT")  # DETACH would write too, but hides the cause of a failure
    finally:
        instance.execute(f"DETACH {catalog}")
