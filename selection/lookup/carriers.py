"""What goes into a look-up, and what comes out."""

from dataclasses import dataclass

from selection.lookup.ranking import Features


@dataclass(frozen=True, slots=True)
class KnownQuestion:
    """A question with a query that answers it.

    >>> known = KnownQuestion("How old is Rex?", "SELECT age FROM dog WHERE name = 'Rex'")
    """

    question: str
    sql: str
    evidence: str = ""
    found: bool = False
    """The user gave only the answer, and a search found the query. It may give that answer by chance."""
    made: bool = False
    """A template or a variation made the line, and not the user."""

    @property
    def is_own(self) -> bool:
        """Whether question and query are both the user's, so that they can verify an answer."""
        return not self.found and not self.made


@dataclass(frozen=True, slots=True)
class Verified:
    """The user's own query for a question.

    >>> known = KnownQuestion("How old is Rex?", "SELECT age FROM dog WHERE name = 'Rex'")
    >>> verified = Verified("SELECT age FROM dog WHERE name = 'Ace'", known, exchanged=True)
    """

    sql: str
    known: KnownQuestion
    exchanged: bool = False
    """The known question has other values."""


@dataclass(frozen=True, slots=True)
class Proposal:
    """A query for a new question. It has not been executed.

    >>> known = KnownQuestion("How old is Rex?", "SELECT age FROM dog WHERE name = 'Rex'")
    >>> proposal = Proposal("SELECT age FROM dog WHERE name = 'Ace'", likeness=1.0, probability=0.97, known=known)
    """

    sql: str
    likeness: float
    """Of the new question to `known`, from 0 to 1. At 1 they have the same words apart from values."""
    probability: float
    """An estimate that this query is right. It is low for all proposals if nothing known fits."""
    known: KnownQuestion
    """The question whose query this one was made from."""
    composed: bool = False
    """Parts of the known query were exchanged, added or dropped, and not only its values."""
    complete: bool = True
    """It uses every value that the question names, and none as a guess or in a place that it does not fit."""
    features: Features | None = None
    """What its probability comes from; None for the query of the very same question."""
    synthetic: bool = False
    """It is adapted from a query that only made lines have. A variation shares its query with a line of the user's."""
