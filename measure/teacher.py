"""python -m measure.teacher QUESTIONS OUTPUT: shows what it is worth to check a teacher's episodes.

A scripted teacher plays each question with a gold query five times through `quorum data teach`. It reads the tables,
and answers twice with the gold query and three times with one mistake. OUTPUT receives the kept episodes in rows.jsonl,
and all episodes of the same questions in all.jsonl, so that a student can be trained on either.
"""

import json
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from pathlib import Path
from random import Random
from typing import Any

from conf.errors import QuorumError
from conf.load import quoted
from conf.processes import module_command
from conf.schema.data import JsonlData
from conf.schema.reward import RewardConfig
from conf.terminal import tell
from curation.folders import write_lines
from measure.scripted_model import HOST, Reply, asked, listener
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.instances.mutants import mutants
from rewards.sql.dialect import dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.verdicts import Verdicts
from rollout.environments.calls import written
from rollout.tasks.jsonl import read_split
from trainer.evaluate import evaluation_reward
from trainer.sft.episodes import script

EPISODES, RIGHT_EPISODES = 5, 2
TRIED = 4
"""Mutants of a gold query that are executed to find a wrong one."""


def mistaken(tasks: Sequence[SqlTask]) -> dict[str, str]:
    """For each question a mutant of its gold query that is wrong: some mutants give the gold's result."""
    tried = []
    for task in tasks:
        changed = mutants(task.gold_sqls[0], dialect_of(task).schema(task.databases[0]), dialect=task.dialect)
        tried.append((task, [one.sql for one in Random(task.question).sample(changed, min(len(changed), TRIED))]))
    with ExecutorPool(1) as pool:
        compared = Verdicts(evaluation_reward(RewardConfig(), "all"), pool).compare(tried)
    return {
        task.question: next((sql for sql in sqls if found.of(sql).executed.level != RIGHT), "SELECT NULL")
        for (task, sqls), found in zip(tried, compared, strict=True)
    }


def player(tasks: Sequence[SqlTask], wrong: Mapping[str, str]) -> Reply:
    """The turns of the teacher. It relies on the episodes of a question being played one after the other."""
    known, finished = {task.question: task for task in tasks}, Counter[str]()

    def reply(messages: Sequence[Mapping[str, Any]]) -> str | None:
        question = asked(messages[1]["content"], known)
        if question is None:
            return None
        if not any(one["role"] == "assistant" for one in messages):
            return next(script(known[question], seed=0)).text
        sql = known[question].gold_sqls[0] if finished[question] % EPISODES < RIGHT_EPISODES else wrong[question]
        finished[question] += 1
        return written("final_answer", {"outcome": "sql", "sql": sql})

    return reply


def teach_both(questions: Path, output: Path) -> int:
    """Raises QuorumError."""
    found, _ = read_split(JsonlData(train=str(questions)), questions, "heldout", None)
    if other := next((task for task in found.tasks if not task.has_gold), None):
        raise QuorumError(f"question {other.id} has no gold query, which the scripted teacher needs")
    if twice := next((text for text, count in Counter(t.question for t in found.tasks).items() if count > 1), None):
        raise QuorumError(f"the scripted teacher knows a question by its words, and {twice!r} is asked twice")
    wrong = mistaken(found.tasks)
    with listener(player(found.tasks, wrong), 0) as listening:
        threading.Thread(target=listening.serve_forever, daemon=True).start()
        model = [f"model.api=http://{HOST}:{listening.server_port}/v1", "model.name=scripted"]
        places = [f"data.questions={quoted(str(questions))}", f"output={quoted(str(output))}"]
        seen = ["environment.schema_format=compact", "environment.example_values=0", "environment.turns=5"]
        played = ["prompt=agent", f"sampling.n={EPISODES}", "model.requests_per_minute=600000"]
        command = module_command("operate.teach", *model, *places, *seen, *played)
        try:
            status = subprocess.run(command, check=False).returncode
        finally:
            listening.shutdown()
    if not status:
        kept = map(json.loads, (output / "rows.jsonl").read_bytes().splitlines())
        write_lines(output / "all.jsonl", (one for row in kept for one in _episodes(row, wrong[row["question"]])))
    return status


def _episodes(row: Mapping[str, Any], wrong: str) -> Iterator[dict[str, Any]]:
    """All episodes of a kept row's question, which differ only in their last query. They name no gold query, so SFT
    takes them as they are.
    """
    for number in range(EPISODES):
        messages = deepcopy(row["messages"])
        if number >= RIGHT_EPISODES:
            messages[-1]["tool_calls"][0]["function"]["arguments"]["sql"] = wrong
        yield {"id": f"{row['source']['question_id']}-{number}", "messages": messages, "tools": row["tools"]}


def main(arguments: Sequence[str]) -> int:
    if len(arguments) != 2:
        sys.stderr.write(__doc__ or "")
        return 2
    try:
        return teach_both(Path(arguments[0]), Path(arguments[1]))
    except QuorumError as error:
        return tell(error)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
