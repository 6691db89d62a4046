"""Predicts the tables, columns, joins and stored values that a question needs (prompt.linking=predicted).

    tables: dog, owner
    columns: dog.name, owner.city
    joins: dog.owner_id = owner.id
    values: owner.city = 'Leeds'

The selector reads the question, its evidence, the earlier turns as the policy sees them, and the database. It never
reads the gold query.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from rewards.carriers import SqlTask
from rewards.sql.examples import literal
from rewards.sql.schema import fold
from rollout.linking.features import Numbers, SchemaFeatures
from rollout.linking.mentions import Mentions
from rollout.linking.network import read_network
from rollout.linking.values import DECAY
from rollout.prompt.schema import Described, DescribedColumn, Quoted, foreign_keys

NEEDED = 0.4
"""Least probability of a hinted table or column. A missing hint costs more than one too many."""
MOST_COLUMNS = 12
MOST_VALUES = 4
WHOLE = 0.7
"""Least score of a hinted value, unless its column is hinted."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Selection:
    """What a question is predicted to need."""

    hint: str
    relevance: dict[tuple[str, str], float]
    """Of each (table, column). The prompt of a large database leaves out the lowest first."""

    def least_relevant_first(self, columns: Sequence[DescribedColumn]) -> list[DescribedColumn]:
        return sorted(reversed(columns), key=lambda column: self.relevance[column.table, column.name])


class Selector:
    """A trained selector. It keeps what it has read of each database.

    >>> Selector(config.selector).select(task, columns, quoted).hint  # doctest: +SKIP
    'tables: dog\\ncolumns: dog.age'
    """

    def __init__(self, weights: str) -> None:
        """`weights` is the setting prompt.selector. Raises QuorumError."""
        self._network = read_network(weights)
        self._mentions = Mentions()
        self._schemas: dict[str, SchemaFeatures] = {}

    def probabilities(self, task: SqlTask, columns: Described) -> Numbers:
        """[columns, 2]: that the query needs each column, and its table. Raises QuorumError."""
        known = self._schemas.get(task.databases[0])
        if known is None or known.columns != columns:
            known = self._schemas[task.databases[0]] = SchemaFeatures(columns)
        return self._network.probabilities(known.graph(task, self._mentions.find))

    def select(self, task: SqlTask, columns: Described, quoted: Quoted, dot: str = ".") -> Selection:
        """`quoted` writes the names of the hint, and `dot` stands between two. Raises QuorumError."""

        def name(column: DescribedColumn) -> str:
            return quoted(column.table) + dot + quoted(column.name)

        of_column, of_table = self.probabilities(task, columns).T
        likely = sorted(place for place in np.argsort(-of_column)[:MOST_COLUMNS] if of_column[place] >= NEEDED)
        chosen = [columns[place] for place in likely]
        places = {*likely, int(of_table.argmax()), *np.flatnonzero(of_table >= 1 - NEEDED)}
        tables = dict.fromkeys(columns[place].table for place in sorted(places))
        joins = [(a, b) for a, b in foreign_keys(c for c in columns if c.table in tables) if a.table != b.table]
        keys = [column for pair in joins for column in pair]
        values = self._values(task, columns, of_column)
        lines = {
            "tables": [quoted(table) for table in tables],
            "columns": [name(column) for column in chosen if column not in keys],
            "joins": [f"{name(a)} = {name(b)}" for a, b in joins],
            "values": [f"{name(column)} = {text}" for column, text in values],
        }
        hinted = {id(column) for column in (*chosen, *keys, *(column for column, _ in values))}
        # The columns of a likely table stay together, so that the policy sees whole tables.
        scores = of_column + of_table + [2 * (id(column) in hinted) for column in columns]
        return Selection(
            hint="\n".join(f"{slot}: {', '.join(items)}" for slot, items in lines.items() if items),
            relevance={(c.table, c.name): float(score) for c, score in zip(columns, scores, strict=True)},
        )

    def _values(self, task: SqlTask, columns: Described, of_column: Numbers) -> list[tuple[DescribedColumn, str]]:
        """Mentioned values as literals, each with the likeliest column that holds it."""
        places = {column.stored: place for place, column in enumerate(columns)}
        texts = [f"{task.question} {task.evidence}".strip(), *(question for question, _ in reversed(task.earlier))]
        found: list[tuple[float, int, str]] = []
        for age, text in enumerate(texts):
            for match in self._mentions.find(task.databases[0], text):
                place, written = places.get((fold(match.table), fold(match.column))), literal(match.text)
                if place is None or written is None:
                    continue
                if of_column[place] >= NEEDED or (not age and match.score >= WHOLE and of_column[place] >= NEEDED / 4):
                    found.append((-(match.score * DECAY**age + of_column[place]), place, written))
        best: dict[str, int] = {}
        for _, place, written in sorted(found):
            best.setdefault(written, place)
        return [(columns[place], written) for written, place in best.items()][:MOST_VALUES]
