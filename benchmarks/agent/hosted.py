"""Lets a hosted model play the episodes of all questions, in the environment in which a policy plays.

The tools go by the protocol's `tools`; a server that refuses these gets their descriptions in the system message. A
hosted model has no tokenizer here, so sampling.max_tokens bounds what it writes in an episode, and not what it reads.
"""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from benchmarks.agent.metrics import Record
from benchmarks.agent.prompts import worded
from benchmarks.carriers import BenchmarkError, Question
from benchmarks.generation.progress import Progress
from conf.schema.agent import AgentBenchmark
from conf.terminal import say
from rewards.carriers import Answer, SqlTask
from rewards.hosted.client import OpenAIEndpoint
from rewards.hosted.endpoint import Choice, ContextExceeded, Endpoint, EndpointError, ToolsRefused
from rewards.hosted.spending import LEDGER
from rollout.environments.builder import open_environment
from rollout.environments.calls import MALFORMED, descriptions, written
from rollout.environments.protocol import Environment, EpisodeLost, Text
from rollout.environments.wording import USUAL, Wording, read_wording
from rollout.prompt.chat import described
from rollout.prompt.messages import TEMPLATES
from rollout.prompt.whole import MessageWriter

Chat = Sequence[Mapping[str, Any]]


def play_hosted(config: AgentBenchmark, questions: Sequence[Question], progress: Progress, output: Path) -> float:
    """Adds the records of these questions to `progress`, and returns the seconds that it took. Raises QuorumError."""
    endpoint = OpenAIEndpoint(config.model, ledger=output / LEDGER)
    wording = read_wording(config.language, config.tools)
    writer = MessageWriter(config.prompt, partial(worded, wording, TEMPLATES[config.prompt.template]))
    chats = [(question, writer.write(question.task)) for question in questions]
    with open_environment(config.environment, config.execution.budget, wording) as make:
        assert make is not None
        began = time.perf_counter()
        asyncio.run(_play_all(config, endpoint, make, chats, progress))
        return time.perf_counter() - began


async def _play_all(
    config: AgentBenchmark,
    endpoint: OpenAIEndpoint,
    make: Callable[[], Environment],
    chats: Sequence[tuple[Question, Chat]],
    progress: Progress,
) -> None:
    player, sampling = _Player(config, endpoint, make), config.sampling
    slots = asyncio.Semaphore(config.model.concurrency)

    async def one(question: Question, chat: Chat) -> None:
        async with slots:
            began = time.perf_counter()
            sampled = [await player.play(question.task, chat, sampling.temperature) for _ in range(sampling.n)]
            greedy = await player.play(question.task, chat, 0.0) if sampling.greedy else None
        seconds = time.perf_counter() - began
        progress.add({"key": question.position, "episodes": sampled, "greedy": greedy, "seconds": seconds})

    try:
        async with endpoint, asyncio.TaskGroup() as tasks:
            for question, chat in chats:
                tasks.create_task(one(question, chat))
    except* (EndpointError, BenchmarkError) as errors:
        done = len(progress.done)
        raise BenchmarkError(f"{errors.exceptions[0]}; the same command continues after {done} questions") from None


class _Player:
    """A hosted model as an agent."""

    def __init__(self, config: AgentBenchmark, endpoint: Endpoint, make: Callable[[], Environment]) -> None:
        self._config, self._endpoint, self._make = config, endpoint, make
        self._wording = read_wording(config.language, config.tools)
        self._tools, self._takes_tools = descriptions(self._wording.tools), True

    async def play(self, task: SqlTask, chat: Chat, temperature: float) -> Record:
        """One episode, as generations.jsonl has it. Raises EndpointError."""
        record: Record = {"ended": "lost", "error": "", "turns": [], "calls": 0, "tokens": 0}
        environment, answer = self._make(), Answer(text="")
        try:
            await environment.open(task)
            record["ended"], answer = await self._take_turns(environment, task, [*chat], temperature, record)
        except ContextExceeded as error:
            record |= {"ended": "length" if record["turns"] else "lost", "error": str(error)}
        except EpisodeLost as error:
            record["error"] = str(error)
        finally:
            await environment.close()
        return record | {"answer": asdict(answer)}

    async def _take_turns(
        self, environment: Environment, task: SqlTask, chat: list[Mapping[str, Any]], temperature: float, record: Record
    ) -> tuple[str, Answer]:
        """How the episode ended, and its answer. Turns, calls and tokens are counted in `record`."""
        for _ in range(self._config.environment.turns_of(task.difficulty)):
            left = self._config.sampling.max_tokens - record["tokens"]
            if left < 1:
                return "length", Answer(text="")
            choice = await self._ask(chat, temperature, left)
            calls = "".join(written(call.name, call.arguments) for call in choice.calls)
            turn = {"said": choice.text + calls, "seen": ""}
            record["turns"].append(turn)
            record["tokens"] += choice.tokens
            if choice.cut:
                return "length", Answer(text="")
            found = await environment.step(Text(text=calls or choice.answer))
            record["calls"] += isinstance(found, Answer) or found.mistake not in MALFORMED
            if isinstance(found, Answer):
                return "answered", found
            turn["seen"] = found.content
            chat += _exchange(choice, found.content, self._wording)
        return "turns", Answer(text="")

    async def _ask(self, chat: Chat, temperature: float, max_tokens: int) -> Choice:
        options: dict[str, Any] = {"temperature": temperature, "top_p": self._config.sampling.top_p}
        if self._takes_tools:
            try:
                reply = await self._endpoint.complete(chat, max_tokens=max_tokens, tools=self._tools, **options)
                return reply.choices[0]
            except ToolsRefused:
                if self._takes_tools:
                    say(f"{self._config.model.name} refuses tools: the prompt describes them")
                self._takes_tools = False
        first = {**chat[0], "content": f"{chat[0]['content']}\n\n{described(self._tools)}"}
        return (await self._endpoint.complete([first, *chat[1:]], max_tokens=max_tokens, **options)).choices[0]


def _exchange(choice: Choice, seen: str, wording: Wording = USUAL) -> Chat:
    """A turn and its observation as messages. The protocol wants a reply to every call."""
    if not choice.calls:
        return [{"role": "assistant", "content": choice.answer or "(nothing)"}, {"role": "user", "content": seen}]
    replies = [seen, *[wording.say("This call was not made.")] * (len(choice.calls) - 1)]
    pairs = zip(choice.calls, replies, strict=True)
    return [choice.message, *({"role": "tool", "tool_call_id": call.id, "content": text} for call, text in pairs)]
