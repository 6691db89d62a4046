"""Answers the held-out questions as `quorum ask` will, and fits how the model and the look-up are weighed."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass

from conf.events import report
from conf.schema.root import TrainConfig
from records.carried import Carried, carried_by_training
from records.weighed import Verdict, Weighed
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.components.format import extract
from rewards.sql.executor import ExecutorPool
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import Verdicts
from rollout.carriers import Prompt
from rollout.episodes import Episodes
from rollout.lookup import Lookup, Proposal, query_shape
from rollout.short.learned import seen_joins
from selection.ballots import Entry, cast_ballots
from selection.fitting import Judged, cross_validate, fit_weights
from selection.weighing import PROPOSALS, SIGNALS, SURE, Option, list_options
from trainer.evaluate import CONCURRENT_TASKS, GreedyAnswer, evaluation_reward
from trainer.pipeline.loop import TooManyUnscorable


@dataclass(frozen=True, kw_only=True, slots=True)
class _Answered:
    task: SqlTask
    both: Judged
    model: Judged
    lookup: bool


async def weigh(
    step: int,
    asked: Sequence[tuple[Prompt, GreedyAnswer]],
    lookup: Lookup,
    episodes: Episodes,
    *,
    n: int,
    config: TrainConfig,
    pool: ExecutorPool,
) -> Weighed:
    """`asked`: each question with the greedy answer that it has got already. `n`: samples where the look-up is not
    sure. A question whose queries the infrastructure loses is left out, and reported.

    Raises TooManyUnscorable if that is more than reward.max_unscorable_share of them, and the errors of the engines.
    """
    carried, slots, judging = carried_by_training(config), asyncio.Semaphore(CONCURRENT_TASKS), asyncio.Lock()
    verdicts = Verdicts(evaluation_reward(config.reward, config.evaluation.instances), pool)

    async def answer(number: int, prompt: Prompt, greedy: GreedyAnswer) -> _Answered | DatabaseUnreadable:
        async with judging:
            proposals = [] if prompt.task.earlier else await asyncio.to_thread(lookup.propose, prompt.task, PROPOSALS)
        written = [Entry(sql=greedy.text, logprob=greedy.logprob)]
        if all(one.probability < SURE for one in proposals):
            async with slots:
                group = await episodes.group(prompt, id=f"weigh-{number}", n=n, sampling=carried.sampling)
            written = [
                Entry(sql=one.sql or extract(one.text, carried.format).sql or "", logprob=completion.logprob)
                for one, completion in zip(group.answers, group.completions, strict=True)
            ]
        async with judging:  # the caches of `verdicts` are for one thread
            try:
                return await asyncio.to_thread(_judge, prompt.task, written, proposals, carried, verdicts, pool)
            except DatabaseUnreadable as error:
                return error

    found = await asyncio.gather(*(answer(number, *one) for number, one in enumerate(asked)))
    answered = [one for one in found if isinstance(one, _Answered)]
    if lost := [one for one in found if isinstance(one, DatabaseUnreadable)]:
        what = f"{len(lost)} of {len(found)} held-out tasks could not be answered with the look-up"
        if not answered or len(lost) > config.reward.max_unscorable_share * len(found):
            raise TooManyUnscorable(f"{what}; the last reason: {lost[-1]}")
        report("evaluation_unscored", "evaluation", f"{what} and are in no accuracy; the last reason: {lost[-1]}")
    return await asyncio.to_thread(_summarise, step, answered, lookup, n)


def _judge(
    task: SqlTask,
    written: Sequence[Entry],
    proposals: Sequence[Proposal],
    carried: Carried,
    verdicts: Verdicts,
    pool: ExecutorPool,
) -> _Answered:
    """Raises DatabaseUnreadable."""
    entries = [
        *written,
        *(Entry(sql=one.sql, known=one.known.question, probability=one.probability) for one in proposals),
    ]
    seen = seen_joins(carried.prompt.database)
    ballots = cast_ballots(entries, task=task, budget=carried.budget, executors=pool, repair=carried.repair, seen=seen)
    both, model = list_options(ballots, task), list_options([one for one in ballots if one.entry.known is None], task)
    sqls = {*(one.ballot.candidate.sql for one in (*both, *model)), *(one.sql for one in proposals[:1])}
    [compared] = verdicts.compare([(task, sorted(sqls))])
    if not compared.usable or any(compared.of(sql).executed.unscorable for sql in sqls):
        raise DatabaseUnreadable(f"{task.databases[0]}: the answers to {task.id} could not be executed")
    right = {sql for sql in sqls if compared.of(sql).executed.level == RIGHT}

    def judged(options: Sequence[Option]) -> Judged:
        signals = tuple(one.signals for one in options)
        return Judged(signals=signals, right=tuple(one.ballot.candidate.sql in right for one in options))

    floor = any(one.sql in right for one in proposals[:1])
    return _Answered(task=task, both=judged(both), model=judged(model), lookup=floor)


def _summarise(step: int, answered: Sequence[_Answered], lookup: Lookup, n: int) -> Weighed:
    tasks, questions = [one.task for one in answered], [one.both for one in answered]
    shapes = {query_shape(one.sql, tasks[0].dialect) for one in lookup.known}
    verdicts = tuple(
        Verdict(
            task_id=task.id,
            both=right,
            model=one.model.is_right(SIGNALS),
            lookup=one.lookup,
            known_shape=query_shape(task.gold_sqls[0], task.dialect) in shapes if task.has_gold else None,
        )
        for task, one, right in zip(tasks, answered, cross_validate(questions), strict=True)
    )
    return Weighed(step=step, weights=fit_weights(questions), candidates=n, verdicts=verdicts)
