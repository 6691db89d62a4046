"""Shows rows of each table after the schema (prompt.rows), so that a policy sees how cells are written.

The rows are those that share the rarest words with the question, among the first SEARCHED_ROWS of a table. Cells are
SQL literals in one line, so that a query can copy them, and no cell can add a line to the prompt.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache

from querying.carriers import SqlTask, Value
from querying.quoting import quote_text
from querying.sql.dialect import dialect_named, dialect_of
from querying.sql.examples import MAX_VALUE_CHARS, literal
from rollout.columns.described import KEPT_DATABASES, Described, lower_case
from rollout.columns.first_rows import read_first_rows
from rollout.columns.stems import words

SEARCHED_ROWS = 200


@dataclass(frozen=True, kw_only=True, slots=True)
class _Row:
    text: str
    words: frozenset[str]


class RowReader:
    """Reads the first rows of each table, and keeps those of the databases that were last asked about."""

    def __init__(self) -> None:
        self._rows_of = lru_cache(maxsize=KEPT_DATABASES)(_read_rows)

    def text(self, task: SqlTask, columns: Described, count: int) -> str:
        """Up to `count` rows of each table, each as a line break and `table: cell, cell, ...`. `columns` describes the
        whole database. Raises DatabaseUnreadable.
        """
        if not count:
            return ""
        # With sft.spellings, one database is described under several names and in several orders.
        tables = self._rows_of(task.databases[0], task.dialect, columns)
        asked, written = words(task.question), lower_case(dialect_of(task).quoted)
        return "".join(
            f"\n{written(table)}: {row.text}"
            for table, rows in tables.items()
            for row in _choose_rows(rows, asked, count)
        )


def _choose_rows(rows: Sequence[_Row], asked: frozenset[str], count: int) -> list[_Row]:
    """In the order of the table. Of rows that match equally well, the first ones."""
    frequency = Counter(word for row in rows for word in row.words & asked)
    # Sorted words, because the order of a set would change the last bits of the sum from one process to the next.
    scores = [sum(1 / frequency[word] for word in sorted(row.words & asked)) for row in rows]
    return [rows[place] for place in sorted(sorted(range(len(rows)), key=lambda place: -scores[place])[:count])]


def _read_rows(database: str, dialect: str, columns: Described) -> dict[str, list[_Row]]:
    tables = read_first_rows(database, dialect, columns, SEARCHED_ROWS)
    quote = dialect_named(dialect).quote_text
    texts = ([", ".join(write_cell(cell, quote) for cell in row) for row in rows] for rows in tables.values())
    return {
        table: [_Row(text=text, words=words(text)) for text in own] for table, own in zip(tables, texts, strict=True)
    }


def write_cell(cell: Value, quote: Callable[[str], str] = quote_text) -> str:
    """A cell as a literal. Dots after it say that it is shortened; dots alone stand for a value without a literal.

    >>> [write_cell(cell) for cell in (3, "O'Hare", None, "two\\nlines", b"\\0")]
    ['3', "'O''Hare'", 'NULL', "'two'...", '...']
    """
    if cell is None or cell == "":
        return "NULL" if cell is None else "''"
    if not isinstance(cell, str):
        return literal(cell) or "..."
    start = cell[:MAX_VALUE_CHARS]
    start = start[: next((place for place, letter in enumerate(start) if not letter.isprintable()), len(start))]
    return (literal(start, quote) or "") + ("" if start == cell else "...")
