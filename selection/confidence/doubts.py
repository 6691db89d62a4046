"""What speaks against a query as the answer to a question, found without a model.

The checks compare words, so they know no synonyms. Each is a sign for chance.py, and a reason to show.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import get_close_matches

from rewards.carriers import SqlTask
from rewards.quoting import quote_text
from rewards.sql.probe import Probe
from rewards.sql.query import Token
from selection.lookup import Lookup
from selection.lookup.literals import Columns, Literal, find_literals
from selection.lookup.texts import HELD
from selection.wording import Mention, text_key

MOST = 3
"""Of each kind, the doubts that are counted and told."""
LEAST_LIKENESS = 0.7
"""Of a stored text that is offered in place of another."""
_EQUAL = ("=", "==", "!=", "<>", "(", ",")


@dataclass(frozen=True, kw_only=True, slots=True)
class Unstored:
    """A text of the query that its column does not hold.

    >>> Unstored(column="dog.name", text="Rexx", nearest="Rex").sentence
    "no dog.name is 'Rexx': did you mean 'Rex'?"
    """

    column: str
    text: str
    nearest: str | None

    @property
    def sentence(self) -> str:
        offer = "" if self.nearest is None else f": did you mean {self.nearest!r}?"
        return f"no {self.column} is {self.text!r}{offer}"


@dataclass(frozen=True, kw_only=True, slots=True)
class Doubts:
    """The findings for one query.

    >>> Doubts(missed=("2021",)).sentences
    ("the query does not use '2021'",)
    """

    missed: tuple[str, ...] = ()
    """Values that the question names and the query lacks."""
    unstored: tuple[Unstored, ...] = ()
    unknown: tuple[str, ...] = ()
    """Words of the question that no known question, no name and no value of the query has."""
    surprise: float = 0.0
    """How unusual so many unknown words are among the known questions, in nats."""

    @property
    def signs(self) -> dict[str, float]:
        return {"missed": float(len(self.missed)), "unstored": float(len(self.unstored)), "unknown": self.surprise}

    @property
    def sentences(self) -> tuple[str, ...]:
        found = [one.sentence for one in self.unstored]
        found += [f"the query does not use {', '.join(map(repr, self.missed))}"] * bool(self.missed)
        words = ", ".join(map(repr, self.unknown[:MOST]))
        return (*found, *[f"no known question and no name in the database has {words}"] * bool(self.unknown))


def find_doubts(task: SqlTask, lookup: Lookup, probe: Probe) -> Doubts:
    """For the query of `probe`. A look-up without known questions finds no unknown words, and no missed texts. Raises
    DatabaseUnreadable.
    """
    schema, tokens = probe.dialect.schema(probe.query.database), probe.dialect.lex(probe.query.sql) or []
    columns = Columns(schema)
    literals = find_literals(tokens, task.dialect, columns)
    used = {word for one in literals for word in _words(one.text)}
    named = lookup.find_values(task)
    in_query = used | {word for kind, text in tokens if kind in ("word", "quoted") for word in _words(text)}
    # A number may be said in other ways: "top 1" is max, and the end of a range is a day or a year later.
    missed = [one.written for one in named if one.value not in ("0", "1") and not _is_used(one, in_query)]
    explained = used | {word for one in named for word in _words(one.written)}
    vocabulary = lookup.vocabulary(schema)
    return Doubts(
        missed=tuple(dict.fromkeys(missed))[:MOST],
        unstored=tuple(_find_unstored(tokens, literals, columns, probe)),
        unknown=(unknown := vocabulary.find_unknown(task.question, task.evidence, explained)),
        surprise=vocabulary.measure_surprise(len(unknown)),
    )


def _words(text: str) -> list[str]:
    return [word.lstrip("0") or "0" for word in text_key(text).split()]


def _is_used(value: Mention, in_query: set[str]) -> bool:
    return set(_words(value.value)) - {"0"} <= in_query


def _find_unstored(
    tokens: Sequence[Token], literals: Sequence[Literal], columns: Columns, probe: Probe
) -> Iterator[Unstored]:
    """A look into the database that fails, as by its time limit, finds nothing."""
    compared = {
        (one.column, one.text): None
        for one in literals
        if one.is_text and one.column and not one.is_pattern and tokens[one.at - 1].text in _EQUAL
        if any(map(str.isalpha, one.text))
    }
    for name, text in list(compared)[:MOST]:
        table, column = columns.declared[name]
        source, cell = probe.dialect.quoted(table), f"CAST({probe.dialect.quoted(column)} AS TEXT)"
        [held] = probe.run([f"SELECT 1 FROM {source} WHERE lower({cell}) = lower({quote_text(text)}) LIMIT 1"])
        if held.status == "ok" and not held.rows:
            [stored] = probe.run([f"SELECT DISTINCT {cell} FROM {source} WHERE length({cell}) < 200 LIMIT {HELD}"])
            spellings = {str(value).casefold(): str(value) for (value,) in stored.rows}
            near = get_close_matches(text.casefold(), spellings, 1, LEAST_LIKENESS)
            yield Unstored(column=f"{table}.{column}", text=text, nearest=spellings[near[0]] if near else None)
