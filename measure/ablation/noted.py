"""python -m measure.ablation.noted QUESTIONS OUTPUT COUNT: writes some questions again, each with reasoning to imitate.

The memory reward compares reasoning, and a small model writes none. Here a question's reasoning is the tables, columns
and values of its gold query, and its answer that query in the form of prompt=qualified. The questions are evenly
spaced in the file, and need gold queries.
"""

import sys
from pathlib import Path

from conf.schema.data import JsonlData
from curation.folders import write_lines
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rollout.tasks.jsonl import read_question_records, read_tasks
from rollout.tasks.notes import notes_of
from rollout.tasks.records import evenly_spaced
from trainer.sft.plain import plain


def with_trace(task: SqlTask) -> dict[str, object]:
    """A line for data=jsonl."""
    dialect, database, gold = dialect_of(task), task.databases[0], task.gold_sqls[0]
    sql = plain(gold, dialect.schema(database), dialect, schema_format="qualified") or gold
    trace = {"reasoning": notes_of(task).text, "sql": sql}
    return {"question": task.question, "database": str(Path(database).absolute()), "sql": gold, "trace": trace}


def main(questions: Path, output: Path, count: int) -> None:
    loaded, _ = read_tasks(JsonlData(train=str(questions)), questions, read_question_records(questions), "train")
    write_lines(output, map(with_trace, evenly_spaced(loaded.tasks, count)))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]))
