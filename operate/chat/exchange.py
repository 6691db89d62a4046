"""One question of a chat with its reply, as the terminal, the page and MCP show it."""

from dataclasses import dataclass, field
from typing import Literal

from operate.ask.formatting import ShownQuery
from operate.feedback.carriers import Verdict as Verdict
from rewards.carriers import Execution, Value
from selection.confidence.trust import Trust

KEPT_ROWS = 200
"""Rows of a result that a chat keeps and shows."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Result(ShownQuery):
    """A query that ran, with its first rows."""

    sql: str
    columns: tuple[str, ...]
    rows: tuple[tuple[Value, ...], ...]
    count: int
    """Number of all rows."""
    dialect: str = "sqlite"

    @classmethod
    def of(cls, sql: str, execution: Execution, dialect: str = "sqlite") -> "Result":
        rows = execution.rows
        return cls(sql=sql, columns=execution.columns, rows=rows[:KEPT_ROWS], count=len(rows), dialect=dialect)

    def describe_size(self, shown: int = KEPT_ROWS) -> str:
        if self.count > shown:
            return f"the first {shown} of {self.count:,} rows"
        return {0: "no rows", 1: "1 row"}.get(self.count, f"{self.count} rows")


@dataclass(frozen=True, kw_only=True, slots=True)
class Step:
    """One turn of an agent: what it wrote, and what its tool answered."""

    said: str
    observation: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Reply:
    """What the model made of a question."""

    outcome: Literal["sql", "clarify", "unanswerable", "no_answer"]
    result: Result | None = None
    """For outcome=sql."""
    message: str = ""
    """For the other outcomes: the question back, what the database lacks, or why there is no answer."""
    details: str = ""
    """For outcome=no_answer: the whole reason, if `message` is a shorter one."""
    trust: Trust = field(default_factory=Trust)
    options: tuple[str, ...] = ()
    """For outcome=clarify: the possible meanings."""
    steps: tuple[Step, ...] = ()
    agreement: tuple[int, int, int] | None = None
    """Candidates that have this result, that ran, and all. None: there was no vote."""
    written_sql: str | None = None
    """The model's own query, if `result` is that of its repair."""
    changes: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    remembered: str = ""
    """The reply as the prompt of a follow-up shows it; '' if it shows none."""
    version: int | None = None
    """Which model of a project has replied."""

    @property
    def shown_agreement(self) -> tuple[int, int, int] | None:
        """A vote is shown only where there was one, and no confidence says more."""
        return self.agreement if self.agreement and self.agreement[2] > 1 and self.trust.confidence is None else None


@dataclass(kw_only=True, slots=True, eq=False)
class Exchange:
    """A question, its reply, and the user's last verdict."""

    id: int
    """Its place in the session, from 1."""
    db: str
    question: str
    reply: Reply
    follows: "Exchange | None" = None
    entry: str | None = None
    """Its id in the project's feedback file."""
    verdict: Verdict | None = None
    """On `shown`."""
    correction: Result | None = None
    """The query that the user gave as the right one."""
    answer: object = None
    """What the user gave as the right answer."""
    remembered: str = ""
    """Like `Reply.remembered`, and the correction if there is one."""
    filed: str = ""
    """What the verdict did to the training file, as a sentence."""
    filed_as: str = ""
    """The wording of the question in that verdict."""

    @property
    def shown(self) -> Result | None:
        """The query that the user saw last, and that a verdict is about."""
        return self.correction or self.reply.result

    @property
    def full_question(self) -> str:
        """The question, or for the answer to a question back, the first question with that answer."""
        asked_back = self.follows is not None and self.follows.reply.outcome == "clarify"
        return f"{self.follows.full_question} ({self.question})" if self.follows and asked_back else self.question
