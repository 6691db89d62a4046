"""The command in a training's last lines."""

import shlex
from pathlib import Path

import pytest

from conf.arguments import parser
from rewards.carriers import SqlTask
from trainer.result import write_ask_command


@pytest.mark.parametrize("question", ['What\'s $(date) `id`; "x"?', "-5?"])
@pytest.mark.parametrize("database", ["/my data/a.sqlite", "postgres:shop"])
def test_the_command_keeps_a_question_as_text(question, database):
    task = SqlTask(id="a", db_id="a", question=question, evidence="-1 is\nnone", gold_sqls=(), databases=(database,))
    _, _, *words = shlex.split(write_ask_command(Path("runs/a"), task))
    found = parser("operate.ask").parse_args(words)
    assert (found.question.strip(), str(found.db), found.evidence) == (question, database, "-1 is none")
