"""The one way from a question to an answer, behind `quorum ask`, POST /ask, the chat and Python.

Prompt, sampling, repair, execution and vote are configured by what the model carries. One candidate is the greedy
answer; more are sampled, and vote. A model's look-up of known questions adds its own queries.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from conf.errors import QuorumError
from conf.lengths import check_length
from conf.schema.learned import read_learned
from conf.schema.reward import ExecutionReward, RewardConfig
from conf.schema.rollout import SamplingConfig
from operate.ask.answer import NoAnswer, VotedAnswer, choose
from operate.ask.databases import locate_database
from operate.ask.engine import LocalEngine
from operate.ask.model import AskedModel
from operate.ask.samplers import ChatSampler, Sampled, Sampler, TokenSampler
from operate.ask.served import RemoteEngine
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.sql.files import engine_of
from rollout.lookup import LOOKUP, Proposal
from rollout.short.learned import describe_difference
from selection.weighing import PROPOSALS, SURE

QUESTIONS_AT_ONCE = 8
"""Questions that are sampled together. Their answers arrive together too."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Question:
    """Raises QuorumError for a text that is empty, too long, or that UTF-8 cannot hold.

    >>> question = Question(text="How many dogs are there?", database=Path("dogs.sqlite"))
    """

    text: str
    database: Path
    """A file, or postgres:NAME."""
    evidence: str = ""
    earlier: tuple[tuple[str, str], ...] = ()
    """For a follow-up: the earlier questions, each with its reply, the oldest first."""

    def __post_init__(self) -> None:
        if not self.text.strip():
            raise QuorumError("the question is empty")
        if any("\ud800" <= character <= "\udfff" for character in self.text + self.evidence):
            raise QuorumError("the question or its evidence is no UTF-8 text")
        check_length(self.text, self.evidence)


def task_of(model: AskedModel, question: Question) -> SqlTask:
    """The question as a task without a gold query. Its texts are trimmed, as those of training are."""
    return SqlTask(
        id="ask",
        db_id=question.database.stem,
        question=question.text.strip(),
        evidence=question.evidence.strip(),
        earlier=question.earlier,
        gold_sqls=(),
        databases=(locate_database(question.database),),
        dialect=engine_of(question.database),
        denotation=model.carried.denotation,
    )


def open_sampler(model: AskedModel, *, seed: int = 0, server: str | None = None) -> Sampler:
    """The model's endpoint, or the `quorum serve` at the address `server`, or an engine in this process. Raises
    QuorumError.
    """
    if server is not None:
        return TokenSampler(model, RemoteEngine(server, model.name, seed=seed))
    return ChatSampler(model) if model.endpoint else TokenSampler(model, LocalEngine(model, seed=seed))


def check_single_turn(model: AskedModel) -> None:
    """Raises QuorumError for an agent."""
    if model.is_agent:
        raise QuorumError(
            f"{model.name} is an agent, which plays episodes: use `quorum ask` or `quorum chat`, or `quorum serve` "
            "without --db for its tool calls"
        )


class Asker:
    """Answers questions with one model. Close it to end its executors. Threads may share it if they may share the
    sampler.
    """

    def __init__(self, model: AskedModel, sampler: Sampler) -> None:
        """Raises QuorumError for an agent, and for a damaged look-up."""
        check_single_turn(model)
        self._model, self._sampler, self._lookup = model, sampler, model.read_lookup()
        used = {"format": model.carried.format, "execution": ExecutionReward(budget=model.carried.budget)}
        self._reward = RewardConfig().model_copy(update=used)
        self._executors = ExecutorPool(model.executors)

    def ask(self, question: Question, *, n: int | None = None, repair: bool | None = None) -> VotedAnswer:
        """`n` is the number of candidates; None, also for `repair`, means what the model carries.

        Raises NoAnswer if the model has none, and another QuorumError if the model or the database cannot be used.
        """
        (answer,) = self.ask_each([question], n=n, repair=repair)
        if isinstance(answer, NoAnswer):
            raise answer
        return answer

    def ask_each(
        self, questions: Sequence[Question], *, n: int | None = None, repair: bool | None = None
    ) -> Iterator[VotedAnswer | NoAnswer]:
        """Like `ask`, for each question in order. A question without an answer does not end the others."""
        carried = self._model.carried
        repair = carried.repair if repair is None else repair
        for start in range(0, len(questions), QUESTIONS_AT_ONCE):
            tasks = [task_of(self._model, one) for one in questions[start : start + QUESTIONS_AT_ONCE]]
            proposed = [
                self._lookup.propose(task, PROPOSALS) if self._lookup and not task.earlier else [] for task in tasks
            ]
            written = self._sample(tasks, [self._count(proposals, n) for proposals in proposed])
            for task, sampled, proposals in zip(tasks, written, proposed, strict=True):
                yield self._answer(task, sampled, proposals, repair=repair)

    def close(self) -> None:
        self._executors.close()

    def _count(self, proposals: Sequence[Proposal], n: int | None) -> int:
        """The candidates for one question, if the user has asked for `n`."""
        if not self._model.carried.sampling.temperature:
            return 1  # all candidates would be the same, which vLLM refuses
        if n is not None:
            return n
        return 1 if any(one.probability >= SURE for one in proposals) else self._model.candidates

    def _sample(self, tasks: Sequence[SqlTask], counts: Sequence[int]) -> list[Sampled]:
        sampling, found = self._model.carried.sampling, dict[int, Sampled]()
        greedy = SamplingConfig(temperature=0.0, max_tokens=sampling.max_tokens)
        for n in dict.fromkeys(counts):
            places = [place for place, count in enumerate(counts) if count == n]
            written = self._sampler.sample([tasks[at] for at in places], n=n, sampling=greedy if n == 1 else sampling)
            found |= zip(places, written, strict=True)
        return [found[place] for place in range(len(tasks))]

    def _answer(
        self, task: SqlTask, sampled: Sampled, proposals: Sequence[Proposal], *, repair: bool
    ) -> VotedAnswer | NoAnswer:
        if sampled.refusal:
            return NoAnswer(f"the question cannot be put to the model: {sampled.refusal}")
        carried = self._model.carried
        notes = (*sampled.notes, *self._remarks(task))
        try:
            answer = choose(
                sampled.completions,
                task=task,
                voter=carried.voter,
                reward=self._reward,
                executors=self._executors,
                opened=sampled.opened,
                repair=repair,
                language=carried.prompt.language,
                learned=carried.prompt.database,
                proposals=proposals,
                weights=carried.weights,
                timeout=self._model.timeout,
            )
        except NoAnswer as error:
            error.args = ("; ".join((str(error), *notes)),)
            return error
        return replace(answer, notes=(*notes, *answer.notes))

    def _remarks(self, task: SqlTask) -> Iterator[str]:
        carried = self._model.carried
        if carried.prompt.database is not None:
            schema = dialect_of(task).schema(task.databases[0])
            if difference := describe_difference(read_learned(carried.prompt.database), schema):
                yield difference
        if carried.weights is not None and self._lookup is None:
            yield f"the model answers without its known questions, because its {LOOKUP} is not here"
