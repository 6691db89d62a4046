"""Shows the cells that a question names, as conditions that a policy can copy (prompt.linking=cells).

    use race: driver = 'Niki Lauda', year = 1975, notes LIKE '%retired%'

It suits small tables whose cells people name in part, such as by a surname. A run of the question's words names a cell
if the cell has them all. A run that several cells of a column contain becomes a LIKE. If one of these is just that
text, the hint has both conditions, since only the question tells which is meant. Unlike the value index (values.py),
this finds numbers too, and needs no file for each of a data set's thousands of tables.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from difflib import get_close_matches
from functools import lru_cache
from os.path import commonprefix
from typing import Literal, NamedTuple
from unicodedata import combining, normalize

from querying.carriers import SqlTask, Value
from querying.sql.dialect import dialect_of
from querying.sql.examples import literal
from querying.words import singular
from rollout.columns.described import KEPT_DATABASES, Described, DescribedColumn, Quoted, by_table
from rollout.columns.first_rows import read_first_rows
from rollout.columns.stems import words as content_words

ROWS = 2_000
"""So many rows of each table are read."""
MOST_CONDITIONS, MOST_COLUMNS = 4, 2
"""The most mentions in a hint, and the most for the same words."""
SHORTEST_PART = 4
"""A part of a cell with fewer letters is in many questions by chance. One with a capital may be a letter shorter."""
SHORTEST_MISSPELT, SIMILAR = 5, 0.82
"""A word of so many letters that no cell has stands for one that is so similar, by difflib's ratio."""
_ORDINAL = re.compile(r"\d+(?:st|nd|rd|th)\b")
_WORD = re.compile(rf"{_ORDINAL.pattern}|\d+(?:,\d{{3}}\b)*(?:\.\d+)?|[^\W\d_]+")


class _Cell(NamedTuple):
    column: DescribedColumn
    value: Value
    words: tuple[str, ...]


class _Mention(NamedTuple):
    """The cells of one column that have a run of the question's words."""

    places: range
    is_whole: bool
    """The run has all words of the cells."""
    cells: list[_Cell]


class CellMatch(NamedTuple):
    """A condition of the hint."""

    column: DescribedColumn
    said: str
    """The question's words for it, in lower case and without accents."""
    sign: Literal["=", "LIKE"]
    value: Value
    """The cell, or for LIKE the text that the cells contain."""

    def write_test(self, quote_text: Callable[[str], str]) -> str:
        """Returns what follows the column in the condition."""
        operand = f"%{self.value!s}%" if self.sign == "LIKE" else self.value
        return f"{self.sign} {literal(operand, quote_text)}"


class NamedCells:
    """Keeps the cells of the databases that were last asked about."""

    def __init__(self) -> None:
        self._index_of = lru_cache(maxsize=KEPT_DATABASES)(_CellIndex)

    def hint(self, task: SqlTask, columns: Described, quoted: Quoted) -> str:
        """Returns one line, or '' if the question names no cell. Raises DatabaseUnreadable."""
        tables: dict[str, list[str]] = defaultdict(list)
        for match in self.find(task, columns):
            test = match.write_test(dialect_of(task).quote_text)
            tables[quoted(match.column.table)].append(f"{quoted(match.column.name)} {test}")
        lists = [f"{table}: {', '.join(dict.fromkeys(conditions))}" for table, conditions in tables.items()]
        return f"use {'; '.join(lists)}" if lists else ""

    def find(self, task: SqlTask, columns: Described) -> list[CellMatch]:
        """Returns the conditions in the order of the question. Raises DatabaseUnreadable."""
        index = self._index_of(task.databases[0], task.dialect, columns)
        typed = _find_words(task.question)
        said = [index.respell(_normalise(word)) for word in typed]
        matches = []
        for mention in _choose(list(index.find(said))):
            match = _match_cells(mention, typed, said)
            if match is None:
                continue
            matches.append(match)
            if match.sign == "=" and index.is_inside_others(match.column, match.value):
                matches.append(match._replace(sign="LIKE"))
        return matches


class _CellIndex:
    """The different cells of a database, by their words."""

    def __init__(self, database: str, dialect: str, columns: Described) -> None:
        self._names = {word for column in columns for word in _split(column.name)}
        self._cells: list[_Cell] = []
        tables = by_table(columns)
        for table, rows in read_first_rows(database, dialect, columns, ROWS).items():
            for column, values in zip(tables[table], zip(*rows, strict=True), strict=False):
                # A key that counts the rows holds every small number.
                if not (column.primary_key and values == tuple(range(1, len(rows) + 1))):
                    shown = (value for value in values if isinstance(value, str) or literal(value))
                    self._cells += [_Cell(column, value, _split(str(value))) for value in dict.fromkeys(shown)]
        self._holders: dict[str, list[int]] = defaultdict(list)
        for number, cell in enumerate(self._cells):
            for word in dict.fromkeys(cell.words):
                self._holders[word].append(number)

    def respell(self, word: str) -> str:
        """Returns the stored word that a word of the question stands for, such as "italy" for "italian"."""
        if word in self._holders or word in self._names:
            return word
        if _ORDINAL.fullmatch(word):
            return word[:-2]
        if len(word) < SHORTEST_MISSPELT or not word.isalpha():
            return word
        alike = [stored for stored in self._holders if stored[:2] == word[:2]]
        close = get_close_matches(word, alike, n=1, cutoff=SIMILAR)
        return next(iter(close or [stored for stored in alike if _differ_in_ending(word, stored)]), word)

    def find(self, said: Sequence[str]) -> Iterator[_Mention]:
        groups: dict[tuple[range, bool, tuple[str, str]], list[_Cell]] = defaultdict(list)
        for number in sorted({number for word in said for number in self._holders.get(word, ())}):
            cell = self._cells[number]
            for places in _find_runs(said, cell.words):
                run = [said[place] for place in places]
                is_whole = _count_content(run) == _count_content(cell.words)
                if is_whole or self._is_telling(run, cell):
                    groups[places, is_whole, cell.column.stored].append(cell)
        return (_Mention(places, is_whole, cells) for (places, is_whole, _), cells in groups.items())

    def is_inside_others(self, column: DescribedColumn, value: Value) -> bool:
        """Whether a text stands as whole words in a longer cell of its column, as Peru does in "Lima, Peru"."""
        if not isinstance(value, str) or len(value) < SHORTEST_PART or not literal(f"%{value}%"):
            return False
        words = _split(value)
        others = (self._cells[number] for number in self._holders[words[0]])
        longer = (cell for cell in others if cell.column.stored == column.stored and set(words) < set(cell.words))
        return any(value.lower() in str(cell.value).lower() for cell in longer)

    def _is_telling(self, run: Sequence[str], cell: _Cell) -> bool:
        """Whether a part of a cell is more than a column's name or a short word."""
        own = "".join(word for word in run if word not in self._names and content_words(word))
        if not isinstance(cell.value, str):
            return False
        has_capital = own.isalpha() and own not in cell.value
        return len(own) + has_capital >= SHORTEST_PART


def _find_words(text: str) -> list[str]:
    plain = "".join(letter for letter in normalize("NFKD", text) if not combining(letter))
    return _WORD.findall(plain.casefold())


def _split(text: str) -> tuple[str, ...]:
    return tuple(map(_normalise, _find_words(text)))


def _count_content(words: Sequence[str]) -> int:
    return sum(bool(content_words(word)) for word in words)


@lru_cache(maxsize=2**12)
def _normalise(word: str) -> str:
    if word[0].isdigit():
        return word.replace(",", "").removesuffix(".0")
    return singular(word) if len(word) > 3 else word


def _differ_in_ending(word: str, stored: str) -> bool:
    shared = len(commonprefix((word, stored)))
    return shared >= max(4, len(word) - 3, len(stored) - 2)


def _find_runs(said: Sequence[str], stored: Sequence[str]) -> Iterator[range]:
    """The runs of words that a cell has, in any order, without everyday words at their ends."""
    runs: list[list[int]] = [[]]
    for place, word in enumerate(said):
        # A word that comes more often than in the cell begins another mention: "May 3, May 9".
        if runs[-1] and [said[earlier] for earlier in runs[-1]].count(word) >= stored.count(word):
            runs.append([])
        if word in stored and content_words(word):
            runs[-1].append(place)
    return (range(run[0], run[-1] + 1) for run in runs if run)


def _choose(mentions: Sequence[_Mention]) -> list[_Mention]:
    """Gives each word to its longest mention, and of equally long ones to the whole cells. The result is in the order
    of the question.
    """
    chosen: list[_Mention] = []
    for mention in sorted(
        mentions, key=lambda mention: (-len(mention.places) - mention.is_whole, not mention.is_whole)
    ):
        rivals = [other for other in chosen if not set(other.places).isdisjoint(mention.places)]
        is_tied = all((other.places, other.is_whole) == (mention.places, mention.is_whole) for other in rivals)
        if is_tied and len(rivals) < MOST_COLUMNS:
            chosen.append(mention)
    return sorted(chosen[:MOST_CONDITIONS], key=lambda mention: mention.places.start)


def _match_cells(mention: _Mention, typed: Sequence[str], said: Sequence[str]) -> CellMatch | None:
    """Returns None if no short text finds the cells."""
    words = " ".join(typed[place] for place in mention.places)
    run = tuple(said[place] for place in mention.places)
    cell = max(mention.cells, key=lambda cell: cell.words == run)  # the scores 1-0 and 0-1 have the same words
    if (mention.is_whole or len(mention.cells) == 1) and literal(cell.value):
        return CellMatch(cell.column, words, "=", cell.value)
    text = str(cell.value)
    pieces = list(_WORD.finditer(text))
    runs = _find_runs([next(iter(_split(piece[0])), "") for piece in pieces], run)
    places = max(runs, key=len, default=range(0))
    for last in reversed(places):
        part = text[pieces[places.start].start() : pieces[last].end()]
        if literal(f"%{part}%"):
            return CellMatch(cell.column, words, "LIKE", part)
    return None
