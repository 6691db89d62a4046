"""quorum data wtq: prepares WikiTableQuestions, which has answers and no gold queries.

data.root is a copy of github.com/ppasupat/WikiTableQuestions; its random-split-1 is read. Only small tables are kept,
so scores cannot be compared with published ones. Each becomes a SQLite file with the table t. Its column row_id is the
position of a row. A column is numeric if all its cells are numbers or blank.

OUTPUT gets the tables and three files for data=jsonl and `quorum bench jsonl`. No two of them share a table:

  train.jsonl    the published training questions, without those of heldout.jsonl
  heldout.jsonl  the questions about `heldout_tables` training tables
  test.jsonl     the published dev questions

Examples:
  quorum data wtq data.root=WikiTableQuestions output=wtq
"""

import re
import sqlite3
import sys
import unicodedata
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path

from conf.cli import run_entrypoint
from conf.errors import ConfigError, QuorumError
from conf.schema.questions import WtqConfig
from conf.terminal import visible
from curation.folders import fill_folder, write_lines
from rewards.carriers import Value
from rewards.sql.dialect import dialect_named
from rollout.tasks.carriers import DataError

TRAIN, DEV = "data/random-split-1-train.tsv", "data/random-split-1-dev.tsv"
HEADER = ["id", "utterance", "context", "targetValue"]
NAME_CHARS = 40
_CONTEXT = re.compile(r"csv/(\d+)-csv/(\d+)\.csv")
_NUMBER = re.compile(r"[-+]?(0|[1-9][0-9]{0,14}|[1-9][0-9]{0,2}(,[0-9]{3}){1,4})(\.[0-9]+)?")
"""Without leading zeros: 007 is a code."""
_ESCAPES = {"n": " ", "p": "|", "\\": "\\"}

Cells = list[list[str]]


@dataclass(frozen=True, kw_only=True, slots=True)
class _Question:
    id: str
    text: str
    table: tuple[str, str]
    """The numbers of its folder and of its file."""
    answer: list[str]


def run(config: WtqConfig) -> int:
    """Writes the files and prints what they hold. Raises QuorumError; nothing is written then."""
    root = Path(config.data.root)
    train, dev = read_questions(root / TRAIN), read_questions(root / DEV)
    published = {key: _read_tsv(root / f"csv/{key[0]}-csv/{key[1]}.tsv") for key in {q.table for q in train + dev}}
    tables = {key: cells for key, cells in published.items() if _is_small(cells, config)}
    # By a hash, so that other limits hold out mostly the same tables.
    trained = sorted({q.table for q in train} & tables.keys(), key=lambda key: sha256(_path(key).encode()).digest())
    if len(trained) <= config.heldout_tables:
        raise ConfigError(
            f"heldout_tables={config.heldout_tables} leaves nothing to train on: {len(trained)} training tables are "
            "within max_rows, max_columns and max_bytes"
        )
    splits = {
        "train.jsonl": (train, set(trained[config.heldout_tables :])),
        "heldout.jsonl": (train, set(trained[: config.heldout_tables])),
        "test.jsonl": (dev, {q.table for q in dev} & tables.keys()),
    }
    report = []
    with fill_folder(Path(config.output)) as output:
        (output / "tables").mkdir()
        for key, cells in tables.items():
            write_table(output / _path(key), cells)
        for name, (questions, keys) in splits.items():
            lines = [
                {"id": one.id, "question": one.text, "database": _path(one.table), "answer": one.answer}
                for one in questions
                if one.table in keys
            ]
            write_lines(output / name, lines)
            report.append(f"{output / name}: {len(lines):,} questions about {len(keys):,} tables")
    large = sum(one.table not in tables for one in train + dev)
    report.append(f"left out: {large:,} questions about {len(published) - len(tables):,} larger tables")
    sys.stdout.writelines(f"{visible(line)}\n" for line in report)
    return 0


def _path(table: tuple[str, str]) -> str:
    return f"tables/{'_'.join(table)}.sqlite"


def read_questions(file: Path) -> list[_Question]:
    """The questions of a published file. Raises DataError."""
    header, *rows = _read_tsv(file)
    if header != HEADER:
        raise DataError(f"{file} line 1: the columns {', '.join(HEADER)} are expected")
    questions = []
    for number, (key, text, context, target) in enumerate(rows, start=2):
        if (table := _CONTEXT.fullmatch(context)) is None:
            raise DataError(f"{file} line {number}: a table such as csv/204-csv/590.csv is expected, not {context!r}")
        answer = [_unescape(value) for value in target.split("|")]
        questions.append(_Question(id=key, text=_unescape(text), table=(table[1], table[2]), answer=answer))
    return questions


def _read_tsv(file: Path) -> Cells:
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


def _unescape(cell: str) -> str:
    """The text of a cell in one line, with plain spaces, as a query would write it."""
    return " ".join(re.sub(r"\\([np\\])", lambda found: _ESCAPES[found[1]], cell).split())


def _is_small(cells: Cells, config: WtqConfig) -> bool:
    header, *rows = cells
    size = sum(len(_unescape(cell).encode()) for row in rows for cell in row)
    return len(rows) <= config.max_rows and len(header) <= config.max_columns and size <= config.max_bytes


def write_table(file: Path, cells: Cells) -> None:
    """Writes a database with the table t. The first line of `cells` is the header. Raises QuorumError."""
    header, *rows = ([_unescape(cell) for cell in row] for row in cells)
    typed = [type_column([row[place] for row in rows]) for place in range(len(header))]
    columns = ", ".join(f"{name} {kind}" for name, (kind, _) in zip(name_columns(header), typed, strict=True))
    try:
        with closing(sqlite3.connect(file)) as database, database:
            database.execute("PRAGMA synchronous = OFF")
            database.execute(f"CREATE TABLE t (row_id INTEGER PRIMARY KEY, {columns})")
            insert = f"INSERT INTO t VALUES (NULL{', ?' * len(header)})"
            database.executemany(insert, zip(*(values for _, values in typed), strict=True))
    except sqlite3.Error as error:
        raise QuorumError(f"{file} cannot be written: {error}") from error


def type_column(cells: Sequence[str]) -> tuple[str, list[Value]]:
    """The SQL type of a column and its values. A blank cell is NULL.

    >>> type_column(["7,169", "", "−3"]), type_column(["1", "2nd"])
    (('INTEGER', [7169, None, -3]), ('TEXT', ['1', '2nd']))
    """
    signed = [cell.replace("\N{MINUS SIGN}", "-") for cell in cells]
    if not any(cells) or not all(_NUMBER.fullmatch(cell) for cell in signed if cell):
        return "TEXT", [cell or None for cell in cells]
    if any("." in cell for cell in signed):
        return "REAL", [float(cell.replace(",", "")) if cell else None for cell in signed]
    return "INTEGER", [int(cell.replace(",", "")) if cell else None for cell in signed]


def name_columns(header: Sequence[str]) -> list[str]:
    """Different names in lower case that need no quotes.

    >>> name_columns(["Pick #", "From", "2012", "", "Gold", "Gold"])
    ['pick_number', 'from_', 'c_2012', 'col', 'gold', 'gold_2']
    """
    names = ["row_id"]
    for title in header:
        spelled = unicodedata.normalize("NFKD", title.lower().replace("#", " number ").replace("%", " pct "))
        plain = "".join(letter for letter in spelled if not unicodedata.combining(letter))
        stem = "_".join(re.findall("[a-z0-9]+", plain))[:NAME_CHARS].rstrip("_") or "col"
        stem = f"c_{stem}" if stem[0].isdigit() else stem
        name, copy = stem if dialect_named("sqlite").quoted(stem) == stem else f"{stem}_", 1
        while name in names:
            copy += 1
            name = f"{stem}_{copy}"
        names.append(name)
    return names[1:]


if __name__ == "__main__":
    sys.exit(run_entrypoint(WtqConfig, "data_wtq", run, __doc__ or "", sys.argv[1:]))
