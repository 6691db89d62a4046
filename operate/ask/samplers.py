"""From questions to completions: with the model's own tokenizer, or as messages to an endpoint."""

import asyncio
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any, Generic, Protocol, TypeVar, runtime_checkable

from conf.errors import unwrap_errors
from conf.schema.rollout import PromptConfig, SamplingConfig
from conf.shipped import is_shipped
from conf.terminal import visible
from operate.ask.model import AskedModel
from rewards.carriers import SqlTask
from rewards.hosted.endpoint import EndpointError, Reply
from rewards.hosted.fields import RequestFields
from rewards.sql.dialect import dialect_of
from rewards.sql.schema import DatabaseSchema
from rollout.carriers import Completion, Prompt
from rollout.errors import PromptTooLong
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.messages import Message, TemplateUnfit
from rollout.prompt.profiled import open_schemas
from rollout.prompt.tokenizer import open_tokenizer
from rollout.prompt.tokens import ControlTokenInData
from rollout.prompt.whole import MessageWriter
from selection.likeliest import SearchingEngine, list_likeliest
from selection.replies import Sampled

T = TypeVar("T")
SHOWN_COLUMNS = 10
"""Most column names in a sentence."""


@runtime_checkable
class Loading(Protocol):
    """A sampler or an engine that may hold a model. It loads the model when it is first needed, also after `close`.

    >>> with closing(open_sampler(model)) as sampler:  # doctest: +SKIP
    ...     sampler.start()
    """

    def start(self) -> object:
        """Loads the model now. Raises QuorumError."""

    def close(self) -> None:
        """Frees the model."""


class Completer(Protocol):
    """An engine or a server that continues tokens.

    >>> (completions,) = completer.complete([prompt.token_ids], n=4, sampling=SamplingConfig())  # doctest: +SKIP
    """

    def complete(
        self, prompts: Sequence[tuple[int, ...]], *, n: int, sampling: SamplingConfig
    ) -> list[tuple[Completion, ...]]:
        """`n` completions for each prompt, in order. Raises QuorumError."""


class UntilMigration(Generic[T]):
    """Holds something that remembers databases, and makes it anew when the tables of one have changed."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make, self._made = make, make()
        self._schemas: dict[str, DatabaseSchema] = {}

    def current(self, task: SqlTask) -> T:
        """Raises DatabaseUnreadable."""
        schema = dialect_of(task).schema(task.databases[0])
        if self._schemas.setdefault(task.databases[0], schema) != schema:
            self._made, self._schemas = self._make(), {task.databases[0]: schema}
        return self._made


class TokenSampler:
    """Renders the prompts of training. Threads may share it if they may share the completer."""

    def __init__(self, model: AskedModel, completer: Completer) -> None:
        """Raises QuorumError for a tokenizer that cannot be used."""
        self._config, self._completer = model.carried.prompt, completer
        tokenizer = open_tokenizer(model.policy)
        schemas = partial(open_schemas, self._config, is_shipped=is_shipped(model.name))
        self._renderer = UntilMigration(lambda: DialogRenderer(self._config, tokenizer, schemas()))
        self._rendering = threading.Lock()

    def sample(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        return self._write(tasks, partial(self._completer.complete, n=n, sampling=sampling))

    def search(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        if not isinstance(self._completer, SearchingEngine):
            return self.sample(tasks, n=n, sampling=sampling)
        found = self._write(tasks, partial(list_likeliest, self._completer, n=n, sampling=sampling))
        return [replace(one, distinct=True) for one in found]

    def _write(
        self, tasks: Sequence[SqlTask], complete: Callable[[list[tuple[int, ...]]], list[tuple[Completion, ...]]]
    ) -> list[Sampled]:
        rendered = [self._render(task) for task in tasks]
        ids = [prompt_ids for prompt_ids, one in rendered if not one.refusal]
        groups = iter(complete(ids) if ids else ())
        return [
            one if one.refusal else replace(one, completions=self._restore_names(next(groups), task))
            for task, (_, one) in zip(tasks, rendered, strict=True)
        ]

    def _restore_names(self, completions: Sequence[Completion], task: SqlTask) -> tuple[Completion, ...]:
        with self._rendering:
            renderer = self._renderer.current(task)
            return tuple(replace(one, text=renderer.restore_names(one.text, task)) for one in completions)

    def _render(self, task: SqlTask) -> tuple[tuple[int, ...], Sampled]:
        """The tokens of the prompt, and all that is known before the completions."""
        try:
            with self._rendering:
                renderer = self._renderer.current(task)
                prompt = renderer.render(task)
        except (PromptTooLong, ControlTokenInData, TemplateUnfit) as error:
            return (), Sampled(refusal=str(error).removeprefix(f"task {task.id}: "))
        forgotten = f"the prompt has no room for {prompt.dropped_turns} of the {len(task.earlier)} earlier questions"
        remarks = renderer.remark, unshown(prompt, self._config), forgotten if prompt.dropped_turns else ""
        notes = tuple(filter(None, remarks))
        return prompt.token_ids, Sampled(opened=prompt.opened, notes=notes)


class LateSampler:
    """Opens the engine and the tokenizer for the first question that needs them. Threads may share it."""

    def __init__(self, model: AskedModel, open_engine: Callable[[], Completer]) -> None:
        self._model, self._open_engine, self._opening = model, open_engine, threading.RLock()
        self._engine: Completer | None = None
        self._sampler: TokenSampler | None = None

    def start(self) -> None:
        with self._opening:
            self._open()
            if isinstance(self._engine, Loading):
                self._engine.start()

    def close(self) -> None:
        with self._opening:
            engine, self._engine, self._sampler = self._engine, None, None
        if isinstance(engine, Loading):
            engine.close()

    def sample(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        return self._open().sample(tasks, n=n, sampling=sampling)

    def search(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        return self._open().search(tasks, n=n, sampling=sampling)

    def _open(self) -> TokenSampler:
        with self._opening:
            self._engine = self._engine or self._open_engine()
            self._sampler = self._sampler or TokenSampler(self._model, self._engine)
            return self._sampler


def unshown(prompt: Prompt, config: PromptConfig) -> str:
    """A sentence about the columns that the policy does not see; '' when it sees all."""
    if not prompt.cut_columns:
        return ""
    quoted = dialect_of(prompt.task).quoted
    names = ", ".join(f"{quoted(table)}.{quoted(column)}" for table, column in prompt.cut_columns[:SHOWN_COLUMNS])
    more = ", ..." if len(prompt.cut_columns) > SHOWN_COLUMNS else ""
    return visible(
        f"the policy does not see {len(prompt.cut_columns)} columns of this database: the prompt would take "
        f"{prompt.whole_tokens} tokens, and the run was trained with prompt.max_tokens={config.max_tokens} (raise it "
        f"in the next one); left out: {names}{more}"
    )


class ChatSampler:
    """Sends messages with the whole schema to an endpoint, which applies the chat template. Threads may share it."""

    def __init__(self, model: AskedModel) -> None:
        assert model.endpoint is not None
        self._endpoint, self._config, self._plain = model.endpoint, model.carried.prompt, model.plain
        self._fields = RequestFields(model.endpoint)
        self._writer = UntilMigration(partial(MessageWriter, self._config))

    def start(self) -> None:
        """The endpoint has the model."""

    def close(self) -> None:
        """Each request has a connection of its own."""

    def sample(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        return asyncio.run(self.complete([self.messages(task) for task in tasks], n, sampling))

    def messages(self, task: SqlTask) -> list[Message]:
        """The prompt of a task. Raises DatabaseUnreadable."""
        return self._writer.current(task).write(task, task.earlier)

    async def complete(
        self, chats: Sequence[list[Message]], n: int, sampling: SamplingConfig, **more: Any
    ) -> list[Sampled]:
        """`more` are further fields of the requests. Raises EndpointError."""
        replies = await self.request(chats, n, sampling, **more)
        text = attrgetter("text" if self._config.thinking else "answer")  # a hosted model may reason unasked
        return [
            Sampled(completions=tuple(as_completion(text(one), one.finish_reason) for one in reply.choices))
            for reply in replies
        ]

    async def request(
        self, chats: Sequence[Sequence[Mapping[str, Any]]], n: int, sampling: SamplingConfig, **more: Any
    ) -> list[Reply]:
        """Like `complete`, with the server's replies as they are."""
        from rewards.hosted.client import OpenAIEndpoint  # slow to import

        options: dict[str, Any] = sampling.model_dump(exclude={"top_k"}) | more
        if not self._plain:  # the server is vLLM's, and other servers refuse these
            options |= {"top_k": sampling.top_k, "chat_template_kwargs": {"enable_thinking": self._config.thinking}}
        with unwrap_errors(EndpointError):
            async with OpenAIEndpoint(self._endpoint, fields=self._fields) as endpoint, asyncio.TaskGroup() as group:
                replies = [group.create_task(endpoint.complete(chat, n=n, **options)) for chat in chats]
        return [reply.result() for reply in replies]


def as_completion(text: str, finish_reason: str | None, logprobs: Sequence[float] = ()) -> Completion:
    """A server's choice as a completion. It has no tokens."""
    return Completion(
        text=text,
        token_ids=(),
        logprobs=tuple(logprobs),
        version_spans=(),
        finish_reason="length" if finish_reason == "length" else "stop",
    )
