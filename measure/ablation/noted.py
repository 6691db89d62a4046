"""python -m measure.ablation.noted QUESTIONS OUTPUT COUNT: writes some questions again, each with reasoning to imitate.

The memory reward compares reasoning, and a small model writes none. Here a question's reasoning is the tables, columns
and values of its gold query, and its answer that query in the form of prompt=qualified. The questions are evenly
spaced in the file, and need gold queries.
"""

import sys
from collections.abc import Sequence
from pathlib import Path

from conf.errors import QuorumError
from conf.schema.data import JsonlData
from conf.terminal import tell_errors
from curation.folders import write_lines
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rollout.tasks.jsonl import read_question_records, read_tasks
from rollout.tasks.notes import notes_of
from rollout.tasks.records import evenly_spaced
from trainer.sft.plain import plain


def with_trace(task: SqlTask) -> dict[str, object]:
    """A line for data=jsonl. Raises QuorumError."""
    if not task.has_gold:
        raise QuorumError(f"question {task.id} has no gold query, from which its reasoning is made")
    dialect, database, gold = dialect_of(task), task.databases[0], task.gold_sqls[0]
    sql = plain(gold, dialect.schema(database), dialect, schema_format="qualified")
    if sql is None:
        raise QuorumError(f"question {task.id}: its gold query cannot be written in the qualified form")
    trace = {"reasoning": notes_of(task).text, "sql": sql}
    return {"question": task.question, "database": str(Path(database).absolute()), "sql": gold, "trace": trace}


@tell_errors
def main(arguments: Sequence[str]) -> int:
    if len(arguments) != 3 or not arguments[2].isdecimal() or not int(arguments[2]):
        sys.stderr.write(__doc__ or "")
        return 2
    questions, output, count = Path(arguments[0]), Path(arguments[1]), int(arguments[2])
    loaded, _ = read_tasks(JsonlData(train=str(questions)), questions, read_question_records(questions), "train")
    write_lines(output, [with_trace(task) for task in evenly_spaced(loaded.tasks, count)])
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
