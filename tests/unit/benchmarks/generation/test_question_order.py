"""An engine reads a schema once if the questions about it follow each other."""

from benchmarks.carriers import Question
from benchmarks.generation.policy import group_by_database
from rewards.carriers import SqlTask


def test_questions_about_one_database_follow_its_first_one():
    asked = []
    for position, name in enumerate(["dogs", "cars", "dogs", "art", "cars"]):
        task = SqlTask(id=str(position), db_id=name, question="?", gold_sqls=(), databases=(name,))
        asked.append((Question(position=position, key=task.id, task=task), f"prompt {position}"))
    assert group_by_database(asked) == [asked[place] for place in (0, 2, 1, 4, 3)]
