"""The data for the measurements of teachers and of the memory reward."""

import json
from pathlib import Path

from measure.ablation.noted import main as write_noted
from measure.teacher import main as teach_both
from tests.dogs import write_dogs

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
    write_noted(questions(tmp_path), tmp_path / "noted.jsonl", 2)
    first, _ = read(tmp_path / "noted.jsonl")
    assert first["trace"]["sql"] == "SELECT dog . name FROM dog WHERE dog . age > 2"
    assert all(word in first["trace"]["reasoning"] for word in ("dog", "name", "age"))
