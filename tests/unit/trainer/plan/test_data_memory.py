"""Questions are in memory about once, and the plan says how much that is."""

import json
import tracemalloc

import pyarrow
import pyarrow.parquet
import pytest

from conf.schema.data import JsonlData
from rollout.tasks import load_tasks
from tests.support.databases.dogs import write_dogs
from trainer.plan.data_memory import estimate_data_bytes

ROWS, CHARS = 1000, 20_000
WRITERS = {
    "jsonl": lambda rows, file: file.write_text("".join(json.dumps(row) + "\n" for row in rows)),
    "json": lambda rows, file: file.write_text(json.dumps(rows)),
    "parquet": lambda rows, file: pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), file),
}


@pytest.mark.parametrize(("ending", "most_copies"), [("jsonl", 1.3), ("parquet", 1.3), ("json", 2.3)])
def test_reading_takes_what_the_plan_says(tmp_path, ending, most_copies):
    write_dogs(tmp_path / "dogs.sqlite", [("Rex", 3)])
    row = {"question": "Who?", "sql": "SELECT name FROM dog", "database": "dogs.sqlite", "evidence": "x" * CHARS}
    file = tmp_path / f"rows.{ending}"
    data = JsonlData(train=str(file))
    WRITERS[ending]([row], file)
    load_tasks(data)  # for its imports
    WRITERS[ending]([row] * ROWS, file)
    tracemalloc.start()
    try:
        assert len(load_tasks(data).train) == ROWS
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < most_copies * ROWS * CHARS
    assert peak < estimate_data_bytes(data) < 1.4 * peak
