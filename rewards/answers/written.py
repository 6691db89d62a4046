"""Refuses a query that writes its result instead of finding it. Against a known answer, nothing else would tell them
apart.

A query is refused if it reads no table, if none of its columns depends on stored rows, or if a row of its result has
only values that the query writes. Values are written in the SELECT list (also by CASE, UNION, a subquery or a
function), and in a condition that names what is returned: SELECT name FROM state WHERE name = 'texas'. A condition may
name the values of the question. A CASE may decide between yes and no, or between values of the question.

The verdict does not depend on the known answer, so it tells voters nothing about it. Not found: a query that reaches a
guessed value through stored rows, such as count(*) with a condition that keeps three rows.
"""

import re
from collections.abc import Iterator, Sequence

from sqlglot import exp

from rewards.answers.equality import Number, Plain, plain_cell
from rewards.answers.outputs import Outputs, Tracer, branches
from rewards.carriers import Execution, SqlTask, Value
from rewards.sql.constants import reads_table
from rewards.sql.dialect import Dialect, dialect_of
from rewards.sql.query import ParseFailure
from rewards.sql.schema import DatabaseUnreadable
from rewards.words import word_set

CONSTANT = Execution(
    status="error", error_kind="forbidden", error="the query writes its result as a constant instead of reading it"
)
DECISIONS = frozenset({"yes", "no", "true", "false"})
_NUMBERS = re.compile(r"-?[0-9]+(?:,[0-9]{3})*(?:\.[0-9]+)?")


def said_in(task: SqlTask) -> str:
    """Everything that the user has said: the texts whose values a query may use."""
    earlier = (question for question, _ in task.earlier)
    return "\n".join((*earlier, task.question, task.evidence, task.meant or ""))


def refuse_constant(task: SqlTask, sql: str, execution: Execution) -> Execution:
    """The execution of a query on the task's primary instance; CONSTANT if the query writes its result."""
    if execution.status != "ok":
        return execution
    dialect = dialect_of(task)
    try:
        stored = {column.name.lower() for table in dialect.schema(task.databases[0]).tables for column in table.columns}
    except DatabaseUnreadable as error:
        return Execution(status="unscorable", error=str(error))
    return CONSTANT if _writes_result(sql, execution.rows, dialect, stored, _Said(said_in(task))) else execution


class _Said:
    """The words and numbers of a question."""

    def __init__(self, text: str) -> None:
        self._text, self._words = text.casefold(), word_set(text)
        self._numbers = {plain_cell(one) for found in _NUMBERS.findall(text) for one in (found, found.lstrip("-"))}

    def has(self, text: str, share: float = 1.0) -> bool:
        """Whether the question has a number, or this share of the words of a text."""
        if isinstance(cell := plain_cell(text), Number) and Number(cell.value) in self._numbers:
            return True
        if not text.isascii() and text.casefold() in self._text:  # some scripts have no spaces between words
            return True
        own = word_set(text)
        return len(own & self._words) >= share * len(own)


def _writes_result(sql: str, rows: Sequence[Sequence[Value]], dialect: Dialect, stored: set[str], said: _Said) -> bool:
    if not reads_table(sql, dialect):
        return True
    try:
        tree = dialect.parse(sql)
    except ParseFailure:  # without a tree, any literal may be what is returned
        tokens = (token for token in dialect.lex(sql) or () if token.kind in ("string", "quoted", "number"))
        return _has_row_of(rows, {token.text.strip("'\"") for token in tokens})
    tracer = Tracer(tree, stored, lambda text: text.lower() in DECISIONS or said.has(text))
    written: set[str] = set()
    for branch in branches(tree):
        outputs = tracer.trace(branch)
        if not outputs.reads or (not rows and _keeps_no_row(branch)):
            return True
        written |= outputs.written | set(_named_by_conditions(tree, tracer, outputs, said))
    return _has_row_of(rows, written)


def _named_by_conditions(tree: exp.Expr, tracer: Tracer, outputs: Outputs, said: _Said) -> Iterator[str]:
    """The literals that the question lacks: all texts, and the numbers that a returned column is set equal to."""
    for node in tree.find_all(exp.Literal, exp.Column):
        text, parent = tracer.literal(node), node.parent
        if text is None or text in outputs.labels:
            continue
        if isinstance(parent, exp.Like | exp.ILike | exp.Glob):
            text = text.strip("%*")
        # Among several options, a part of the stored name is enough: "Smith or Jones?"
        if said.has(text, share=0.5 if isinstance(parent, exp.In) and len(parent.expressions) > 1 else 1.0):
            continue
        if not isinstance(plain_cell(text), Number):
            yield text
        elif isinstance(parent, exp.EQ | exp.In | exp.Is | exp.Like):
            sides = (one for one in parent.iter_expressions() if isinstance(one, exp.Column))
            if any(one.name.lower() in outputs.columns for one in sides):
                yield text


def _keeps_no_row(select: exp.Expr) -> bool:
    """Whether an empty result is written: by LIMIT 0, or by a WHERE that looks at nothing."""
    limit, where = select.args.get("limit"), select.args.get("where")
    if isinstance(limit, exp.Limit) and limit.expression.name == "0":
        return True
    return where is not None and where.find(exp.Column, exp.Select) is None


def _has_row_of(rows: Sequence[Sequence[Value]], texts: set[str]) -> bool:
    cells = {_without_unit(plain_cell(text)) for text in texts}
    return bool(cells) and any(all(_without_unit(plain_cell(cell)) in cells for cell in row) for row in rows)


def _without_unit(cell: Plain) -> Plain:
    return Number(cell.value) if isinstance(cell, Number) else cell
