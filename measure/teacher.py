"""python -m measure.teacher QUESTIONS OUTPUT [answers]: shows what it is worth to check a teacher's episodes.

A scripted teacher plays each question with a gold query five times through `quorum data teach`. It reads the tables,
and answers twice with the gold query and three times with one mistake. OUTPUT receives the kept episodes in rows.jsonl,
and all episodes of the same questions in all.jsonl, so that a student can be trained on either.

With `answers`, an episode is one turn with the query, under prompt=bare. A tiny student learns that in minutes.
QUESTIONS is a file, or the word demo: its questions then go into OUTPUT/train.jsonl and OUTPUT/heldout.jsonl.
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
from conf.schema.data import DemoData, JsonlData
from conf.schema.reward import RewardConfig
from conf.terminal import tell_errors
from curation.folders import new_folder, write_lines
from measure.scripted_model import HOST, Reply, asked, listener
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.instances.mutants import mutants
from rewards.sql.dialect import dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.verdicts import Verdicts
from rollout.tasks import load_tasks
from rollout.tasks.jsonl import read_split
from rollout.tools.calls import written
from trainer.evaluation.evaluate import evaluation_reward
from trainer.sft.scripts import script

EPISODES, RIGHT_EPISODES = 5, 2
DEMO_QUESTIONS = 4000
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


def player(tasks: Sequence[SqlTask], wrong: Mapping[str, str], *, tools: bool = True) -> Reply:
    """The turns of the teacher. It relies on the episodes of a question being played one after the other."""
    known, finished = {task.question: task for task in tasks}, Counter[str]()

    def reply(messages: Sequence[Mapping[str, Any]]) -> str | None:
        question = asked(next(one["content"] for one in messages if one["role"] == "user"), known)
        if question is None:
            return None
        if tools and not any(one["role"] == "assistant" for one in messages):
            return next(script(known[question], seed=0)).text
        sql = known[question].gold_sqls[0] if finished[question] % EPISODES < RIGHT_EPISODES else wrong[question]
        finished[question] += 1
        return written("final_answer", {"outcome": "sql", "sql": sql}) if tools else sql

    return reply


def teach_both(questions: Path, output: Path, *, tools: bool = True) -> int:
    """Raises QuorumError."""
    found, _ = read_split(JsonlData(train=str(questions)), questions, "heldout", None)
    if other := next((task for task in found.tasks if not task.has_gold), None):
        raise QuorumError(f"question {other.id} has no gold query, which the scripted teacher needs")
    if twice := next((text for text, count in Counter(t.question for t in found.tasks).items() if count > 1), None):
        raise QuorumError(f"the scripted teacher knows a question by its words, and {twice!r} is asked twice")
    wrong = mistaken(found.tasks)
    with listener(player(found.tasks, wrong, tools=tools), 0) as listening:
        threading.Thread(target=listening.serve_forever, daemon=True).start()
        model = [f"model.api=http://{HOST}:{listening.server_port}/v1", "model.name=scripted"]
        places = [f"data.questions={quoted(str(questions))}", f"output={quoted(str(output))}"]
        seen = ["environment.schema_format=compact", "environment.example_values=0", "environment.turns=5"]
        seen = ["prompt=agent", *seen] if tools else ["prompt=bare"]
        played = [f"sampling.n={EPISODES}", "model.requests_per_minute=600000"]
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
    tools = {"tools": row["tools"]} if "tools" in row else {}
    for number in range(EPISODES):
        messages = deepcopy(row["messages"])
        if number >= RIGHT_EPISODES and tools:
            messages[-1]["tool_calls"][0]["function"]["arguments"]["sql"] = wrong
        elif number >= RIGHT_EPISODES:
            messages[-1]["content"] = wrong
        yield {"id": f"{row['source']['question_id']}-{number}", "messages": messages, **tools}


def write_demo(output: Path) -> Path:
    """Writes the demo's questions, each wording once, and returns the file for the teacher. Raises QuorumError."""
    new_folder(output)
    tasks = load_tasks(DemoData(root=str(output.absolute() / "demo"), sft_size=1, train_size=DEMO_QUESTIONS))
    for name, split in (("train", tasks.train), ("heldout", tasks.heldout)):
        once = {task.question: task for task in split}.values()
        lines = ({"question": one.question, "sql": one.gold_sqls[0], "databases": one.databases} for one in once)
        write_lines(output / f"{name}.jsonl", lines)
    return output / "train.jsonl"


@tell_errors
def main(arguments: Sequence[str]) -> int:
    if len(arguments) < 2 or list(arguments[2:]) not in ([], ["answers"]):
        sys.stderr.write(__doc__ or "")
        return 2
    output = Path(arguments[1])
    questions = write_demo(output) if arguments[0] == "demo" else Path(arguments[0])
    return teach_both(questions, output, tools=not arguments[2:])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
