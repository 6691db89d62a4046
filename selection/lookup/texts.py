"""The stored texts of the columns that known questions name values of, found by their words.

A column with more than HELD different texts is asked for the runs of each question's words instead, in whatever time
the budget of a query allows. Synonyms, abbreviations and misspellings are not found.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass

from conf.schema.reward import BudgetConfig
from rewards.quoting import quote_text
from rewards.sql.dialect import dialect_named
from rewards.sql.executor import ExecutorPool
from rewards.sql.query import Query
from rewards.sql.schema import DatabaseUnreadable
from selection.lookup.mentions import Mention, Wording, text_key

HELD = 50_000
"""Most texts of one column in memory."""
MAX_CHARS = 300
"""Longest text that a question may name."""
ASKED_WORDS = 16
"""Most words of a text that a large column is asked for."""

Texts = dict[str, dict[str, list[str]]]
"""The spellings of a text, by its key and its column."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Source:
    """The database whose texts are read."""

    database: str
    dialect: str
    pool: ExecutorPool | None
    budget: BudgetConfig

    def texts(self, sqls: Sequence[str]) -> list[list[str] | None]:
        """The first column of each query's result; None for one that fails. Raises DatabaseUnreadable."""
        queries = [Query(database=self.database, sql=sql, budget=self.budget, dialect=self.dialect) for sql in sqls]
        with nullcontext(self.pool) if self.pool else ExecutorPool(1) as pool:
            runs = pool.run(queries)
        if lost := next((run for run in runs if run.lost), None):
            raise DatabaseUnreadable(f"{self.database}: its stored texts cannot be read: {lost.error}")
        return [sorted(str(row[0]) for row in run.rows) if run.status == "ok" else None for run in runs]


class StoredTexts:
    """`columns` has the table's and the column's name in the schema, by the name that slots use. `seen` has the
    (column, text) pairs of known queries, which count even where no row holds them.
    """

    def __init__(self, source: Source, columns: Mapping[str, tuple[str, str]], seen: Iterable[tuple[str, str]]) -> None:
        quoted = dialect_named(source.dialect).quoted
        self._source = source
        self._texts: Texts = {}
        self._large: dict[str, tuple[str, str]] = {}
        selects = {}
        for name, (table, column) in columns.items():
            text = f"CAST({quoted(column)} AS TEXT)"
            selects[name] = f"SELECT DISTINCT {text} FROM {quoted(table)} WHERE", text
        sqls = [f"{select} length({text}) <= {MAX_CHARS} LIMIT {HELD + 1}" for select, text in selects.values()]
        for name, texts in zip(selects, source.texts(sqls), strict=True):
            if texts is None or len(texts) > HELD:
                self._large[name] = selects[name]
            else:
                _add(self._texts, ((name, text) for text in texts))
        keyed = [(column, text, text_key(text)) for column, text in seen]
        self.unstored = {key for column, _, key in keyed if key not in self._texts and column not in self._large}
        """The keys of the known queries' texts that no row holds, such as the parts that LIKE looks for."""
        _add(self._texts, ((column, text) for column, text, _ in keyed))
        self._longest: dict[str, int] = {}
        for key in self._texts:
            first = key.partition(" ")[0]
            self._longest[first] = max(self._longest.get(first, 0), key.count(" ") + 1)

    def shared(self) -> dict[tuple[str, str], float]:
        """For two columns, the share of the first's texts that the second holds too."""
        both: dict[tuple[str, str], int] = {}
        for columns in self._texts.values():
            for one in columns:
                for other in columns:
                    both[one, other] = both.get((one, other), 0) + 1
        return {(one, other): count / both[one, one] for (one, other), count in both.items()}

    def named(self, wording: Wording, *, ask: bool) -> Iterator[Mention]:
        """Each run of words that is a stored text. `ask`: also look into the large columns."""
        asked = self._asked(wording) if ask and self._large else {}
        words = wording.words
        for start, word in enumerate(words):
            longest = max(self._longest.get(word, 0), ASKED_WORDS if asked else 0)
            for end in range(start + 1, min(start + longest, len(words)) + 1):
                key = " ".join(words[start:end])
                if key in self._texts or key in asked:
                    found = self._texts.get(key, {}) | asked.get(key, {})
                    stored = {column: _nearest(texts, wording.text) for column, texts in found.items()}
                    written = wording.written(start, end)
                    yield Mention(start=start, end=end, kind="text", value=key, written=written, stored=stored)

    def _asked(self, wording: Wording) -> Texts:
        count = len(wording.words)
        runs = (wording.written(at, at + n) for n in range(1, ASKED_WORDS + 1) for at in range(count - n + 1))
        listed, room = [], self._source.budget.sql_chars - 1_000
        # SQLite's lower() changes ASCII letters only, so a run is also asked for as it was typed.
        for run in dict.fromkeys(form for typed in runs for form in (typed.lower(), typed) if typed.isprintable()):
            listed.append(quote_text(run))
            if (room := room - len(listed[-1]) - 10) < 0:
                listed.pop()
                break
        if not listed:
            return {}
        among = ", ".join(one if one == one.lower() else f"lower({one})" for one in listed)
        sqls = [f"{select} lower({text}) IN ({among}) LIMIT {HELD}" for select, text in self._large.values()]
        found: Texts = {}
        for name, texts in zip(self._large, self._source.texts(sqls), strict=True):
            _add(found, ((name, text) for text in texts or ()))
        return found


def _add(texts: Texts, pairs: Iterable[tuple[str, str]]) -> None:
    for column, text in pairs:
        key = text_key(text)
        if key and not key.replace(" ", "").isdigit():  # those are numbers and dates
            spellings = texts.setdefault(key, {}).setdefault(column, [])
            if text not in spellings:
                spellings.append(text)


def _nearest(spellings: Sequence[str], question: str) -> str:
    """Of texts with the same words, the longest that the question has letter for letter, or else the first."""
    if len(spellings) == 1:
        return spellings[0]
    lower = question.lower()
    return max(spellings, key=lambda text: (len(text) * (text.lower() in lower), text in question))
