"""Reads the published files of WikiTableQuestions. They are TSV files with escapes, and without quotes."""

import re
from dataclasses import dataclass
from pathlib import Path

from rollout.tasks.carriers import DataError

TRAINING, TEST = "data/training.tsv", "data/pristine-unseen-tables.tsv"
TRAIN, DEV = "data/random-split-1-train.tsv", "data/random-split-1-dev.tsv"
"""These two divide TRAINING by table."""
TAGGED_TRAINING, TAGGED_TEST = "tagged/data/training.tagged", "tagged/data/pristine-unseen-tables.tagged"
HEADER = ["id", "utterance", "context", "targetValue"]
_CONTEXT = re.compile(r"csv/(\d+)-csv/(\d+)\.csv")
_ESCAPES = {"n": " ", "p": "|", "\\": "\\"}

Cells = list[list[str]]
TableKey = tuple[str, str]
"""The numbers of a table's folder and of its file."""


@dataclass(frozen=True, kw_only=True, slots=True)
class WtqQuestion:
    """One line of a file of questions.

    >>> question = WtqQuestion(id="nt-1", text="who won?", table=("204", "590"), answer=["Ann"])
    """

    id: str
    text: str
    table: TableKey
    answer: list[str]


def table_file(root: Path, table: TableKey) -> Path:
    return root / f"csv/{table[0]}-csv/{table[1]}.tsv"


def read_questions(file: Path) -> list[WtqQuestion]:
    """The questions of a published file. Raises DataError."""
    header, *rows = read_tsv(file)
    if header != HEADER:
        raise DataError(f"{file} line 1: the columns {', '.join(HEADER)} are expected")
    questions = []
    for number, (key, text, context, target) in enumerate(rows, start=2):
        if (table := _CONTEXT.fullmatch(context)) is None:
            raise DataError(f"{file} line {number}: a table such as csv/204-csv/590.csv is expected, not {context!r}")
        questions.append(WtqQuestion(id=key, text=unescape(text), table=(table[1], table[2]), answer=_split(target)))
    return questions


def read_canonical(file: Path) -> dict[str, list[str]]:
    """The canonical answers of a tagged file, by the id of their question. Raises DataError."""
    header, *rows = read_tsv(file)
    if "id" not in header or "targetCanon" not in header:
        raise DataError(f"{file} line 1: the columns id and targetCanon are expected")
    key, canonical = header.index("id"), header.index("targetCanon")
    return {row[key]: _split(row[canonical]) for row in rows}


def _split(answer: str) -> list[str]:
    return [unescape(item) for item in answer.split("|")]


def read_tsv(file: Path) -> Cells:
    """The lines as cells, still escaped. The format has no quotes. Raises DataError."""
    try:
        rows = [line.split("\t") for line in file.read_text(encoding="utf-8-sig").rstrip("\n").split("\n")]
    except OSError as error:
        raise DataError(
            f"{file}: {error.strerror}: data.root must be a copy of https://github.com/ppasupat/WikiTableQuestions"
        ) from error
    except UnicodeDecodeError as error:
        raise DataError(f"{file}: not UTF-8 text at byte {error.start}") from error
    for number, row in enumerate(rows, start=1):
        if len(row) != len(rows[0]):
            raise DataError(f"{file} line {number}: {len(row)} cells, but the first line has {len(rows[0])}")
    return rows


def unescape(cell: str) -> str:
    """The text of a cell in one line, with plain spaces, as a query would write it."""
    return " ".join(re.sub(r"\\([np\\])", lambda found: _ESCAPES[found[1]], cell).split())
