"""python -m measure.linking QUESTIONS DATABASES SELECTOR OUTPUT: asks about one database among a hundred.

QUESTIONS and DATABASES are a file and the folder of Spider. The databases of the questions, and then others in the
order of a hash of their names, become OUTPUT/joined.sqlite. OUTPUT/own.jsonl and joined.jsonl have the same questions,
for `quorum bench jsonl`. For each, it prints how often the selector finds the gold query's tables, and how long it
takes.
"""

import sys
import time
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import replace
from hashlib import sha256
from itertools import accumulate
from pathlib import Path
from statistics import fmean

import numpy as np

from conf.errors import QuorumError
from conf.schema.selector import read_selector
from conf.terminal import tell
from curation.folders import write_lines
from measure.linking.joined import join_databases, rename_tables
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.schema import fold
from rewards.sql.sqlite.schema import read_schema
from rollout.linking.roles import read_query
from rollout.linking.selector import Selector
from rollout.prompt.schema import SchemaReader
from rollout.tasks.records import read_json_list

DATABASES, TABLES = 100, 501
"""The joined file has at least so many of both, if the folder does."""


def write_questions(questions: Path, folder: Path, output: Path) -> dict[str, list[SqlTask]]:
    """The tasks about their own databases, and about the joined one. Raises QuorumError, OSError."""
    files = {file.stem: file.absolute() for file in folder.glob("*/*.sqlite") if file.stem == file.parent.name}
    own = []
    for record in read_json_list(questions):
        if (name := record.text("db_id")) not in files:
            raise QuorumError(f"{record.where}: {folder} has no database {name}")
        text, golds = record.text("question"), (record.text("query"),)
        own.append(SqlTask(id=record.where, db_id=name, question=text, gold_sqls=golds, databases=(str(files[name]),)))
    asked = {task.db_id for task in own}
    chosen = sorted(files, key=lambda name: (name not in asked, sha256(name.encode()).digest()))
    totals = list(accumulate(len(read_schema(files[name]).tables) for name in chosen))
    count = max(DATABASES, len(asked), bisect_left(totals, TABLES) + 1)
    output.mkdir(parents=True)
    target = output.absolute() / "joined.sqlite"
    names = join_databases([files[name] for name in chosen[:count]], target)
    sys.stdout.write(f"{len(names)} databases, {sum(map(len, names.values()))} tables\n")
    joined = [
        replace(task, databases=(str(target),), gold_sqls=(rename_tables(task.gold_sqls[0], names[files[task.db_id]]),))
        for task in own
    ]
    for name, tasks in (found := {"own": own, "joined": joined}).items():
        lines = [{"question": t.question, "sql": t.gold_sqls[0], "database": t.databases[0]} for t in tasks]
        write_lines(output / f"{name}.jsonl", lines)
    return found


def describe_selections(selector: Selector, tasks: Sequence[SqlTask]) -> str:
    """Raises QuorumError."""
    schemas, seconds, listed, hinted = SchemaReader(0), [], [], []
    for task in tasks:
        columns, started = schemas.read(task), time.perf_counter()
        found = selector.select(task, columns, fold)
        seconds.append(time.perf_counter() - started)
        tables = {fold(column.table) for column in columns}
        needed = read_query(task.gold_sqls[0], task.databases[0], dialect_of(task), tables).tables
        listed.append(needed <= {fold(table) for table, _ in found.relevance})
        hinted.append(needed == set(found.hint.partition("\n")[0].removeprefix("tables: ").split(", ")))
    median, slow = 1000 * np.percentile(seconds, [50, 99])
    return (
        f"all tables in the shortlist {fmean(listed):.1%}, exactly these in the hint {fmean(hinted):.1%}; "
        f"median {median:.0f} ms, 99th percentile {slow:.0f} ms, first question {seconds[0]:.1f} s"
    )


def main(arguments: Sequence[str]) -> int:
    if len(arguments) != 4:
        sys.stderr.write(__doc__ or "")
        return 2
    questions, folder, weights, output = arguments
    try:
        selector = Selector(str(read_selector(weights)))
        for name, tasks in write_questions(Path(questions), Path(folder), Path(output)).items():
            sys.stdout.write(f"{name}: {describe_selections(selector, tasks)}\n")
    except (QuorumError, OSError, ValueError) as error:
        return tell(QuorumError(str(error)))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
