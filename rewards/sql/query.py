"""A statement for one database, as an executor receives it, and the errors of its text."""

from dataclasses import dataclass
from typing import Literal, NamedTuple

from conf.schema.reward import BudgetConfig
from rewards.carriers import Execution
from rewards.sql.processes.child import STREAMED
from rewards.sql.results import SpooledRows


class ParseFailure(Exception):
    """The text cannot be parsed here. The engine may accept it all the same."""


class SqlSyntaxError(ParseFailure):
    """sqlglot cannot read the text, or it is not exactly one statement."""


class SqlTooComplex(ParseFailure):
    """The text is too long or too deeply nested to parse it."""


class Token(NamedTuple):
    kind: str
    """string, quoted (an identifier, or SQLite's double-quoted text), number, blob, word, param or op."""
    text: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Translation:
    """A query in the words of its engine, and what was changed, in words for the user."""

    sql: str
    changes: tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class Query:
    """One statement for one database."""

    database: str
    """The database as the engine names it: the path of a file, or a name on a server."""
    sql: str
    budget: BudgetConfig
    dialect: str
    """The engine: a name of DIALECTS (rewards/sql/dialect.py)."""
    text_errors: Literal["replace", "strict", "ignore"] = "replace"
    """How text that is not UTF-8 is treated. strict: a `runtime` error, as in BIRD's scorer. ignore: as in Spider's."""
    reverse_unordered: bool = False
    """Read rows in the reverse direction where no ORDER BY sorts them, if the engine can. This shows results that
    depend on the scan order."""
    spool: SpooledRows | None = None
    """Gets the rows in place of the execution, however many there are. They are whole only if its status is ok."""

    @property
    def max_rows(self) -> int:
        """The limit of rows in a request to an executor process."""
        return self.budget.rows if self.spool is None else STREAMED

    def refusal(self) -> Execution | None:
        """The execution of a query that is refused without an executor; None when it can run."""
        if len(self.sql) <= self.budget.sql_chars:
            return None
        message = f"the query has {len(self.sql)} characters, more than {self.budget.sql_chars}"
        return Execution(
            status="error", error_kind="too_large", error=self.budget.describe_excess(message, self.dialect)
        )
