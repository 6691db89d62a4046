"""The setting prompt.database: what a model of one database has learned of it. It is one line of JSON, so that runs,
exports and servers carry it with the prompt.
"""

from functools import lru_cache
from typing import Self

from pydantic import BaseModel, ConfigDict, Field, ValidationError, model_validator


class LearnedJoin(BaseModel):
    """A join that gold queries make. Tables have folded names."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    child: str
    parent: str
    columns: tuple[tuple[str, str], ...] = Field(min_length=1)
    period: tuple[tuple[str, str], ...] = ()
    """The folded (table, column) pairs by which gold queries choose among the rows that the key finds."""


class LearnedDatabase(BaseModel):
    """The names and joins of a database.

    >>> read_learned('{"tables": {"dog": ["name"]}, "joins": []}').tables
    {'dog': ('name',)}
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    tables: dict[str, tuple[str, ...]]
    """The columns of each table."""
    joins: tuple[LearnedJoin, ...]
    """The most used first."""
    ways: tuple[tuple[int, tuple[int, ...]], ...] | None = None
    """How many of the user's gold queries make each set of joins, and the places of these in `joins`. None for a model
    that was taught to join over any shared parent."""

    @model_validator(mode="after")
    def _check_ways(self) -> Self:
        if any(not 0 <= place < len(self.joins) for _, places in self.ways or () for place in places):
            raise ValueError("a way names a join that is not there")
        return self


@lru_cache(maxsize=16)
def read_learned(text: str) -> LearnedDatabase:
    """Raises ValueError."""
    try:
        return LearnedDatabase.model_validate_json(text)
    except ValidationError as error:
        raise ValueError("this is not what a training wrote: leave the setting out") from error


def check_learned(text: str | None) -> str | None:
    """Returns the text. Raises ValueError."""
    if text is not None:
        read_learned(text)
    return text
