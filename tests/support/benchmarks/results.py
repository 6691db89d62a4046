"""A benchmark's result folder with chosen verdicts."""

import json
from collections.abc import Sequence
from pathlib import Path


def write_run(folder: Path, right: Sequence[int | None], benchmark: str = "spider", question: str = "q") -> str:
    folder.mkdir(parents=True)
    verdicts = [
        {
            "index" if benchmark == "spider" else "question_id": i,
            "db_id": "dogs",
            "hardness": "easy",
            "difficulty": "simple",
            "exec": value,
            "ex": value,
            "soft_f1": None if value is None else value / 2,
            "sql": f"SELECT {value}",
            "question": f"{question} {i} <b>",
        }
        for i, value in enumerate(right)
    ]
    (folder / "verdicts.jsonl").write_text("".join(json.dumps(v) + "\n" for v in verdicts))
    scores = {
        "benchmark": benchmark,
        "data": "test",
        "totals": {"questions": 5, "exec": {}, "ex": {}, "soft_f1": {}},
        "by_level": {"easy": {}},
    }
    (folder / "scores.json").write_text(json.dumps(scores))
    return str(folder)
