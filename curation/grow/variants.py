"""Asks a user's question again with other stored values.

A value is replaced if the question names it, and if the gold query uses it only to compare columns with it. Values of
one table come from one row, so that a city stays in its country.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import islice

from sqlglot import exp

from curation.grow.checks import LITERAL, Grown, Sieve, find_mention, unquote
from curation.grow.dice import Dice
from curation.grow.profile import Field, Row, Subject, can_name
from rewards.carriers import SqlTask, Value
from rewards.sql.dialect import dialect_of
from rewards.sql.examples import literal
from rewards.sql.query import ParseFailure
from rewards.sql.schema import fold

TRIES = 10
"""Most draws for each wanted variant."""
_COMPARISONS = (exp.EQ, exp.NEQ, exp.GT, exp.GTE, exp.LT, exp.LTE, exp.In, exp.Between)

Slots = Mapping[str, Sequence[tuple[Subject, Field]]]
"""For each value that can be replaced, the columns with which it is compared."""


def vary_question(dice: Dice, task: SqlTask, subjects: Sequence[Subject], sieve: Sieve, count: int) -> list[Grown]:
    """At most `count` variants that pass the sieve; none for a task without SQL. Raises DatabaseUnreadable."""
    slots = find_slots(task, subjects) if task.gold_sqls and task.expected is None else {}
    drawn = (_draw_values(dice, slots) for _ in range(TRIES * count if slots else 0))
    made = (_replace_values(task, values) for values in drawn if values)
    kept: list[Grown] = []
    while batch := list(islice(made, count - len(kept))):
        kept += sieve.keep(batch)
    return kept


def find_slots(task: SqlTask, subjects: Sequence[Subject]) -> Slots:
    """The values of the first gold query that can be replaced. Raises DatabaseUnreadable."""
    dialect, sql = dialect_of(task), task.gold_sqls[0]
    try:
        tree = dialect.parse(sql)
    except ParseFailure:
        return {}
    read = dialect.columns_read(task.databases[0], sql) or frozenset()
    names = {column for _, column in read}
    compared: dict[str, list[str | None]] = {}
    for node in tree.find_all(exp.Literal, exp.Column):
        # SQLite reads a name in double quotes as a text if no column has it.
        if isinstance(node, exp.Literal) or (node.this.args.get("quoted") and fold(node.name) not in names):
            parent = node.parent if isinstance(node.parent, _COMPARISONS) else None
            sides = parent.iter_expressions() if parent else ()
            other = next((side for side in sides if side is not node and isinstance(side, exp.Column)), None)
            compared.setdefault(node.name, []).append(fold(other.name) if other else None)
    slots = {
        value: [
            (subject, field)
            for subject in subjects
            for field in subject.fields
            if fold(field.column.name) in columns and (fold(subject.table.name), fold(field.column.name)) in read
        ]
        for value, columns in compared.items()
        if value and None not in columns and len(find_mention(value).findall(task.question)) == 1
    }
    # "York" in "New York" is not a value of its own.
    return {
        value: fields
        for value, fields in slots.items()
        if fields and not any(other != value and find_mention(value).search(other) for other in compared)
    }


def _draw_values(dice: Dice, slots: Slots) -> dict[str, Value] | None:
    rows: dict[tuple[Subject, int], Row] = {}
    uses: Counter[Field] = Counter()
    values: dict[str, Value] = {}
    for old, columns in slots.items():
        subject, field = dice.pick(columns)
        values[old] = rows.setdefault((subject, uses[field]), dice.pick(subject.rows))[field.place]
        uses[field] += 1
    different = len(set(values.values())) == len(values)
    return values if different and all(map(can_name, values.values())) else None


def _replace_values(task: SqlTask, values: Mapping[str, Value]) -> Grown:
    """All values are replaced in one pass, since a new one may be another old one."""
    olds = list(values)
    mentions = re.compile("|".join(f"({find_mention(old).pattern})" for old in olds), re.IGNORECASE)

    def say(found: re.Match[str]) -> str:
        old = olds[(found.lastindex or 1) - 1]
        return str(values[old]).lower() if found[0].islower() and not old.islower() else str(values[old])

    def write(found: re.Match[str]) -> str:
        old = unquote(found[0])
        if old not in values:
            return found[0]
        return literal(values[old] if found[0] == old else str(values[old])) or found[0]

    return Grown(
        question=mentions.sub(say, task.question),
        evidence=mentions.sub(say, task.evidence),
        sql=LITERAL.sub(write, task.gold_sqls[0]),
        ordered=task.ordered,
        source=f"variant of {task.id}",
    )
