"""Tells a policy which tables and columns to use.

The only selector so far reads them from the gold query. It shows what a perfect one would be worth.
"""

from collections.abc import Callable
from dataclasses import replace

from rewards.carriers import SqlTask
from rollout.tasks.notes import Notes, notes_of

Selector = Callable[[SqlTask], Notes]
"""Names the tables and columns that a task needs."""


def hinted(task: SqlTask, select: Selector = notes_of) -> SqlTask:
    """The task with the selected tables and columns as evidence. Raises DatabaseUnreadable."""
    selected = select(task)
    hint = Notes(tables=selected.tables, columns=selected.columns).text
    return replace(task, evidence="\n".join(part for part in (task.evidence, hint) if part))
