"""The setting prompt.database: what a model of one database has learned of it. It is one line of JSON, so that runs,
exports and servers carry it with the prompt.
"""

from functools import lru_cache

from pydantic import BaseModel, ConfigDict, Field, ValidationError


class LearnedJoin(BaseModel):
    """A join that gold queries make. Tables have folded names."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    child: str
    parent: str
    columns: tuple[tuple[str, str], ...] = Field(min_length=1)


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
