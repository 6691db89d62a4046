"""The release whose rules turn files of tables into a database. Stored runs, projects and models keep their own.

A process has one reading at a time. It lies in the environment, so that the processes which it starts have it too.
records/reading.py finds that of a model or a run.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Literal

Reading = Literal["0.8.0", "0.9.0"]
READING: Reading = "0.9.0"
"""Today's."""
EARLIER_READING: Reading = "0.8.0"
"""That of everything which names none."""
READING_MARK = f"/{READING}"
"""Ends the content key of tables, except in the earlier reading, whose keys stored runs have."""
VARIABLE = "QUORUM_READING"


def current_reading() -> Reading:
    return EARLIER_READING if os.environ.get(VARIABLE) == EARLIER_READING else READING


def reads_as_earlier() -> bool:
    """Whether tables, their keys and derived columns must be those of release 0.8.0."""
    return current_reading() == EARLIER_READING


def use_reading(reading: Reading) -> None:
    """Sets the reading of this process, until its command ends."""
    os.environ[VARIABLE] = reading


@contextmanager
def restoring_reading() -> Iterator[None]:
    """Undoes each `use_reading` of the block at its end."""
    before = current_reading()
    try:
        yield
    finally:
        use_reading(before)
