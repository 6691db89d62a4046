"""SFT tasks as token sequences: the prompt exactly as the engine will see it, then the answer to imitate.

The answer is the task's trace, if the source has one. Otherwise it is the first gold query, without reasoning. With
prompt.thinking a trace is written as <think>reasoning</think>SQL, without the part that the prompt has opened. Without
it, only the SQL is written. Names of control tokens in a trace are text. Prompt tokens have no loss.

The tokens with a loss are the answer and the end of the turn. They are decoded like a completion before scoring. If
that gives another text, the task is left out and counted.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import zip_longest

from conf.schema.rollout import SPACED, PromptConfig
from querying.acts import gold_reply
from querying.carriers import SqlTask
from querying.sql.completion import END_THINK, THINK
from rollout.carriers import Prompt
from rollout.engines.engine import Detokenizer
from rollout.environments.observations import ObservationEncoder
from rollout.environments.protocol import Observation
from rollout.prompt import ChatTokenizer, PromptTooLong
from rollout.prompt.chat import described
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.schema import SchemaReader
from rollout.prompt.thoughts import Thoughts
from rollout.prompt.tokens import TextEncoder
from rollout.tasks.by_database import map_by_database
from rollout.tasks.carriers import Dropped, DropReason, TaskSet, Trace, WorkedEpisode
from rollout.tools.calls import BEGIN, END
from trainer.sft.branches import split_turns
from trainer.sft.example import Example
from trainer.sft.plain import single_spaced
from trainer.sft.spellings import LOWER_STYLES, STYLES, Spellings, dealt
from trainer.sft.transcripts import NotExact, TranscriptWriter, Written, turn_parts


@dataclass(frozen=True, kw_only=True, slots=True)
class Corpus:
    examples: tuple[Example, ...]
    dropped: tuple[Dropped, ...]


def trace_of(task: SqlTask, tasks: TaskSet) -> Trace:
    """The answer to imitate."""
    return tasks.traces.get(task.id) or Trace(reasoning="", sql=single_spaced(gold_reply(task)))


def answer_text(trace: Trace, *, thinking: bool) -> str:
    """The completion that the policy should write."""
    return "".join(answer_parts(trace, thinking=thinking))


def answer_parts(trace: Trace, *, thinking: bool) -> tuple[str, ...]:
    """The completion in alternating pieces: text of the format, then text of the trace, and so on."""
    return (THINK, trace.reasoning, END_THINK, trace.sql) if thinking else ("", trace.sql)


def call_parts(call: str, *, thinking: bool) -> tuple[str, ...]:
    """An agent's turn in the same pieces. The tags around the call belong to the format: many tokenizers have tokens
    for them.
    """
    content = call.removeprefix(BEGIN).removesuffix(END)
    return (THINK, "", END_THINK + BEGIN, content, END) if thinking else (BEGIN, content, END)


def build_corpus(
    tasks: TaskSet,
    *,
    prompt: PromptConfig,
    tokenizer: ChatTokenizer,
    end_token: int,
    max_tokens: int,
    spellings: int = 1,
    portion: int = 1,
    thoughts: Thoughts | None = None,
    stop: Sequence[str] = (),
) -> Corpus:
    """One example for each SFT task. A task that does not fit, or cannot be written exactly, is dropped with its
    reason. `spellings`: sft.spellings. `portion`: questions that share a schema in a step. `thoughts` removes the
    thoughts of an episode's earlier turns. `stop`: rollout.sampling.stop.
    """
    # An agent reads the schema of the real database, and a row of messages has its own.
    plain = [task for task in tasks.sft if not task.messages and task.transcript is None]
    numbers = {} if tasks.episodes else dealt(plain, spellings, portion)
    styles = LOWER_STYLES if prompt.schema_format in SPACED else STYLES
    spelled = Spellings(SchemaReader(prompt.example_values), numbers, styles)
    renderer = DialogRenderer(prompt, tokenizer, spelled, tools=tasks.tools)
    writer = AnswerWriter(tokenizer, end_token, thinking=prompt.thinking)
    rows = TranscriptWriter(renderer, tokenizer, end_token, thinking=prompt.thinking, stop=stop)
    has_schema = prompt.schema_format != "none"

    def write_example(task: SqlTask) -> Example | Dropped:
        worked = tasks.episodes.get(task.id)
        try:
            ids, turns = (
                rows.write(task, tasks.find_opening(task))
                if task.transcript
                else _write(task, tasks, renderer, writer, spelled)
            )
        except (PromptTooLong, NotExact) as error:
            reason: DropReason = "trace not exact" if isinstance(error, NotExact) else "prompt too long"
            return Dropped(id=task.id, reason=reason, detail=str(error))
        if len(ids) > max_tokens:
            detail = f"{len(ids)} tokens, sft.max_tokens={max_tokens}"
            return Dropped(id=task.id, reason="trace too long", detail=detail)
        inexact = writer.inexact(ids, turns)
        if inexact is not None:
            detail = f"the policy would learn to write {inexact!r}"
            return Dropped(id=task.id, reason="trace not exact", detail=detail)
        example = Example(
            input_ids=ids,
            prompt_tokens=turns[0].start,
            database=task.databases[0] if has_schema and worked is None and task.databases else "",
            spelling=spelled.number(task) if has_schema else 0,
            source=task.source,
            dialog=task.dialog or (worked.group if worked else ""),
            turns=tuple((turn.start, turn.end) for turn in turns if turn.learned),
        )
        if thoughts is not None:
            example = replace(example, branches=tuple(split_turns(example, turns, thoughts)))
        return example

    written = map_by_database(write_example, tasks.sft)
    return Corpus(
        examples=tuple(example for example in written if isinstance(example, Example)),
        dropped=tuple(entry for entry in written if isinstance(entry, Dropped)),
    )


def _write(
    task: SqlTask, tasks: TaskSet, renderer: DialogRenderer, writer: "AnswerWriter", spelled: Spellings
) -> tuple[tuple[int, ...], list[Written]]:
    """The prompt of a task with its episode or its answer. Raises PromptTooLong."""
    earlier = tuple((question, spelled.sql(task, sql)) for question, sql in task.earlier)
    rendered = renderer.render_episode(replace(task, earlier=earlier), tasks.find_opening(task))
    if task.id in tasks.episodes:
        return writer.played(rendered, tasks.episodes[task.id])
    trace = trace_of(task, tasks)
    return writer.answer(rendered, replace(trace, sql=spelled.sql(task, trace.sql)))


class AnswerWriter:
    """Writes answers and episodes behind a prompt, as the engine would."""

    def __init__(self, tokenizer: ChatTokenizer, end_token: int, *, thinking: bool) -> None:
        self._encoder, self._detokenizer = TextEncoder(tokenizer), Detokenizer(tokenizer)
        self._observations = ObservationEncoder(tokenizer, thinking=thinking)
        self._end, self._thinking = end_token, thinking

    def answer(self, prompt: Prompt, trace: Trace) -> tuple[tuple[int, ...], list[Written]]:
        """All tokens with those of the prompt, and the turns of the policy."""
        return self._turns(prompt, [answer_parts(trace, thinking=self._thinking)], ())

    def write_completion(self, prompt: Prompt, trace: Trace) -> tuple[int, ...] | None:
        """The tokens of the answer alone; None if they stand for another text."""
        ids, turns = self.answer(prompt, trace)
        return ids[turns[0].start :] if self.inexact(ids, turns) is None else None

    def played(self, prompt: Prompt, episode: WorkedEpisode) -> tuple[tuple[int, ...], list[Written]]:
        """The same for an agent's episode."""
        said = [call_parts(text, thinking=self._thinking) for text in episode.said]
        ids, turns = self._turns(prompt, said, episode.observed)
        return ids, [replace(turn, learned=place not in episode.mistakes) for place, turn in enumerate(turns)]

    def inexact(self, ids: tuple[int, ...], turns: Sequence[Written]) -> str | None:
        """What the policy would learn to write where that is another text."""
        texts = self._detokenizer.texts([ids[turn.start : turn.end] for turn in turns])
        return next((text for text, turn in zip(texts, turns, strict=True) if text != turn.text), None)

    def _turns(
        self, prompt: Prompt, said: Sequence[tuple[str, ...]], observed: Sequence[str]
    ) -> tuple[tuple[int, ...], list[Written]]:
        ids, turns = prompt.token_ids, []
        for (begins, *rest), seen in zip_longest(said, observed):
            parts = (begins.removeprefix(prompt.opened), *rest)
            turn = (*self._encoder.encode(parts), self._end)
            turns.append(Written(start=len(ids), end=len(ids) + len(turn), text="".join(parts)))
            ids += turn
            if seen is not None:
                ids += self._observations.encode(Observation(content=seen, role="tool"), after=turn)
        return ids, turns


def tokenizer_texts(tasks: TaskSet, schemas: Iterable[str], *, thinking: bool) -> Sequence[str]:
    """The texts for training a new tokenizer: schemas, questions and answers of the SFT split, in order."""
    texts = list(schemas)
    for task in tasks.sft:
        texts += filter(None, (described(tasks.tools) if tasks.tools else "", tasks.find_opening(task)))
        if task.transcript is not None:
            texts += ("".join(turn_parts(one, thinking=thinking and one.learned)) for one in task.transcript.said)
            continue
        texts.extend(part for part in (task.question, task.evidence) if part)
        worked = tasks.episodes.get(task.id)
        texts += (*worked.said, *worked.observed) if worked else [answer_text(trace_of(task, tasks), thinking=thinking)]
    return texts
