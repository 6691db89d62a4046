"""Prompts of follow-up questions: the earlier questions and their SQL as a chat, and then the question itself.

The first message shows the schema. If the prompt is over its budget, the oldest turns are left out, and `Prompt` counts
them. The turn before the question stays as long as the prompt can be shortened by columns instead, because a follow-up
means little without it.
"""

import re
from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import replace

from conf.schema.data import Observations
from conf.schema.reward import BudgetConfig
from conf.schema.rollout import PromptConfig
from querying.acts import ANSWER_NOTE, act_of
from querying.carriers import Execution, SqlTask
from querying.sql.dialect import dialect_of
from querying.sql.equality import is_trivial
from querying.sql.executor import ExecutorPool
from querying.sql.query import Query
from rollout.carriers import Prompt
from rollout.errors import PromptTooLong
from rollout.evidence import split_evidence
from rollout.prompt.chat import Chat, ChatTokenizer, Rendered, Tools, rendered
from rollout.prompt.glossary import glossary_text
from rollout.prompt.messages import Message, TemplateUnfit, opened_by
from rollout.prompt.renderer import PromptRenderer
from rollout.prompt.results import result_text
from rollout.prompt.schema import Schemas
from rollout.semantic.language import show_query

Exchange = tuple[str, str]
"""An earlier question and the SQL that answered it."""
Template = Callable[[PromptConfig, SqlTask, str], list[Message]]
OUTCOME = "\n-- "
"""Stands between a query and what its user saw."""
ROWS = 3
"""Rows that data.observations=rows shows."""


def continued(template: Template, history: Sequence[Exchange]) -> Template:
    """The template of a question that follows `history`, the oldest turn first. The user's glossary stands after the
    schema, and the evidence with the question that it is about: the last. The template raises QuorumError.

    >>> continued(bare_messages, [("Which dogs?", "SELECT name FROM dog")])(config, task, schema)  # doctest: +SKIP
    [{"role": "user", ...}, {"role": "assistant", "content": "SELECT name FROM dog"}, {"role": "user", ...}]
    """

    def messages(config: PromptConfig, task: SqlTask, schema: str) -> list[Message]:
        first, *later = (*(question for question, _ in history), task.question)
        schema += glossary_text(task, (first, *later))
        if not history:
            return template(config, task, schema)
        background, own = split_evidence(task.evidence)
        if own:
            bare = config.template == "bare"
            later[-1] = f"{own}\n{later[-1]}" if bare else f"Evidence: {own}\n\nQuestion: {later[-1]}"
        found = template(config, replace(task, question=first, evidence=background), schema)
        for (_, reply), question in zip(history, later, strict=True):
            sql, mark, seen = reply.partition(OUTCOME)
            shown = show_query(sql, task, config) + mark + seen
            found += [{"role": "assistant", "content": shown}, {"role": "user", "content": question}]
        return found

    return messages


def with_failure(sql: str, *, error: str | None, trivial: bool) -> str:
    """A query with a comment that says what its user saw, if it failed or found nothing.

    >>> with_failure("SELECT name FROM dog WHERE age > 99", error=None, trivial=True)
    'SELECT name FROM dog WHERE age > 99\\n-- nothing found'
    """
    seen = " ".join(error.split()) if error else "nothing found" if trivial else ""
    return f"{sql}{OUTCOME}{seen}" if seen else sql


def with_outcome(task: SqlTask, sql: str, run: Execution, kind: Observations) -> str:
    """A reply to `task` as later turns see it. `kind` is the setting data.observations.

    >>> with_outcome(task, "SELECT name FROM dog", run, "error_or_count")  # doctest: +SKIP
    'SELECT name FROM dog\\n-- 3 rows'
    """
    no_query = act_of(sql) != "sql" or sql.startswith(ANSWER_NOTE)
    if kind == "none" or run.status == "unscorable" or no_query:  # no user saw such errors
        return sql
    if kind == "failure" or run.status == "error":
        return with_failure(sql, error=run.error, trivial=run.status == "ok" and is_trivial(run))
    if kind == "error_or_count":
        return f"{sql}{OUTCOME}{len(run.rows)} rows"
    return OUTCOME.join((sql, *result_text(run, shown=ROWS, is_sorted=dialect_of(task).is_sorted(sql)).splitlines()))


def observed(
    replies: Sequence[tuple[SqlTask, str]], *, kind: Observations, pool: ExecutorPool, budget: BudgetConfig
) -> list[str]:
    """Runs each reply on the instance that its user sees, and returns it `with_outcome`."""
    queries = [Query(database=task.databases[0], sql=sql, budget=budget, dialect=task.dialect) for task, sql in replies]
    return pool.each(queries, lambda place, run: with_outcome(*replies[place], run, kind))


class DialogRenderer(PromptRenderer):
    """Turns the questions of conversations into prompts."""

    def __init__(
        self, config: PromptConfig, tokenizer: ChatTokenizer, schemas: Schemas | None = None, *, tools: Tools = ()
    ) -> None:
        """Raises QuorumError for a tokenizer without a chat template."""
        super().__init__(config, tokenizer, schemas, tools=tools)
        self._chat = self._open_chat(_DialogChat, self._tools)

    def render(self, task: SqlTask) -> Prompt:
        """The prompt of a task, with the earlier turns that it has. Raises what PromptRenderer.render raises."""
        return self.render_turn(task, task.earlier)

    def render_turn(self, task: SqlTask, history: Sequence[Exchange]) -> Prompt:
        """The prompt of a question after the earlier turns, the oldest first. Raises what `render` raises."""
        for dropped in range(len(history)):
            last = dropped == len(history) - 1
            try:
                prompt = PromptRenderer.render(self._after(history[dropped:]), task)
            except PromptTooLong:
                continue
            if last or prompt.dropped_columns == prompt.unrelated_columns:
                return replace(prompt, dropped_turns=dropped)
        return replace(PromptRenderer.render(self._after(()), task), dropped_turns=len(history))

    def _after(self, history: Sequence[Exchange]) -> PromptRenderer:
        made = copy(self)
        made._messages, made._history = continued(self._messages, history), tuple(history)
        return made


class _DialogChat(Chat):
    """A chat template that also renders several turns."""

    def render(self, messages: list[Message]) -> Rendered:
        """Like `Chat.render`. Every turn is rendered as a placeholder first, so that names of control tokens in any of
        them are text. Raises TemplateUnfit.
        """
        system = [message for message in messages if message["role"] == "system"]
        said = messages[len(system) :]
        if len(said) == 1:
            return super().render(messages)
        if system and self._refusal is None:  # a single question shows whether the template takes a system message
            super().render([*system, said[0]])
        system = [message | {"content": message["content"] + self._described} for message in system]
        texts = {f"quorumsaid{place}x": message["content"].strip() for place, message in enumerate(said)}
        held = [message | {"content": name} for message, name in zip(said, texts, strict=True)]
        if not system:
            held[0] = held[0] | {"content": held[0]["content"] + self._described}
        elif self._refusal:
            held[0] = held[0] | {"content": f"{system[0]['content']}\n\n{held[0]['content']}"}
        else:
            held = [*system, *held]
        text = rendered(self._tokenizer, held, thinking=self._thinking, tools=self._tools)
        parts = re.split(f"({'|'.join(texts)})", text)
        if parts[1::2] != list(texts):
            raise TemplateUnfit(
                "the chat template of the policy's tokenizer does not show each turn of a conversation once: put one "
                "that does into chat_template.jinja of its folder"
            )
        opened = opened_by(text, held, thinking=self._thinking)
        return Rendered(parts=tuple(texts.get(part, part) for part in parts), opened=opened)
