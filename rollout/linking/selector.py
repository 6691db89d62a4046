"""Predicts the tables, columns, joins and stored values that a question needs (prompt.linking=predicted).

    tables: dog, owner
    select: dog.name
    where: owner.city
    joins: dog.owner_id = owner.id
    values: owner.city = 'Leeds'

The selector reads the question, its evidence, the earlier turns as the policy sees them, and the database. It never
reads the gold query.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain

import numpy as np

from querying.carriers import SqlTask
from querying.sql.dialect import dialect_of
from querying.sql.examples import literal
from querying.sql.keys import stated_keys
from querying.sql.schema import fold
from querying.words import spoken
from rollout.columns.described import KEPT_DATABASES, Described, DescribedColumn, Quoted
from rollout.linking.alignment import Numbers
from rollout.linking.features import OUTPUTS, SchemaFeatures
from rollout.linking.mentions import Mentions
from rollout.linking.prediction import Predictor
from rollout.linking.roles import ROLES
from rollout.linking.tables import LARGE, choose_tables, shortlist_tables
from rollout.linking.values import DECAY, key_of

NEEDED = 0.4
"""Least probability of a hinted table or column. A missing hint costs more than one too many."""
MOST_COLUMNS = 12
MOST_VALUES = 4
WHOLE = 0.7
"""Least score of a hinted value, unless its column is hinted."""
FEW, WORTH_NAMING = 6, 0.25
"""Most columns of `name_few` apart from those of values, and their least probability."""
LIKELY_HOLDER = 0.15
"""From this probability of a column on, any word that it holds counts as a mention."""
_Chosen = tuple[list[str], dict[str, list[DescribedColumn]]]
"""The hinted tables, and the columns in each line of the hint."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Selection:
    """What a question is predicted to need."""

    hint: str
    relevance: dict[tuple[str, str], float]
    """Of each (table, column) in the shortlist. A prompt that is too long leaves out the others, then the lowest."""

    def least_relevant_first(self, columns: Sequence[DescribedColumn]) -> list[DescribedColumn]:
        listed = (column for column in reversed(columns) if (column.table, column.name) in self.relevance)
        return sorted(listed, key=lambda column: self.relevance[column.table, column.name])


class Selector:
    """A trained selector. It keeps what it has read of each database.

    >>> Selector(config.selector).select(task, columns, quoted).hint  # doctest: +SKIP
    'tables: dog\\nselect: dog.age'
    """

    def __init__(self, weights: str, mentions: Mentions | None = None) -> None:
        """`weights` is the setting prompt.selector. `mentions` finds stored values (None: among all texts, also
        misspelt). Raises QuorumError.
        """
        self._network = Predictor(weights)
        self._mentions = mentions or Mentions()
        self._schemas_of = lru_cache(maxsize=KEPT_DATABASES)(lambda _database: list[SchemaFeatures]())
        self._part = lru_cache(maxsize=64)(_describe_part)

    def probabilities(self, task: SqlTask, columns: Described) -> Numbers:
        """[columns, outputs], as `Predictor.probabilities`; 0 outside of a large database's shortlist. Raises
        QuorumError.
        """
        part = self._shortlist(task, columns)
        own = self._network.probabilities(part.graph(task, self._mentions.find))
        found = np.zeros((len(columns), own.shape[1]), dtype=np.float32)
        found[[column.table in part.tables for column in columns]] = own
        return found

    def select(self, task: SqlTask, columns: Described, quoted: Quoted, dot: str = ".") -> Selection:
        """`quoted` writes the names of the hint, and `dot` stands between two. Raises QuorumError."""

        def name(column: DescribedColumn) -> str:
            return quoted(column.table) + dot + quoted(column.name)

        part = self._shortlist(task, columns)
        columns, found = part.columns, self._network.probabilities(part.graph(task, self._mentions.find))
        tables, slots = (_choose_roles if found.shape[1] == OUTPUTS else _choose_columns)(part, found)
        joins, values = _joins_of(part, tables), self._values(task, columns, found[:, 0])
        lines = {
            "tables": [quoted(table) for table in tables],
            **{slot: [name(column) for column in own] for slot, own in slots.items()},
            "joins": [f"{name(a)} = {name(b)}" for a, b in joins],
            "values": [f"{name(column)} = {text}" for column, text in values],
        }
        hinted = {id(column) for column in chain(*slots.values(), *joins, (column for column, _ in values))}
        # The columns of a likely table stay together, so that the policy sees whole tables.
        scores = found[:, 0] + found[:, 1] + [2 * (id(column) in hinted) for column in columns]
        return Selection(
            hint="\n".join(f"{slot}: {', '.join(items)}" for slot, items in lines.items() if items),
            relevance={(c.table, c.name): float(score) for c, score in zip(columns, scores, strict=True)},
        )

    def name_few(self, task: SqlTask, columns: Described, quoted: Quoted) -> str:
        """One line for a prompt without a schema: the likeliest columns by table, and the stored values that the
        question mentions. Keys that only join are left out, since the short form has none. Raises QuorumError.

        >>> selector.name_few(task, columns, quoted)  # doctest: +SKIP
        "use dog: name; owner: city = 'Leeds'"
        """
        found = self.probabilities(task, columns)
        # The chance of a place in a clause other than FROM. A selector of format 1 knows no clauses.
        scores = np.minimum(found[:, 0], found[:, 2:].sum(axis=1)) if found.shape[1] == OUTPUTS else found[:, 0]
        likely = [int(place) for place in np.argsort(-scores, kind="stable")[:FEW] if scores[place] >= WORTH_NAMING]
        values = self.whole_values(task, columns, found)
        tables: dict[str, list[str]] = {columns[int(found[:, 1].argmax())].table: []} if not likely else {}
        for place in dict.fromkeys((*likely, *(place for place, _ in values))):
            name = quoted(columns[place].name)
            texts = [f"{name} = {text}" for at, text in values if at == place]
            tables.setdefault(columns[place].table, []).extend(texts or [name])
        return "use " + "; ".join(f"{quoted(table)}: {', '.join(own)}".rstrip(": ") for table, own in tables.items())

    def whole_values(self, task: SqlTask, columns: Described, found: Numbers) -> list[tuple[int, str]]:
        """The values that the question has whole, as literals, each with the place of the likeliest column that holds
        it. A value inside a longer one is none.
        """
        places, text = {column.stored: place for place, column in enumerate(columns)}, _texts_of(task)[0]
        quote = dialect_of(task).quote_text
        said, names = key_of(text), {_spoken_key(name) for one in columns for name in (one.table, one.name)}
        best: dict[str, tuple[float, int, str]] = {}
        for match in self._mentions.find(task.databases[0], text):
            place, written = places.get((fold(match.table), fold(match.column))), literal(match.text, quote)
            key = key_of(match.text)
            if place is None or written is None or match.score < WHOLE or key not in said:
                continue
            if _is_meant(match.text, text, names, likely=found[place, 0] >= LIKELY_HOLDER):
                best[key] = max(best.get(key, (-1.0, 0, "")), (float(found[place, :2].sum()), place, written))
        inside = {key for key in best for other in best if key != other and said.count(key) <= other.count(key)}
        kept = sorted((key for key in best if key not in inside), key=lambda key: -best[key][0])[:MOST_VALUES]
        return [best[key][1:] for key in sorted(kept, key=said.index)]

    def _shortlist(self, task: SqlTask, columns: Described) -> SchemaFeatures:
        """The whole database, or the part of a large one that the conversation is about."""
        known = self._schemas_of(task.databases[0])  # one for each of sft.spellings
        stated = stated_keys(task.databases[0], dialect_of(task))
        whole = next((one for one in known if one.columns == columns and one.stated == stated), None)
        if whole is None:
            known.append(whole := SchemaFeatures(columns, stated))
        if len(whole.tables) <= LARGE:
            return whole
        found = [whole.align(text, task, self._mentions.find).by_table(whole.table) for text in _texts_of(task)]
        weights = np.concatenate([np.full(one.shape[2], DECAY**age) for age, one in enumerate(found)])
        return self._part(whole, tuple(shortlist_tables(np.concatenate(found, axis=2), weights, whole.distance)))

    def _values(self, task: SqlTask, columns: Described, of_column: Numbers) -> list[tuple[DescribedColumn, str]]:
        """Mentioned values as literals, each with the likeliest column that holds it."""
        places = {column.stored: place for place, column in enumerate(columns)}
        quote = dialect_of(task).quote_text
        found: list[tuple[float, int, str]] = []
        for age, text in enumerate(_texts_of(task)):
            for match in self._mentions.find(task.databases[0], text):
                place, written = places.get((fold(match.table), fold(match.column))), literal(match.text, quote)
                if place is None or written is None:
                    continue
                if of_column[place] >= NEEDED or (not age and match.score >= WHOLE and of_column[place] >= NEEDED / 4):
                    found.append((-(match.score * DECAY**age + of_column[place]), place, written))
        best: dict[str, int] = {}
        for _, place, written in sorted(found):
            best.setdefault(written, place)
        return [(columns[place], written) for written, place in best.items()][:MOST_VALUES]


def _is_meant(value: str, text: str, names: set[str], *, likely: bool) -> bool:
    """Whether the words of a stored value stand in a question as that value. Large databases hold many everyday words,
    as surnames or codes. `names` are the keys of the schema's names, and `likely` says that the column is.
    """
    key = key_of(value)
    if f"'{value}'" in text:
        return True
    if key in names or key.replace(" ", "").isdigit() or f"{value}(".casefold() in text.casefold():
        return False
    if likely or len(key.split()) > 1:
        return True
    spellings = re.findall(rf"(?<=[^\w]){re.escape(value)}(?!\w)", text, re.IGNORECASE)
    return any(one == value or one[0].isupper() for one in spellings) and not any(key in name for name in names)


@lru_cache(maxsize=2**14)
def _spoken_key(name: str) -> str:
    return key_of(spoken(name))


def _texts_of(task: SqlTask) -> list[str]:
    """What the user has said, the newest first."""
    return [f"{task.question} {task.evidence}".strip(), *(question for question, _ in reversed(task.earlier))]


def _describe_part(whole: SchemaFeatures, tables: tuple[int, ...]) -> SchemaFeatures:
    columns = tuple(whole.columns[place] for place in np.flatnonzero(np.isin(whole.table, tables)))
    return SchemaFeatures(columns, whole.stated)


def _choose_roles(schema: SchemaFeatures, found: Numbers) -> _Chosen:
    """Tables that can be joined, and their columns by clause. A likely column without a likely clause gets its best."""
    numbers = choose_tables(found[np.unique(schema.table, return_index=True)[1], 1], schema.distance)
    tables, of_column = [schema.tables[number] for number in numbers], found[:, 0] * np.isin(schema.table, numbers)
    keys = set(chain(*_joins_of(schema, tables)))
    slots: dict[str, list[DescribedColumn]] = {role: [] for role in ROLES}
    for place in _likeliest(of_column):
        column, roles = schema.columns[place], found[place, 2:]
        least = NEEDED if column in keys else min(NEEDED, roles.max())
        for role in np.flatnonzero(roles >= least):
            slots[ROLES[role]].append(column)
    return tables, slots


def _choose_columns(schema: SchemaFeatures, found: Numbers) -> _Chosen:
    """For a selector of format 1, which knows no roles. Its models have learned to read these lines."""
    columns, (of_column, of_table) = schema.columns, found.T
    likely = _likeliest(of_column)
    places = {*likely, int(of_table.argmax()), *np.flatnonzero(of_table >= 1 - NEEDED)}
    tables = list(dict.fromkeys(columns[place].table for place in sorted(places)))
    keys = set(chain(*_joins_of(schema, tables)))
    return tables, {"columns": [columns[place] for place in likely if columns[place] not in keys]}


def _likeliest(of_column: Numbers) -> list[int]:
    return sorted(place for place in np.argsort(-of_column)[:MOST_COLUMNS] if of_column[place] >= NEEDED)


def _joins_of(schema: SchemaFeatures, tables: Sequence[str]) -> list[tuple[DescribedColumn, DescribedColumn]]:
    return [(a, b) for a, b in schema.joins if a.table != b.table and a.table in tables and b.table in tables]
