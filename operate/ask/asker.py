"""The one way from a question to an answer, behind `quorum ask`, POST /ask, the chat and Python.

A question that the user has verified gets that query, and needs no model. Any other is sampled, repaired, executed and
voted on as the model's own settings say, with the queries of its look-up. The answer is then rated, and an unsure one
goes to the fallback if there is one.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from conf.errors import QuorumError
from conf.lengths import check_length
from conf.schema.learned import read_learned
from conf.schema.reward import ExecutionReward, RewardConfig
from conf.schema.rollout import SamplingConfig
from conf.terminal import visible
from operate.ask.answer import NoAnswer, ReplyWithoutQuery, VotedAnswer, choose
from operate.ask.databases import locate_database
from operate.ask.engine import choose_engine, needs_vllm, open_vllm
from operate.ask.fallback import Fallback
from operate.ask.model import AskedModel
from operate.ask.rating import DECLINED, REJECTED, rate_answer, rate_verified
from operate.ask.samplers import ChatSampler, LateSampler, Loading, Sampled, Sampler, find_candidates
from operate.ask.served import RemoteEngine
from operate.ask.verified import NO_LOOKUP, VerifiedQuestions
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.sql.files import engine_of
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from rollout.short.learned import describe_difference, lacks_tables
from selection.confidence.doubts import find_doubts
from selection.confidence.trust import SIMILAR, Trust
from selection.lookup import LOOKUP, Proposal
from selection.weighing import PROPOSALS, count_replies

QUESTIONS_AT_ONCE = 8
"""Questions that are sampled together. Their answers arrive together too."""
LOCAL_REPLIES = 8
"""An engine gets more questions at once, until each of these places has so many replies."""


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


def open_sampler(model: AskedModel, *, seed: int = 0, server: str | None = None) -> LateSampler | ChatSampler:
    """The model's endpoint, or the `quorum serve` at the address `server`, or an engine in this process. Threads may
    share it. Nothing is loaded before its `start` or its first question. Raises QuorumError.
    """
    if server is None and model.endpoint:
        return ChatSampler(model)
    if server is None and not needs_vllm(model):
        return LateSampler(model, partial(choose_engine, model, seed=seed))
    engine = open_vllm(model, seed=seed) if server is None else RemoteEngine(server, model.name, seed=seed)
    return LateSampler(model, lambda: engine)


def check_single_turn(model: AskedModel) -> None:
    """Raises QuorumError for an agent."""
    if model.is_agent:
        raise QuorumError(
            f"{model.name} is an agent, which plays episodes: use `quorum ask` or `quorum chat`, or `quorum serve` "
            "without --db for its tool calls"
        )


class Asker:
    """Answers questions with one model. Close it to end its executors and to free the model. Threads may share it if
    they may share the sampler.
    """

    def __init__(
        self,
        model: AskedModel,
        sampler: Sampler,
        verified: VerifiedQuestions | None = None,
        fallback: Fallback | None = None,
    ) -> None:
        """Without `verified`, those of the model and its run count. `fallback` is the model's, if others share it; it
        is not closed. Raises QuorumError for an agent, and for a damaged look-up.
        """
        check_single_turn(model)
        self._model, self._sampler = model, sampler
        self._lookup = (verified.lookup if verified else None) or model.read_lookup()
        self._verified = verified or VerifiedQuestions(self._lookup, model.read_data(), model.read_other_data())
        used = {"format": model.carried.format, "execution": ExecutionReward(budget=model.carried.budget)}
        self._reward = RewardConfig().model_copy(update=used)
        self._executors = ExecutorPool(model.executors)
        self._own_fallback = None if fallback else model.fallback and Fallback(model.fallback, self._executors)
        self._fallback = fallback or self._own_fallback

    def ask(self, question: Question, *, n: int | None = None, repair: bool | None = None) -> VotedAnswer:
        """`n` is the number of samples. None means the likeliest replies, or as many samples as the model carries if
        those give no answer or its engine cannot search. None for `repair` also means what the model carries.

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
        repair = self._model.carried.repair if repair is None else repair
        # A local engine decodes many replies for the price of few, and waits for the longest of each batch.
        size = QUESTIONS_AT_ONCE * (1 if self._model.endpoint else max(1, LOCAL_REPLIES // self._count((), n)))
        for start in range(0, len(questions), size):
            tasks = [task_of(self._model, one) for one in questions[start : start + size]]
            verified = [self._run_verified(task) for task in tasks]
            rest = [task for task, own in zip(tasks, verified, strict=True) if not isinstance(own, VotedAnswer)]
            answers = self._answer_each(rest, n, repair=repair)
            for task, own in zip(tasks, verified, strict=True):
                yield own if isinstance(own, VotedAnswer) else self._pass_on(task, _add_notes(next(answers), own))

    def warm_up(self, database: Path) -> None:
        """Loads all that answers about a database need, by a trial question. Raises QuorumError."""
        task = task_of(self._model, Question(text="How many are there?", database=database))
        self._verified.verify(task)
        next(self._answer_each([task], 1, repair=False))

    def close(self) -> None:
        if self._own_fallback:
            self._own_fallback.close()
        self._executors.close()
        if isinstance(self._sampler, Loading):
            self._sampler.close()

    def _run_verified(self, task: SqlTask) -> VotedAnswer | tuple[str, ...]:
        """The user's own query with its result, or else the notes on why there is none."""
        if (verified := self._verified.verify(task)) is None or self._is_elsewhere(task):
            return ()
        [ran] = self._probe(task, verified.sql).run([verified.sql])
        if ran.status != "ok":
            return (visible(f"your own query for {verified.known.question!r} fails here: {ran.error}"),)
        answer = VotedAnswer(sql=verified.sql, execution=ran, agreeing=0, ran=0, candidates=0, dialect=task.dialect)
        return replace(answer, trust=rate_verified(verified), notes=tuple(self._remarks(task)))

    def _answer_each(
        self, tasks: Sequence[SqlTask], n: int | None, *, repair: bool
    ) -> Iterator[VotedAnswer | NoAnswer]:
        proposed = [self._propose(task) for task in tasks]
        counts = [self._count(proposals, n) for proposals in proposed]
        written = self._sample(tasks, counts, search=n is None and self._model.carried.takes_likeliest)
        for task, sampled, proposals, count in zip(tasks, written, proposed, counts, strict=True):
            answer = self._answer(task, sampled, proposals, repair=repair)
            if sampled.distinct and isinstance(answer, NoAnswer) and not isinstance(answer, ReplyWithoutQuery):
                # Samples cost more than the likeliest replies, but one of them may still run.
                [sampled] = self._sample([task], [count], search=False)
                answer = self._answer(task, sampled, proposals, repair=repair)
            yield answer

    def _propose(self, task: SqlTask) -> list[Proposal]:
        found = self._lookup.propose(task, PROPOSALS) if self._lookup and not task.earlier else []
        return [one for one in found if not self._verified.is_withdrawn(task, one.sql, one.known)]

    def _count(self, proposals: Sequence[Proposal], n: int | None) -> int:
        """The candidates for one question, if the user has asked for `n`."""
        carried, chances = self._model.carried, (one.probability for one in proposals)
        count = n or count_replies(chances, self._model.candidates, lookup_leads=carried.lookup_leads)
        # Without a temperature all candidates would be the same, which vLLM refuses.
        return count if carried.sampling.temperature else min(count, 1)

    def _sample(self, tasks: Sequence[SqlTask], counts: Sequence[int], *, search: bool) -> list[Sampled]:
        sampling, found = self._model.carried.sampling, dict[int, Sampled]()
        greedy = SamplingConfig(temperature=0.0, max_tokens=sampling.max_tokens)
        for n in filter(None, dict.fromkeys(counts)):
            places = [place for place, count in enumerate(counts) if count == n]
            write = partial(find_candidates, self._sampler) if search and n > 1 else self._sampler.sample
            written = write([tasks[at] for at in places], n=n, sampling=greedy if n == 1 else sampling)
            found |= zip(places, written, strict=True)
        return [found.get(place, Sampled()) for place in range(len(tasks))]

    def _answer(
        self, task: SqlTask, sampled: Sampled, proposals: Sequence[Proposal], *, repair: bool
    ) -> VotedAnswer | NoAnswer:
        carried, lookup = self._model.carried, self._lookup or NO_LOOKUP
        # It was fitted on single questions about one database, with the look-up beside the model.
        measured = self._lookup and not task.earlier and not self._is_elsewhere(task)
        confidence = carried.confidence if measured else None
        notes = () if sampled.refusal else (*sampled.notes, *self._remarks(task))
        try:
            if sampled.refusal:
                raise NoAnswer(f"the question cannot be put to the model: {sampled.refusal}")
            answer = choose(
                sampled.completions,
                task=task,
                voter=carried.voter,
                reward=self._reward,
                executors=self._executors,
                opened=sampled.opened,
                distinct=sampled.distinct,
                repair=repair,
                language=carried.prompt.language,
                learned=carried.prompt.database,
                proposals=proposals,
                weights=carried.weights,
                lookup_leads=carried.lookup_leads,
                budget=self._model.budget(task),
            )
        except NoAnswer as error:
            error.trust = Trust(confidence=0.0 if confidence else None, basis=error.sentence)
            return _add_notes(error, notes)
        doubts = find_doubts(task, lookup, self._probe(task, answer.sql))
        objection = DECLINED * self._verified.is_unanswerable(task) or REJECTED * self._verified.is_withdrawn(
            task, answer.sql
        )
        hasty = not sampled.distinct and answer.candidates < self._count(proposals, None)
        trust = rate_answer(answer, doubts, confidence, objection=objection, hasty=hasty)
        if carried.confidence and self._lookup and not measured:
            trust = replace(trust, basis="no confidence is measured for a follow-up, or for another database")
        return _add_notes(replace(answer, trust=trust), notes)

    def _pass_on(self, task: SqlTask, answer: VotedAnswer | NoAnswer) -> VotedAnswer | NoAnswer:
        """An unsure answer gets the nearest verified questions, and goes to the fallback. A question back does not."""
        if answer.trust.certainty != "unsure" or isinstance(answer, ReplyWithoutQuery):
            return answer
        trust = replace(answer.trust, similar=self._verified.find_similar(task, SIMILAR))
        if self._fallback and DECLINED not in trust.reasons:
            other = self._fallback.answer(task, trust, self._model.budget(task))
            if isinstance(other, VotedAnswer):
                return other
            trust = other
        if isinstance(answer, VotedAnswer):
            return replace(answer, trust=trust)
        answer.args = ("; ".join((str(answer), *trust.reasons[len(answer.trust.reasons) :])),)
        answer.trust = trust
        return answer

    def _probe(self, task: SqlTask, sql: str) -> Probe:
        query = Query(database=task.databases[0], sql=sql, budget=self._model.budget(task), dialect=task.dialect)
        return Probe(query=query, executors=self._executors)

    def _is_elsewhere(self, task: SqlTask) -> bool:
        carried = self._model.carried
        tables = read_learned(carried.prompt.database).tables if carried.prompt.database else carried.tables
        return bool(tables) and lacks_tables(tables, dialect_of(task).schema(task.databases[0]))

    def _remarks(self, task: SqlTask) -> Iterator[str]:
        carried = self._model.carried
        if carried.prompt.database is not None:
            schema = dialect_of(task).schema(task.databases[0])
            if difference := describe_difference(read_learned(carried.prompt.database), schema):
                yield difference
        if carried.weights is not None and self._lookup is None:
            yield f"the model answers without its known questions, because its {LOOKUP} is not here"


def _add_notes(answer: VotedAnswer | NoAnswer, notes: tuple[str, ...]) -> VotedAnswer | NoAnswer:
    if isinstance(answer, VotedAnswer):
        return replace(answer, notes=(*notes, *answer.notes))
    answer.args = ("; ".join((str(answer), *notes)),)
    answer.trust = replace(answer.trust, reasons=(*notes, *answer.trust.reasons))
    return answer
