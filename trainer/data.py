"""Prepares the data of a run in two steps. Before supervised fine-tuning, databases and gold queries are checked, so
that no broken query is imitated. After it, prompts are rendered with the policy's tokenizer, and the remaining
questions become a stream.
"""

import logging
import weakref
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from pathlib import Path
from typing import TypeVar

from conf.schema.reward import RewardConfig
from conf.schema.root import TrainConfig
from conf.schema.stages import EvaluationConfig
from conf.terminal import visible
from records.checkpoint import Checkpoint, damaged
from records.identity import Identity
from records.statistics.floors import Floors, floors
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.sql.dialect import dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.verdicts import CHECKED_TOGETHER, Verdicts
from rollout.carriers import Prompt
from rollout.prompt import ChatTokenizer, PromptRenderer
from rollout.prompt.cut import CutPrompt, cut_prompts, cut_sentence
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.schema import SchemaReader
from rollout.prompt.tokenizer import open_tokenizer
from rollout.tasks import DataError, Dropped, Stream, StreamDamaged, TaskSet, build_stream, mix_weights
from rollout.tasks.carriers import Trace
from rollout.tasks.check import Checked, check_databases, check_golds, check_prompts, describe_empty
from rollout.tasks.empty_databases import drop_empty_databases
from rollout.tasks.records import evenly_spaced
from trainer.checks.allowed_responses import check_responses
from trainer.deferred import DeferredPrompts, defer_checks
from trainer.earlier_readers import TRAINING_FACTS, adapt_stream
from trainer.evaluation.evaluate import evaluation_reward
from trainer.sft.arms import taught, teach_answer
from trainer.sft.corpus import build_corpus, trace_of
from trainer.sft.episodes import add_episodes
from trainer.sft.plain import plain, unify_style
from trainer.sft.share import divide_questions
from trainer.sft.teacher_scripts import take_teacher_calls

logger = logging.getLogger(__name__)

T = TypeVar("T")
MOST_UNANSWERABLE = 250


@dataclass(frozen=True, kw_only=True, slots=True)
class PreparedData:
    stream: Stream
    prompts: dict[str, Prompt]
    """Rendered training prompts by task id."""
    heldout: tuple[Prompt, ...]
    dropped: tuple[Dropped, ...]
    """Tasks and single gold queries that were left out, with the reason."""
    renderer: PromptRenderer | None = None
    """Makes further prompts for the same policy."""
    cut: Mapping[str, tuple[CutPrompt, ...]] = field(default_factory=dict)
    """Prompts that lack columns of their schema, for "training" and "held-out" tasks."""
    floors: Floors | None = None
    """What agents earn on the training tasks without looking. None if every task needs a query."""
    golds: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """With algo.unsolved=gold: the tokens of the answer to imitate, by task id."""
    unanswerable: tuple[Prompt, ...] = ()
    """Questions for the fit of the confidence that the database cannot answer."""
    deferred: DeferredPrompts | None = None
    """Makes the prompts of the stream's tasks that are not in `prompts`."""

    def cut_sentences(self, limit: int, file: Path) -> Iterator[str]:
        """One sentence for each split about the columns that prompt.max_tokens=`limit` leaves out. `file` lists them
        all.
        """
        for of, prompts in (("training", tuple(self.prompts.values())), ("held-out", self.heldout)):
            if cut := self.cut.get(of):
                yield cut_sentence(cut, prompts=prompts, of=of, limit=limit, file=file)

    def prompt_at(self, position: int) -> Prompt:
        """The prompt at a position of the stream."""
        task = self.stream.task_at(position)
        if self.deferred is None or task.id in self.prompts:
            return self.prompts[task.id]
        return self.deferred.find_prompt(task)


def checked(config: TrainConfig, tasks: TaskSet) -> TaskSet:
    """The tasks whose database can be read and whose gold queries can be used, and what is left out, with the reason.
    Training tasks are checked with the run's reward, held-out tasks with the rule of evaluations, and SFT tasks with
    that rule on the primary database. So runs with different rewards share one SFT stage.

    An SFT task that is no training task and has a trace is imitated by this trace, so its gold query need not run.
    The turns of conversations are changed as data.arm says. Raises DataError when no training task remains, and for
    tasks that need an agent in a run without one.
    """
    check_responses((*tasks.sft, *tasks.train, *tasks.heldout), config)
    replays = config.environment.type == "sql_agent" and config.sft.scripts == "short"
    tasks, teacher_calls = take_teacher_calls(tasks) if replays else (tasks, {})
    tasks = defer_checks(config, divide_questions(tasks, config))
    imitated = [task for task in tasks.sft if task.id not in tasks.traces and task.transcript is None]
    learned = {task.id: task for task in (*tasks.train, *imitated)}
    rule = evaluation_reward(config.reward, "primary")
    with ExecutorPool(config.reward.server.executors) as pool:
        if config.sft.enabled and not _same_golds(config.reward, rule):
            train = _check(tasks.train, config, config.reward, pool)
            shown = _check([learned[task.id] for task in tasks.sft if task.id in learned], config, rule, pool)
        else:
            train = shown = _check(tuple(learned.values()), config, config.reward, pool)
        train = _drop_unjudged(train, config, pool)
        heldout = _check(tasks.heldout, config, evaluation_reward(config.reward, config.evaluation.instances), pool)
        good = {task.id: task for task in shown.tasks}
        answers = plain_answers([good[task.id] for task in imitated if task.id in good], config, pool)
        histories = plain_answers([task for task in heldout.tasks if task.dialog], config, pool)
    # A plain answer stands for the first gold of its SFT task, which the run's reward may have refused.
    first = {task.id: task.gold_sqls[:1] for task in train.tasks}
    scorable = {name: answer for name, answer in answers.items() if first.get(name) == good[name].gold_sqls[:1]}
    good = {task.id: task for task in _in_plain_form(train.tasks, scorable)}
    usable = {task.id: task for task in tasks.sft if task.id not in learned}
    usable |= {task.id: task for task in _in_plain_form(shown.tasks, answers)}
    sft = tuple(usable[task.id] for task in tasks.sft if task.id in usable)
    traces = {**tasks.traces, **answers}
    unusable = {entry.id: entry for entry in (*train.dropped, *shown.dropped)}
    dropped = (*tasks.dropped, *unusable.values(), *heldout.dropped)
    trained = [good[task.id] for task in tasks.train if task.id in good]
    only_imitated = not tasks.train and any(task.transcript for task in sft)  # check_inputs allows it for SFT alone
    found = replace(
        tasks,
        sft=sft,
        train=() if only_imitated else _remaining(trained, len(tasks.train), dropped),
        heldout=_in_plain_form(heldout.tasks, histories),
        dropped=dropped,
        traces=traces,
    )
    found = add_episodes(found, config, teacher_calls)
    used = (*found.train, *found.sft) if config.sft.enabled else found.train
    _warn_of_empty(used, train.empty | (shown.empty - first.keys()), "training questions")
    _warn_of_empty(found.heldout, heldout.empty, "held-out questions")
    return taught(found, config)


def _warn_of_empty(tasks: Sequence[SqlTask], empty: Collection[str], kind: str) -> None:
    ids = dict.fromkeys(task.id for task in tasks if task.has_gold)
    if found := [name for name in ids if name in empty]:
        logger.warning(visible(describe_empty(len(found), len(ids), kind, found[0])))


def check_heldout(config: EvaluationConfig, heldout: Sequence[object]) -> None:
    """Raises DataError when evaluations are on and there is no held-out task."""
    if not heldout and (config.before or config.after or config.every):
        raise DataError(
            "evaluation needs validation questions and none remains: name a file of them, or train without with "
            "evaluation=none evaluation.every=0"
        )


def rendered(config: TrainConfig, tasks: TaskSet, policy: Path) -> PreparedData:
    """The stream and the prompts of checked tasks. Raises DataError when nothing remains for training or evaluation,
    and QuorumError for an unusable tokenizer.
    """
    tokenizer = open_tokenizer(policy)
    renderer = DialogRenderer(config.prompt, tokenizer)
    train, too_long = check_prompts(tasks.train, renderer.render)
    heldout, heldout_too_long = check_prompts(tasks.heldout, renderer.render)
    dropped = (*tasks.dropped, *too_long, *heldout_too_long)
    remaining = _remaining(train, len(tasks.train), dropped)
    check_heldout(config.evaluation, heldout)
    trained = [prompt.task for prompt in remaining]
    if config.reads_own_answers and config.algo.credit == "episode":  # a first turn stands for its conversation
        trained = [next(turns) for _, turns in groupby(trained, key=lambda task: task.dialog)]
    prompts = {prompt.task.id: prompt for prompt in train}
    golds = gold_tokens(config, replace(tasks, sft=tuple(trained)), tokenizer, tokenizer.eos_token_id)
    deferred = None
    if tasks.unchecked:
        # The answers that SFT imitates are in their final form already.
        imitated = {task.id for task in tasks.sft if task.id in tasks.traces}
        preparer = _Preparer(config, tasks, imitated, renderer, tokenizer, tokenizer.eos_token_id, golds)
        deferred = DeferredPrompts(tasks.unchecked, preparer.prepare, prompts)
    return PreparedData(
        floors=None if all(task.needs_query or task.dialog for task in trained) else floors(trained),
        stream=build_stream(
            config.algo.sampler,
            [*trained, *tasks.unchecked],
            seed=config.seed,
            group_size=config.rollout.group_size,
            weights=mix_weights(config.data),
        ),
        prompts=prompts,
        heldout=tuple(heldout),
        unanswerable=tuple(check_prompts(evenly_spaced(tasks.unanswerable, MOST_UNANSWERABLE), renderer.render)[0]),
        dropped=dropped,
        renderer=renderer,
        cut={"training": cut_prompts(train), "held-out": cut_prompts(heldout)},
        golds=golds,
        deferred=deferred,
    )


@dataclass
class _Preparer:
    """Does for one training task what `checked` and `rendered` do for all. It adds to `golds`."""

    config: TrainConfig
    tasks: TaskSet
    imitated: set[str]
    renderer: PromptRenderer
    tokenizer: ChatTokenizer
    end_token: int
    golds: dict[str, tuple[int, ...]]

    def __post_init__(self) -> None:
        self._pool = ExecutorPool(1)
        weakref.finalize(self, self._pool.close)

    def prepare(self, task: SqlTask) -> tuple[Prompt | None, Sequence[Dropped]]:
        usable = _check([task], self.config, self.config.reward, self._pool)
        usable = _drop_unjudged(usable, self.config, self._pool)
        prompts, too_long = check_prompts(usable.tasks, self.renderer.render)
        if (
            prompts
            and self.config.algo.unsolved == "gold"
            and _can_show(task, self.tasks)
            and task.id not in self.golds
        ):
            self._add_gold(prompts[0].task)
        return next(iter(prompts), None), (*usable.dropped, *too_long)

    def _add_gold(self, task: SqlTask) -> None:
        trace = trace_of(task, self.tasks)
        if task.id not in self.tasks.traces and task.transcript is None:
            trace = plain_answers([task], self.config, self._pool, say=False).get(task.id, trace)
        if task.id not in self.imitated:
            trace = teach_answer(task, trace, self.config, self._pool)
        alone = TaskSet(sft=(task,), train=(), heldout=(), traces={task.id: trace})
        self.golds.update(gold_tokens(self.config, alone, self.tokenizer, self.end_token, say=False))


def gold_tokens(
    config: TrainConfig, tasks: TaskSet, tokenizer: ChatTokenizer, end_token: int, *, say: bool = True
) -> dict[str, tuple[int, ...]]:
    """With algo.unsolved=gold: the answers to `tasks.sft` as SFT writes them, by task id. A task has none without a
    gold query, or if sampling would not let the policy write one so long.
    """
    if config.algo.unsolved != "gold":
        return {}
    budget, shown = config.rollout.sampling.max_tokens, tuple(task for task in tasks.sft if _can_show(task, tasks))
    corpus = build_corpus(
        replace(tasks, sft=tuple(replace(task, transcript=None) for task in shown)),
        prompt=config.prompt,
        tokenizer=tokenizer,
        end_token=end_token,
        max_tokens=config.prompt.max_tokens + budget,
    )
    unwritten = {entry.id for entry in corpus.dropped}
    each = zip((task for task in shown if task.id not in unwritten), corpus.examples, strict=True)
    answers = {task.id: example.input_ids[example.prompt_tokens :] for task, example in each}
    golds = {name: answer for name, answer in answers.items() if len(answer) <= budget}
    if say and len(golds) < len(shown):
        logger.info(
            f"GRPO will not imitate {len(shown) - len(golds)} of {len(shown)} gold queries: they are longer than "
            f"rollout.sampling.max_tokens={budget}, or the tokenizer cannot write them"
        )
    return golds


def _can_show(task: SqlTask, tasks: TaskSet) -> bool:
    """Whether a task has a gold query, or one that gives its answer."""
    return task.has_gold or (task.answer_only and task.id in tasks.traces)


def restore(
    stream: Stream, checkpoint: Checkpoint, identity: Identity | None = None, ids: Collection[str] = ()
) -> None:
    """Continues the stream from a checkpoint. Raises StreamMismatch for a stream of other tasks, and CheckpointInvalid
    for a damaged one. If `identity` says that the training tasks are read differently now, it goes on over `ids`.
    """
    state = checkpoint.stream_state()
    if state is None:
        return
    if identity is not None and not identity.reread.keys().isdisjoint(TRAINING_FACTS):
        state = adapt_stream(state, stream.state_dict(), ids)
    try:
        stream.load_state_dict(state)
    except StreamDamaged as error:
        raise damaged(checkpoint.stream, checkpoint.folder, str(error)) from error


def _same_golds(first: RewardConfig, second: RewardConfig) -> bool:
    """Whether two rewards can use the same gold queries."""
    same_empty = first.empty_needs_empty_everywhere == second.empty_needs_empty_everywhere
    one, other = first.execution, second.execution
    return same_empty and (one.instances, one.order_dependent_gold) == (other.instances, other.order_dependent_gold)


def _check(tasks: Sequence[SqlTask], config: TrainConfig, reward: RewardConfig, pool: ExecutorPool) -> Checked:
    readable = check_databases(tasks, SchemaReader(config.prompt.example_values).read)
    golds = check_golds(readable.tasks, pool=pool, reward=reward)
    return replace(golds, dropped=readable.dropped + golds.dropped)


def _drop_unjudged(train: Checked, config: TrainConfig, pool: ExecutorPool) -> Checked:
    if config.pipeline.empty_databases == "keep":
        return train
    return drop_empty_databases(train, pool=pool, reward=config.reward)


def plain_answers(
    tasks: Sequence[SqlTask], config: TrainConfig, pool: ExecutorPool, *, say: bool = True
) -> dict[str, Trace]:
    """With sft.answers=plain: the rewritten gold queries that still give the same result, by task id."""
    if not tasks or not config.sft.enabled or config.sft.answers != "plain":
        return {}
    written = []
    for task in tasks:
        if not task.has_gold:
            continue
        dialect = dialect_of(task)
        schema = dialect.schema(task.databases[0])
        sql = plain(task.gold_sqls[0], schema, dialect, schema_format=config.columns_format)
        if sql is not None:
            # A follow-up copies from the query before it, and published conversations change style between turns.
            written.append((task, unify_style(sql) if task.dialog else sql))
    verdicts = Verdicts(evaluation_reward(config.reward, "primary"), pool)
    answers = {}
    for start in range(0, len(written), CHECKED_TOGETHER):
        part = written[start : start + CHECKED_TOGETHER]
        for (task, sql), found in zip(part, verdicts.compare([(task, [sql]) for task, sql in part]), strict=True):
            if found.usable and found.of(sql).executed.level == RIGHT:
                answers[task.id] = Trace(reasoning="", sql=sql)
    if say:
        logger.info(f"{len(answers)} of {sum(task.has_gold for task in tasks)} gold queries are imitated in plain form")
    return answers


def _in_plain_form(tasks: Sequence[SqlTask], answers: Mapping[str, Trace]) -> tuple[SqlTask, ...]:
    """Turns of conversations get `answers` as their gold queries, also in the history of later turns. So the policy
    reads the form that it learns to write.
    """
    own = {(task.dialog, len(task.earlier)): answers[task.id].sql for task in tasks if task.id in answers}

    def rewritten(task: SqlTask) -> SqlTask:
        earlier = tuple((said, own.get((task.dialog, place), sql)) for place, (said, sql) in enumerate(task.earlier))
        golds = (answers[task.id].sql, *task.gold_sqls[1:]) if task.id in answers else task.gold_sqls
        return replace(task, earlier=earlier, gold_sqls=golds)

    return tuple(rewritten(task) if task.dialog else task for task in tasks)


def _remaining(train: Sequence[T], of: int, dropped: Sequence[Dropped]) -> tuple[T, ...]:
    if not train:
        raise DataError(f"no training task remains of {of}; first: {dropped[0].reason} ({dropped[0].detail})")
    return tuple(train)
