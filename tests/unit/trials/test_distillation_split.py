"""The halves of Spider dev in the trial of distillation."""

import json

from records.files import read_rows
from trials.distillation.questions import TEST, split_dev


def test_the_wordings_of_a_query_stay_together_and_training_gets_no_query(tmp_path):
    entries = [
        {"db_id": "shop", "question": f"{number} {wording}", "query": f"{select} {number}"}
        for wording, select in (("first", "SELECT"), ("second", "select "))
        for number in range(12)
    ]
    (tmp_path / "dev.json").write_text(json.dumps(entries))
    split_dev(tmp_path / "out", tmp_path, "dev.json")
    tested = json.loads((tmp_path / "out" / TEST).read_text())
    validating, training = (list(read_rows(tmp_path / "out" / name)) for name in ("heldout.jsonl", "train.jsonl"))
    numbers = [[int(line["question"].split()[0]) for line in part] for part in (tested, validating, training)]
    assert numbers == [2 * [1, 3, 5, 7, 9, 11], 2 * [0, 10], 2 * [2, 4, 6, 8]]
    assert all(set(line) == {"question", "database"} for line in training)
