"""The data for the measurements of teachers and of the memory reward."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from measure.ablation.noted import main as write_noted
from measure.teacher import main as teach_both
from measure.teacher import mistaken
from rewards.carriers import SqlTask
from tests.support.databases.dogs import write_dogs

GOLDS = {f"Which dogs are older than {age}?": f"SELECT name FROM dog WHERE age > {age}" for age in (2, 4, 6)}


def questions(folder: Path) -> Path:
    write_dogs(folder / "dogs.sqlite", [(f"dog {age}", age) for age in range(1, 13)])
    lines = ({"question": question, "sql": sql, "database": "dogs.sqlite"} for question, sql in GOLDS.items())
    (folder / "q.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return folder / "q.jsonl"


def read(file: Path) -> list:
    return [json.loads(line) for line in file.read_text().splitlines()]


def is_gold(row: dict) -> bool:
    question = row["messages"][1]["content"].rpartition("Question: ")[2]
    return row["messages"][-1]["tool_calls"][0]["function"]["arguments"]["sql"] == GOLDS[question]


def test_two_of_five_episodes_are_right_and_only_they_are_kept(tmp_path: Path) -> None:
    assert teach_both([str(questions(tmp_path)), str(tmp_path / "out")]) == 0
    assert [is_gold(row) for row in read(tmp_path / "out" / "all.jsonl")] == [True, True, False, False, False] * 3
    assert [is_gold(row) for row in read(tmp_path / "out" / "rows.jsonl")] == [True] * 3


def test_noted_questions_reason_about_the_columns_of_their_gold(tmp_path: Path) -> None:
    assert write_noted([str(questions(tmp_path)), str(tmp_path / "noted.jsonl"), "2"]) == 0
    first, _ = read(tmp_path / "noted.jsonl")
    assert first["trace"]["sql"] == "SELECT dog . name FROM dog WHERE dog . age > 2"
    assert first["trace"]["reasoning"] == "tables: dog\ncolumns: dog.name, dog.age\nvalues: 2"


def test_a_mistake_is_wrong_also_where_most_mutants_are_right(tmp_path: Path) -> None:
    file = write_dogs(tmp_path / "dogs.sqlite", [("Rex", 3)])
    sql = "SELECT max(age) FROM dog"  # of one row, as its minimum, sum and average
    tasks = [SqlTask(id=str(n), db_id="dogs", question=str(n), gold_sqls=(sql,), databases=(file,)) for n in range(9)]
    with closing(sqlite3.connect(file)) as database:
        assert [one for one in mistaken(tasks).values() if database.execute(one).fetchall() == [(3,)]] == []


@pytest.mark.parametrize(
    ("command", "more", "line", "message"),
    [
        (teach_both, [], {"question": "Who?", "answer": "dog 1"}, "has no gold query"),
        (teach_both, [], {"question": next(iter(GOLDS)), "sql": "SELECT age FROM dog"}, "is asked twice"),
        (write_noted, ["4"], {"question": "Who?", "answer": "dog 1"}, "has no gold query"),
        (write_noted, ["many"], {"question": "Who?", "sql": "SELECT age FROM dog"}, "QUESTIONS OUTPUT COUNT"),
    ],
)
def test_bad_input_is_refused_before_anything_is_written(command, more, line, message, tmp_path, capsys) -> None:
    file = questions(tmp_path)
    file.write_text(file.read_text() + json.dumps(line | {"database": "dogs.sqlite"}) + "\n")
    assert command([str(file), str(tmp_path / "out"), *more]) != 0
    assert message in capsys.readouterr().err
    assert not (tmp_path / "out").exists()


def test_a_teacher_without_tools_is_right_as_often(tmp_path):
    assert teach_both([str(questions(tmp_path)), str(tmp_path / "out"), "answers"]) == 0

    def verdicts(name):
        turns = (row["messages"][-2:] for row in read(tmp_path / "out" / name))
        return [said["content"] == GOLDS[asked["content"].splitlines()[-1]] for asked, said in turns]

    assert verdicts("all.jsonl") == [True, True, False, False, False] * 3
    assert verdicts("rows.jsonl") == [True] * 3
