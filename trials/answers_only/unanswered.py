"""python -m trials.answers_only.unanswered: the training questions of WikiTableQuestions without their answers.

The file is for data=jsonl, and serves on-policy distillation. With --teacher, each question also gets the teacher's
query as its `sql`, whether that is right or wrong. SFT on these is the control.
"""

import sys
from argparse import ArgumentParser
from collections.abc import Mapping, Sequence
from pathlib import Path

from benchmarks.comparison import read_run
from conf.runtime.errors import QuorumError
from conf.runtime.terminal import tell_errors
from conf.schema.data import WtqData
from curation.folders import write_lines
from querying.carriers import SqlTask
from records.files import Json
from rollout.tasks import load_tasks


def list_lines(tasks: Sequence[SqlTask], queries: Mapping[str, str] | None) -> list[Json]:
    """`queries` are the teacher's, by task id. A question for which it wrote nothing is left out. Raises QuorumError
    if the teacher has answered other questions.
    """
    lines: list[Json] = [{"id": task.id, "question": task.question, "database": task.databases[0]} for task in tasks]
    if queries is None:
        return lines
    if queries.keys() != {task.id for task in tasks}:
        raise QuorumError("--teacher: a run of `quorum bench wtq data.split=train` on all questions is expected")
    return [line | {"sql": queries[line["id"]]} for line in lines if queries[line["id"]].strip()]


@tell_errors
def main() -> int:
    parser = ArgumentParser(prog="python -m trials.answers_only.unanswered", description=__doc__)
    parser.add_argument("root", help="the data set")
    parser.add_argument("output", type=Path, help="the new file")
    parser.add_argument("--teacher", metavar="RUN", help="the teacher's run of `quorum bench wtq data.split=train`")
    options = parser.parse_args()
    queries = None
    if options.teacher:
        verdicts = read_run(options.teacher).verdicts.values()
        queries = {verdict["question_id"]: verdict["sql"] for verdict in verdicts}
    lines = list_lines(load_tasks(WtqData(root=options.root)).train, queries)
    try:
        write_lines(options.output, lines)
    except OSError as error:
        raise QuorumError(f"{options.output} cannot be written: {error.strerror}") from error
    return 0


if __name__ == "__main__":
    sys.exit(main())
