"""The projects that earlier releases stored still answer rightly. The checks of releases show only that they open."""

import json
import shutil
import sqlite3
import subprocess
from contextlib import closing

import pytest

from conf.processes import module_command
from records.carried import read_carried
from records.versions import current_version
from tests.lanes.parts import RELEASES

QUESTIONS = RELEASES.parent / "cases" / "promises_0_8" / "shop_questions.jsonl"
LEAST_RIGHT = 24
"""Of the 30 questions. Without the amendments that these projects were fitted with, 15 are right."""

pytestmark = pytest.mark.skipif(not QUESTIONS.is_file(), reason=f"needs {QUESTIONS}")


@pytest.mark.parametrize("release", ["87081140", "6f17eb4b"])
def test_a_stored_project_keeps_its_right_answers(release, tmp_path):
    stored = shutil.copytree(RELEASES / release / "stored", tmp_path / "stored", copy_function=shutil.copyfile)
    command = module_command("operate.ask", str(stored / "shop"), "--questions", str(QUESTIONS))
    asked = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert asked.returncode == 0, asked.stderr

    golds = [json.loads(line)["sql"] for line in QUESTIONS.read_text(encoding="utf-8").splitlines()]
    with closing(sqlite3.connect(stored / "shop.sqlite")) as shop:
        results = [list(map(list, shop.execute(gold))) for gold in golds]
    answers = zip(json.loads(asked.stdout), results, strict=True)
    wrong = [answer["question"] for answer, rows in answers if answer.get("rows") != rows]
    assert len(golds) - len(wrong) >= LEAST_RIGHT, wrong


def test_a_project_of_0_8_does_not_get_the_earlier_rules():
    carried = read_carried(current_version(RELEASES / "68e23ceb" / "stored" / "mine").policy)
    assert carried.weights is not None
    assert not carried.has_earlier_rules
    assert carried.trusts_synthetic
