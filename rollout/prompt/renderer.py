"""Turns a task into the policy's prompt, within a token budget.

Guarantees: the text comes from the tokenizer's own chat template. Names of control tokens in the data are text. Rows
are left out first, then comments, then whole columns: plain columns before primary and foreign keys, less relevant ones
first, and what the question names last. The Prompt reports these columns, and a <think> that the template opens. The
question and the evidence are never shortened: if they alone exceed the budget, PromptTooLong is raised.
"""

from collections.abc import Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from typing import Self

from conf.lengths import describe_excess
from conf.schema.rollout import PromptConfig
from querying.carriers import SqlTask
from querying.sql.dialect import dialect_of
from querying.sql.schema import DatabaseUnreadable
from rollout.carriers import Prompt
from rollout.columns.described import Described, DescribedColumn, by_table, without_comments
from rollout.errors import PromptTooLong
from rollout.linking.linker import Order, build_linker
from rollout.prompt.chat import Chat, ChatTokenizer, Rendered, Tools, check_calls, fit_tokenizer, shows_tools
from rollout.prompt.cut import find_named, least_relevant_first, least_relevant_tables_first, protect_named
from rollout.prompt.messages import TEMPLATES, Message, TemplateUnfit, add_opening
from rollout.prompt.parsers import VllmParser
from rollout.prompt.plain_names import restore_names
from rollout.prompt.rows import RowReader
from rollout.prompt.schema import SERIALISERS, SchemaReader, Schemas
from rollout.prompt.tokens import ControlTokenInData, TextEncoder
from rollout.prompt.wording import apply_marks
from rollout.tools.calls import descriptions
from rollout.tools.definitions import TOOLS, list_shown_tools

TEXTS_TOGETHER = 200


class PromptRenderer:
    """Turns tasks into prompts."""

    def __init__(
        self, config: PromptConfig, tokenizer: ChatTokenizer, schemas: Schemas | None = None, *, tools: Tools = ()
    ) -> None:
        """`schemas` describes the databases (None: as they are). `tools` are the user's own. Raises QuorumError for a
        tokenizer without a chat template.
        """
        self._config = config
        self._tokenizer = fit_tokenizer(tokenizer) if config.chat_template == "fitted" else tokenizer
        self._tools = list_shown_tools(config.template, tools)
        self._chat = self._open_chat(Chat, self._tools)
        self._encoder = TextEncoder(tokenizer)
        self._schemas = schemas or SchemaReader(config.example_values)
        self._rows = RowReader()
        self._serialise = SERIALISERS[config.schema_format]
        self._messages = TEMPLATES[config.template]
        self._link = build_linker(config)
        # The turns that the prompt shows. A task's own may hold gold queries that the policy must not see.
        self._history: tuple[tuple[str, str], ...] = ()
        self._opening: str | None = None

    def check(self, parser: str | None = None) -> None:
        """Renders a question without a database, and a call of each tool, to find out early whether the template works.
        `parser` is the setting environment.parser. Raises TemplateUnfit.
        """
        if parser or (self._tools and shows_tools(self._tokenizer, self._tools, thinking=self._config.thinking)):
            translate = VllmParser(parser, self._tokenizer).translated if parser else None
            check_calls(self._tokenizer, descriptions(TOOLS), thinking=self._config.thinking, translate=translate)
        question = 'How many "dogs" are called <b> & Zoë?'  # what templates escape
        probe = SqlTask(id="", db_id="", question=question, gold_sqls=(), databases=())
        self._chat.render(self._messages(self._config, probe, "CREATE TABLE dog (\n  name TEXT -- e.g. 'Rex'\n);"))

    def check_texts(self, tasks: Sequence[SqlTask]) -> None:
        """Raises what `render` raises for a task whose own text the template or the tokenizer refuses. It is much
        faster, because it gives them many texts at once, without a schema.
        """
        by_roles: dict[tuple[str, ...], list[SqlTask]] = {}
        for task in tasks:
            by_roles.setdefault(tuple(role for role, _ in task.messages), []).append(task)
        for alike in by_roles.values():
            for start in range(0, len(alike), TEXTS_TOGETHER):
                self._check_together(alike[start : start + TEXTS_TOGETHER])

    def accepts_schema(self, task: SqlTask) -> bool:
        """False if the template or the tokenizer refuses the whole schema of a task, with its example values."""
        try:
            with suppress(DatabaseUnreadable):  # the check of the task reports it
                schema = self._serialise(self._schemas.read(task), dialect_of(task).quoted)
                self._encoder.needs_guard(self._write(self._list_messages(task, schema))[1])
        except (TemplateUnfit, ControlTokenInData):
            return False
        return True

    def _check_together(self, tasks: Sequence[SqlTask]) -> None:
        try:
            self._encoder.needs_guard(self._write(self._list_messages(_join_texts(tasks), ""))[1])
        except (TemplateUnfit, ControlTokenInData):
            for task in tasks:
                with suppress(PromptTooLong):
                    self.render(task)

    def with_tools(self, tools: Tools) -> Self:
        """A renderer whose prompts describe these tools."""
        made = copy(self)
        made._chat = self._open_chat(type(self._chat), tools)
        return made

    def render_episode(self, task: SqlTask, opening: str) -> Prompt:
        """The prompt of a task whose last message ends with an environment's `opening`. It keeps its messages. Raises
        what `render` raises.
        """
        made = copy(self)
        made._opening = opening
        return made.render(task)

    def _open_chat(self, kind: type[Chat], tools: Tools) -> Chat:
        return kind(self._tokenizer, thinking=self._config.thinking, tools=tools, fit=False)  # that is decided above

    @property
    def remark(self) -> str:
        """How the chat template changed the messages, for the user; '' when it did not, or before `check`."""
        return self._chat.remark

    def render(self, task: SqlTask) -> Prompt:
        """The prompt of a task. Raises PromptTooLong, TemplateUnfit, ControlTokenInData, and DatabaseUnreadable when
        the primary instance cannot be read.
        """
        try:
            if task.messages:
                return self._as_given(task)
            if excess := describe_excess(task.question):
                raise PromptTooLong(f"task {task.id}: {excess}")
            columns = self._schemas.read(task)
            told, order = self._link(replace(task, earlier=self._history), columns)
            prompt = self._within_budget(replace(task, evidence=told.evidence), columns, order)
            return replace(prompt, task=task)
        except (TemplateUnfit, ControlTokenInData) as error:
            # Some templates refuse certain questions alone.
            raise type(error)(f"task {task.id}: {error}") from error

    def restore_names(self, reply: str, task: SqlTask) -> str:
        """Returns a reply with the stored names, where the task's prompt shows others. Raises DatabaseUnreadable."""
        return reply if task.messages else restore_names(reply, self._schemas.read(task), dialect_of(task).quoted)

    def _as_given(self, task: SqlTask) -> Prompt:
        prompt, limit = self._prompt(task, ()), self._config.max_tokens
        if (whole := len(prompt.token_ids)) > limit:
            raise PromptTooLong(
                f"task {task.id}: its messages have {whole} tokens, the budget is prompt.max_tokens={limit}"
            )
        return replace(prompt, whole_tokens=whole)

    def _within_budget(self, task: SqlTask, columns: Described, order: Order | None) -> Prompt:
        for count in range(self._config.rows, -1, -1):
            prompt = self._prompt(task, columns, self._rows.text(task, columns, count))
            if len(prompt.token_ids) <= self._config.max_tokens:
                break
        whole = len(prompt.token_ids)
        if whole > self._config.max_tokens and self._config.schema_format == "none":
            limit = self._config.max_tokens
            raise PromptTooLong(f"task {task.id}: {whole} tokens, the budget is prompt.max_tokens={limit}")
        if whole > self._config.max_tokens:
            plain = without_comments(columns)
            if plain != columns:
                prompt = self._prompt(task, plain)
            if len(prompt.token_ids) > self._config.max_tokens:
                prompt = self._shortened(task, plain, order)
        return replace(prompt, whole_tokens=whole)

    def _shortened(self, task: SqlTask, columns: Described, selected: Order | None) -> Prompt:
        """Leaves out as few columns as possible to meet the budget, by bisection: each missing column shortens the
        prompt.
        """
        ranked = least_relevant_tables_first if self._config.schema_format == "names" else least_relevant_first
        said = f"{task.question} {task.evidence}"
        order = selected(columns) if selected else ranked(columns, said)

        def without(count: int) -> Prompt:
            shown = {id(column) for column in order[count:]}
            kept = [column for column in columns if id(column) in shown]
            # An agent can read a table that its prompt does not name.
            more = len(by_table(columns)) - len(by_table(kept)) if self._config.schema_format == "names" else 0
            prompt = self._prompt(task, kept, f" and {more} more" if more else "")
            cut = tuple((column.table, column.name) for column in columns if id(column) not in shown)
            return replace(prompt, dropped_columns=len(cut), cut_columns=cut, unrelated_columns=len(cut) - count)

        limit = self._config.max_tokens
        if len(order) < len(columns) and len((listed := without(0)).token_ids) <= limit:
            return listed
        if not selected and self._config.schema_format != "names" and (named := find_named(columns, said)):
            first = next(place for place, column in enumerate(order) if id(column) in named)
            if len(without(first).token_ids) > limit:
                order = protect_named(order, named, said)
        too_few, enough = 0, max(len(order) - 1, 0)
        best = without(enough)
        if len(best.token_ids) > limit:
            raise PromptTooLong(
                f"task {task.id}: {len(best.token_ids)} tokens with one column left, "
                f"the budget is prompt.max_tokens={limit}"
            )
        while enough - too_few > 1:
            middle = (too_few + enough) // 2
            prompt = without(middle)
            if len(prompt.token_ids) <= limit:
                best, enough = prompt, middle
            else:
                too_few = middle
        return best

    def _prompt(self, task: SqlTask, columns: Sequence[DescribedColumn], more: str = "") -> Prompt:
        schema = "" if task.messages else self._serialise(columns, dialect_of(task).quoted) + more
        messages = self._list_messages(task, schema)
        rendered, parts = self._write(messages)
        kept = () if self._opening is None else tuple((said["role"], str(said["content"])) for said in messages)
        return Prompt(
            task=task,
            messages=kept,
            text=rendered.text,
            token_ids=self._encoder.encode(parts),
            opened=rendered.opened,
            language=self._config.language,
            learned=self._config.database,
        )

    def _list_messages(self, task: SqlTask, schema: str) -> list[Message]:
        messages = self._messages(self._config, task, schema)
        return add_opening(messages, self._opening) if self._opening else messages

    def _write(self, messages: list[Message]) -> tuple[Rendered, tuple[str, ...]]:
        """The prompt's text, and its parts as the encoder takes them."""
        rendered = self._chat.render(messages)
        shown = (piece for message in messages for piece in self._chat.list_shown(message))
        parts = apply_marks(rendered.parts, shown)
        if parts is None:
            raise TemplateUnfit(
                "the chat template of the policy's tokenizer changes the text of a message: put one that shows "
                "messages as they are into chat_template.jinja of its folder"
            )
        return rendered, parts


def _join_texts(tasks: Sequence[SqlTask]) -> SqlTask:
    """One task with the texts of all. Their messages must have the same roles."""
    turns = zip(*(task.messages for task in tasks), strict=True)
    return replace(
        tasks[0],
        question="\n".join(task.question for task in tasks),
        evidence="\n".join(task.evidence for task in tasks).strip(),
        messages=tuple((said[0][0], "\n".join(content for _, content in said)) for said in turns),
    )
