"""Reads predictions from rows: a CSV, TSV, .xlsx or Parquet file, or JSON objects with one query each.

The queries are in the column `prediction`, or else in the only one with queries. A row finds its question by `index`,
`question_id` or `id`, by the text under `question`, or by its place, whichever the file has first.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from benchmarks.carriers import BenchmarkError, Prediction, QuestionSet
from benchmarks.pairing import Line, line_predictions
from conf.errors import DataError
from conf.notice import warn_once
from conf.terminal import visible
from rewards.sql.completion import begins_query, unfenced
from rewards.tables.cells import open_cells
from rewards.tables.keys import fold_key, list_keys
from rewards.tables.limits import FileUnreadable
from rewards.tables.records import Record, cell_records

NAMES = ("prediction", "predictions", "predicted", "predicted_sql", "pred", "pred_sql")
"""Names of the column with the queries."""
QUOTED = 80
"""Longest quotation of a question, characters."""
_HEADER = re.compile(r"""[\w \t,;|"'.#-]*""")


def is_query(value: object) -> bool:
    """Whether a value is a text that begins like a query, also inside a fence."""
    return isinstance(value, str) and begins_query(unfenced(value) or "")


def holds_table(text: str, questions: QuestionSet, *, quoting: bool) -> bool:
    """Whether lines are rows with cells, and not one query each: there is a header, a query behind other cells in most
    lines, or the name of a database behind a comma. With `quoting`, as in CSV, one query in quotes is enough.
    """
    lines = [line.strip() for line in text.split("\n") if line.strip()]
    first = {fold_key(name.strip('"')) for name in re.split(r"[\t,;|]", lines[0])}
    if not is_query(lines[0]) and _HEADER.fullmatch(lines[0]) and first & {*NAMES, "sql", "query"}:
        return True
    others = [line for line in lines if not is_query(line)]
    if quoting and any(line[0] == '"' and is_query(line[1:]) for line in others):
        return True
    inside = sum(any(is_query(cell.strip().lstrip('"')) for cell in re.split(r"[\t,;|]", line)) for line in others)
    databases = {question.task.db_id for question in questions.questions}
    return 2 * inside > len(lines) or all(line.rpartition(",")[2].strip() in databases for line in lines)


def read_cell_rows(file: Path) -> list[Record]:
    """The rows of a table, with or without a header. Raises DataError."""
    try:
        cells = open_cells(file)
        first = next((row for _, row in cells.source() if "".join(row).strip()), [])
        numbered = bool(first) and first[0].strip().isdecimal()
        if numbered or any(map(is_query, (*first, *cells.header))):
            cells = open_cells(file, header_line=0)
        for note in cells.notes:
            warn_once(visible(f"{file} {note}"))
        return cell_records(cells)
    except FileUnreadable as error:
        raise DataError(str(error)) from error


def row_predictions(file: Path, records: Sequence[Record], questions: QuestionSet) -> list[Prediction]:
    """One prediction for each question. Raises BenchmarkError and DataError."""
    names = {fold_key(name): name for record in records for name in record.fields}
    # The answers of `quorum ask` also have the query from before its repair.
    column = names["sql"] if {"sql", "written_sql"} <= names.keys() else _query_column(file, records, names)
    answers = [record.optional_text(column) for record in records]
    key = next((key for key in ("index", "question_id", "id") if key in names), None)
    if key is None and "question" in names:
        asked = [record.optional_text(names["question"]) for record in records]
        return list(_by_question(file, list(zip(asked, answers, strict=True)), questions))
    keys = [record.name(names[key]) for record in records] if key else []
    ids = [str(one) for one in questions.keys or (question.key for question in questions.questions)]
    if key is None and names.get("column_1", column) != column:  # no header, or the unnamed index that pandas writes
        first = [record.name(names["column_1"]) for record in records]
        keys = first if _are_numbers(first) or set(first) <= set(ids) else []
    if not keys and len(records) not in (len(questions.questions), questions.whole):
        raise BenchmarkError(f"{file}: {len(questions.questions)} rows expected, one a question; found {len(records)}")
    from_one = bool(keys) and set(keys) == {str(number) for number in range(1, len(keys) + 1)}
    # Numbers that are not the ids of these questions count the rows.
    named = key != "index" and set(keys) <= set(ids) and not (from_one and ids[:1] == ["0"])
    by_id = bool(keys) and (named or not _are_numbers(keys))
    if from_one and not by_id:
        warn_once(visible(f"{file} counts from 1: its number 1 is taken as the first question"))
    return line_predictions(file, list(_lines(records, answers, keys, by_id=by_id)), questions)


def _are_numbers(keys: Sequence[str]) -> bool:
    return all(key.isdecimal() and len(key) < 10 for key in keys)


def _lines(records: Sequence[Record], answers: Sequence[str], keys: Sequence[str], *, by_id: bool) -> Iterator[Line]:
    """Without keys, rows are in the order of the questions. Places count from 0, or else from 1."""
    places = [] if by_id else [int(key) for key in keys] or [*range(len(records))]
    first = int(sorted(places) == [*range(1, len(places) + 1)])
    for number, (record, answer) in enumerate(zip(records, answers, strict=True)):
        yield Line(
            where=record.where,
            place=None if by_id else places[number] - first,
            key=keys[number] if by_id else None,
            prediction=Prediction(candidates=(answer,)),
            entry=record.fields,
        )


def _query_column(file: Path, records: Sequence[Record], names: dict[str, str]) -> str:
    if named := next((names[name] for name in NAMES if name in names), None):
        return named
    counts = {name: sum(is_query(record.fields.get(name)) for record in records) for name in names.values()}
    # A question may begin with "Select" or "From", and a gold query is no prediction.
    found = [name for key, name in names.items() if counts[name] and key != "question" and "gold" not in key]
    if len(found) != 1:
        has = f"queries are in {list_keys(found)}" if found else f"no entry is a query in {list_keys([*counts])}"
        raise BenchmarkError(f"{file}: one column of queries expected, or one called prediction; {has}")
    if not found[0].startswith("column "):
        warn_once(visible(f"{file} has no column 'prediction': the queries are taken from {found[0]!r}"))
    return found[0]


def _by_question(file: Path, rows: Sequence[tuple[str, str]], questions: QuestionSet) -> Iterator[Prediction]:
    """A file with all questions in their order is read by place. In any other, rows are found by the text of their
    question, so it may have more of them.
    """
    asked = [(one.position, one.task.question.strip()) for one in questions.questions]
    if len(rows) == questions.whole and all(rows[place][0] == text for place, text in asked):
        yield from (Prediction(candidates=(rows[place][1],)) for place, _ in asked)
        return
    answers: dict[str, set[str]] = {}
    for text, answer in rows:
        answers.setdefault(text, set()).add(answer)
    for question in questions.questions:
        found = answers.get(question.task.question.strip(), set())
        if len(found) != 1:
            name = f"{question.task.question[:QUOTED]!r}"
            raise BenchmarkError(
                f"{file}: one row with question and prediction expected for {name}, found {len(found)}"
            )
        yield Prediction(candidates=tuple(found))
