"""The format component: 1 for exactly one <think> block of more than the required length, followed by SQL; otherwise 0.

The rules of FINER-SQL: only white space before <think>, reasoning of more than 100 characters, and SQL that is not
empty. A <think> that the prompt has opened counts as part of the completion. A code fence around the SQL is accepted
(rewards/sql/completion.py). With thinking switched off, any answer gets the point.

By those rules any word counts as SQL. With reward.format.needs_query it must be a query that the database can parse.
"""

from dataclasses import replace

from conf.schema.reward import FormatReward
from rewards.carriers import Answer
from rewards.sql.completion import Extraction, extract_sql

NO_QUERY = ("syntax", "not_a_query", "forbidden")
"""The kinds of error of a text that is no query that only reads."""


def extract(completion: str, config: FormatReward) -> Extraction:
    """The reasoning and the SQL of a completion. SQL inside the thinking is no answer."""
    return extract_sql(completion, thinking=config.thinking)


def read_answer(answer: Answer, config: FormatReward) -> Extraction:
    """The reasoning and the SQL of an answer. If the environment knows the query, it replaces the one in the text. An
    agent's response without a query has none, whatever its text is.
    """
    found = extract(answer.text, config)
    return found if answer.outcome == "sql" and answer.sql is None else replace(found, sql=answer.sql)


def require_query(extraction: Extraction, error_kind: str | None) -> Extraction:
    """The extraction, which is not well-formed if the execution has shown that its answer is no query."""
    if extraction.well_formed and extraction.sql is not None and error_kind in NO_QUERY:
        return replace(extraction, well_formed=False, fault="its answer is no query")
    return extraction


def format_fault(extraction: Extraction, config: FormatReward) -> str | None:
    """Why format_reward is 0, as one clause; None when it is 1."""
    if not extraction.well_formed:
        return extraction.fault or "it holds no SQL"
    if not format_reward(extraction, config):
        return f"its reasoning has {len(extraction.reasoning)} characters, not more than {config.min_reasoning_chars}"
    return None


def format_reward(extraction: Extraction, config: FormatReward) -> float:
    """1.0 or 0.0."""
    if not extraction.well_formed:
        return 0.0
    return float(not config.thinking or len(extraction.reasoning) > config.min_reasoning_chars)
