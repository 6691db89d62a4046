"""Writes Spider's questions as the files of a user: as they are, and copied until there are many databases."""

import json
import shutil
from collections.abc import Iterable
from itertools import count, islice
from pathlib import Path
from typing import Any

Row = dict[str, Any]


def write_spider(spider: Path, folder: Path) -> list[str]:
    """Returns the settings for Spider's training questions, with its dev questions for validation."""
    folder.mkdir()
    train = _write(folder / "train.jsonl", _read(spider, "train_spider.json"))
    return [f"data.train={train}", f"data.heldout={_write(folder / 'dev.jsonl', _read(spider, 'dev.json'))}"]


def write_copies(spider: Path, folder: Path, *, questions: int, databases: int) -> list[str]:
    """The same for so many questions and databases. No two have the same content, which a cache would notice."""
    (folder / "databases").mkdir(parents=True)
    by_database: dict[str, list[Row]] = {}
    for row in _read(spider, "train_spider.json"):
        if Path(row["database"]).is_file():
            by_database.setdefault(row["database"], []).append(row)
    originals, rows = list(by_database), list[Row]()
    for number in range(databases):
        original = originals[number % len(originals)]
        copy = Path(shutil.copyfile(original, folder / "databases" / f"{number}.sqlite"))
        with copy.open("r+b") as file:  # SQLite's header has the user's version number here
            file.seek(60)
            file.write((number + 1).to_bytes(4))
        worded = (
            row | {"database": str(copy), "question": row["question"] + f" ({turn})" * bool(turn)}
            for turn in count()
            for row in by_database[original]
        )
        rows += islice(worded, questions // databases)
    train = _write(folder / "train.jsonl", rows)
    return [f"data.train={train}", f"data.heldout={_write(folder / 'dev.jsonl', _read(spider, 'dev.json'))}"]


def _read(spider: Path, name: str) -> list[Row]:
    return [
        {
            "question": entry["question"],
            "sql": entry["query"],
            "database": str(spider / "database" / entry["db_id"] / f"{entry['db_id']}.sqlite"),
        }
        for entry in json.loads((spider / name).read_text(encoding="utf-8"))
    ]


def _write(file: Path, rows: Iterable[Row]) -> Path:
    file.write_text("".join(json.dumps(row) + "\n" for row in rows), encoding="utf-8")
    return file
