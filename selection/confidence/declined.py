"""Why a person is not shown the guess for a question, and what the operator has accepted in its place."""

from dataclasses import dataclass
from typing import Any, Literal

Kind = Literal["greeting", "change", "subject", "hopeless", "incomplete", "unanswerable", "rejected", "accepted"]


@dataclass(frozen=True, kw_only=True, slots=True)
class Declined:
    """The guess and its rows stay with the answer: programs get them, and a person can ask to see them.

    >>> Declined(kind="change", sentence="I only read the database, and cannot change it.").is_final
    True
    """

    kind: Kind
    sentence: str

    @property
    def is_final(self) -> bool:
        """No other model would do better, and the operator has nothing to correct."""
        return self.kind in ("greeting", "change", "unanswerable", "accepted")


@dataclass(frozen=True, kw_only=True, slots=True)
class Accepted:
    """The right answer to a question, as the operator has accepted it.

    >>> Accepted(answer=["Lima", "Oslo"], date="2026-03-01").rows
    (('Lima',), ('Oslo',))
    """

    answer: Any
    """A value, a list of values, or a list of rows."""
    date: str
    """In UTC, as ISO 8601."""

    @property
    def rows(self) -> tuple[tuple[Any, ...], ...]:
        values = self.answer.splitlines() if isinstance(self.answer, str) else self.answer
        if not isinstance(values, list):
            return ((values,),)
        return tuple(tuple(value) if isinstance(value, list) else (value,) for value in values)
