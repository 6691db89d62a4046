"""Values that a prompt's hints have missed, because their index reads only a part of a large table.

A model without a hint invents a text, such as 'BOS' for "buenos aires". So an answer with a text that is not stored, or
with an unexplained word, says which tables were read in part.
"""

from conf.terminal import visible
from rewards.carriers import SqlTask
from rewards.sql.budgets import measure_mib
from rewards.sql.probe import Probe
from rewards.sql.schema import Table
from selection.answer import VotedAnswer
from selection.declining import count_words
from selection.first_rows import list_longer_tables
from selection.lookup import Lookup

SAMPLING_LINKERS = ("values", "names", "more_names", "typed")
"""The choices of prompt.linking whose index is a sample."""
NAMED_TABLES = 3
_PARTLY_READ: dict[str, tuple[float, list[str]]] = {}
"""By database: its size when it was looked at, and these tables."""


def describe_partial_search(task: SqlTask, answer: VotedAnswer, lookup: Lookup, probe: Probe) -> tuple[str, ...]:
    """A note, if a word of the question may be a value that the hints have missed. Raises DatabaseUnreadable."""
    tables = _list_partly_read(probe)
    if not tables or not (answer.doubts.unstored or count_words(task, answer, lookup).unknown):
        return ()
    named = ", ".join(tables[:NAMED_TABLES])
    if len(tables) > NAMED_TABLES:
        named += f" and {len(tables) - NAMED_TABLES} more tables"
    advice = "write a value as it is stored, and name its column"
    return (visible(f"only a part of {named} was searched for the values of the question: {advice}"),)


def _list_partly_read(probe: Probe) -> list[str]:
    """The tables with more rows than the index reads, or with more texts in a column than it holds."""
    # Only a prompt with hints needs these modules, and has imported them.
    from rollout.linking.spelling import ROWS
    from rollout.linking.values import count_sampled

    database = probe.query.database
    size = measure_mib(database)
    if database in _PARTLY_READ and _PARTLY_READ[database][0] == size:
        return _PARTLY_READ[database][1]
    every = probe.dialect.schema(database).tables
    share = count_sampled(every)
    tables = {table.name: table for table in every if table.kind != "view"}
    longer = list_longer_tables(list(tables), min(share, ROWS), probe)
    unread = set(list_longer_tables(longer, ROWS, probe))
    partly = [name for name in longer if name in unread or _has_more_texts(tables[name], share, probe)]
    _PARTLY_READ[database] = size, partly
    return partly


def _has_more_texts(table: Table, share: int, probe: Probe) -> bool:
    from rollout.semantic.model import kind_of

    quoted = probe.dialect.quoted
    columns = [quoted(column.name) for column in table.columns if kind_of(column) == "text"]
    sqls = [f"SELECT DISTINCT {column} FROM {quoted(table.name)} LIMIT 1 OFFSET {share}" for column in columns]
    return any(execution.rows for execution in probe.run(sqls))
