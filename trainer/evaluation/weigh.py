"""Answers the held-out questions as `quorum ask` will, and judges each option. The confidence is fitted on them."""

import asyncio
from collections.abc import Sequence
from functools import partial
from statistics import fmean
from typing import Protocol

from conf.events import report
from conf.schema.rollout import SamplingConfig
from conf.schema.root import TrainConfig
from records.carried import Carried, carried_by_training
from rewards.carriers import SqlTask
from rewards.components.format import extract
from rewards.sql.executor import ExecutorPool
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import Verdicts
from rollout.carriers import Completion, Group, Prompt
from rollout.episodes import Episodes
from rollout.short.learned import seen_joins
from rollout.tasks.records import evenly_spaced
from selection.ballots import Entry, cast_ballots
from selection.confidence.chance import list_signs
from selection.confidence.doubts import Doubts, find_doubts
from selection.confidence.fit import Answered, rate_answers
from selection.confidence.weighed import Weighed
from selection.fitting import Judged
from selection.lookup import Lookup, Proposal
from selection.weighing import PROPOSALS, Option, count_candidates, count_replies, list_options, should_lead
from trainer.evaluation.evaluate import CONCURRENT_TASKS, GreedyAnswer, evaluation_reward, find_right
from trainer.pipeline.loop import TooManyUnscorable

UNANSWERABLE_SHARE, LEAST_UNANSWERABLE = 0.25, 10
"""Most unanswerable questions for each answerable one in a fit, unless they are so few."""


class Search(Protocol):
    """Finds the likeliest replies that take the place of `n` samples.

    >>> replies = await search(prompt.token_ids, n=16, sampling=SamplingConfig())  # doctest: +SKIP
    """

    async def __call__(
        self, prompt_ids: tuple[int, ...], *, n: int, sampling: SamplingConfig
    ) -> tuple[Completion, ...]: ...


async def weigh(
    step: int,
    asked: Sequence[tuple[Prompt, GreedyAnswer]],
    lookup: Lookup,
    episodes: Episodes,
    *,
    search: Search | None = None,
    unanswerable: Sequence[Prompt] = (),
    tokens: float,
    config: TrainConfig,
    pool: ExecutorPool,
) -> Weighed:
    """`asked`: each question with the greedy answer that it has got already. `tokens`: the mean length of these. A
    question whose queries the infrastructure loses is left out, and reported.

    Raises TooManyUnscorable if that is more than reward.max_unscorable_share of them, and the errors of the engines.
    """
    carried, slots, judging = carried_by_training(config), asyncio.Semaphore(CONCURRENT_TASKS), asyncio.Lock()
    verdicts = Verdicts(evaluation_reward(config.reward, config.evaluation.instances), pool)
    most = max(LEAST_UNANSWERABLE, round(UNANSWERABLE_SHARE * len(asked)))
    questions = [*asked, *((prompt, None) for prompt in evenly_spaced(unanswerable, most))]
    proposed = await asyncio.to_thread(lambda: [_propose(lookup, prompt.task) for prompt, _ in questions])
    chances = [found[0].probability if found else 0.0 for found in proposed[: len(asked)]]
    leads = should_lead(chances, fmean(bool(greedy.right) for _, greedy in asked))
    n = config.evaluation.n or (1 if leads else count_candidates(tokens))
    judge = partial(_judge, lookup=lookup, carried=carried, leads=leads, verdicts=verdicts, pool=pool)

    async def answer(
        number: int, prompt: Prompt, greedy: GreedyAnswer | None, search: Search | None = search
    ) -> Answered | DatabaseUnreadable:
        count = count_replies((one.probability for one in proposed[number]), n, lookup_leads=leads)
        if count == 0 or (greedy is not None and count == 1):
            written = [Entry(sql=greedy.text, logprob=greedy.logprob)] if greedy else []
        else:
            async with slots:
                written = await _write(prompt, f"weigh-{number}", count, carried, episodes, search)
        async with judging:  # the caches of `verdicts` are for one thread
            try:
                found = await asyncio.to_thread(judge, prompt.task, written, proposed[number], aided=count > 0)
            except DatabaseUnreadable as error:
                return error
        needs_samples = not found.queries and any(one.distinct for one in written)
        return await answer(number, prompt, greedy, None) if needs_samples else found

    def doubt(task: SqlTask, sql: str) -> Doubts:
        query = Query(database=task.databases[0], sql=sql, budget=carried.budget, dialect=task.dialect)
        return find_doubts(task, lookup, Probe(query=query, executors=pool))

    found = await asyncio.gather(*(answer(number, *one) for number, one in enumerate(questions)))
    answered = _without_lost(found, config.reward.max_unscorable_share)
    target = config.evaluation.sure
    return await asyncio.to_thread(
        rate_answers, step, answered, lookup, doubt, candidates=n, lookup_leads=leads, target=target
    )


async def _write(
    prompt: Prompt, id: str, n: int, carried: Carried, episodes: Episodes, search: Search | None
) -> list[Entry]:
    """The model's candidates, as operate/ask/asker.py gets them."""
    sampling = carried.sampling if n > 1 else SamplingConfig(temperature=0.0, max_tokens=carried.sampling.max_tokens)
    search = search if n > 1 and carried.takes_likeliest else None
    if search is None:
        group = await episodes.group(prompt, id=id, n=n, sampling=sampling)
    else:
        group = Group.of(id=id, prompt=prompt, completions=await search(prompt.token_ids, n=n, sampling=sampling))
    sqls = (one.sql or extract(one.text, carried.format).sql or "" for one in episodes.find_queries(group).answers)
    return [
        Entry(sql=sql, logprob=one.logprob, distinct=search is not None)
        for sql, one in zip(sqls, group.completions, strict=True)
    ]


def _propose(lookup: Lookup, task: SqlTask) -> list[Proposal]:
    return [] if task.earlier else lookup.propose(task, PROPOSALS)


def _without_lost(found: Sequence[Answered | DatabaseUnreadable], most: float) -> list[Answered]:
    """Raises TooManyUnscorable."""
    answered = [one for one in found if isinstance(one, Answered)]
    if lost := [one for one in found if isinstance(one, DatabaseUnreadable)]:
        what = f"{len(lost)} of {len(found)} held-out tasks could not be answered with the look-up"
        if not any(one.task.needs_query for one in answered) or len(lost) > most * len(found):
            raise TooManyUnscorable(f"{what}; the last reason: {lost[-1]}")
        report("evaluation_unscored", "evaluation", f"{what} and are in no accuracy; the last reason: {lost[-1]}")
    return answered


def _judge(
    task: SqlTask,
    written: Sequence[Entry],
    proposals: Sequence[Proposal],
    *,
    aided: bool,
    lookup: Lookup,
    carried: Carried,
    leads: bool,
    verdicts: Verdicts,
    pool: ExecutorPool,
) -> Answered:
    """Unless `aided`, what the model has `written` counts only for its own score. Raises DatabaseUnreadable."""
    entries = [
        *written,
        *(
            Entry(sql=one.sql, known=one.known.question, probability=one.probability, likeness=one.likeness)
            for one in proposals
        ),
    ]
    seen, verified = seen_joins(carried.prompt.database), None if task.earlier else lookup.verify(task)
    ballots = cast_ballots(entries, task=task, budget=carried.budget, executors=pool, repair=carried.repair, seen=seen)
    both = list_options([one for one in ballots if aided or one.entry.known is not None], task, lookup_leads=leads)
    model = list_options([one for one in ballots if one.entry.known is None], task)
    sqls = {*(one.ballot.candidate.sql for one in (*both, *model)), *(one.sql for one in proposals[:1])}
    right = find_right(task, sqls | ({verified.sql} if verified else set()), verdicts) if task.needs_query else set()

    def judged(options: Sequence[Option]) -> Judged:
        signals = tuple(one.signals for one in options)
        return Judged(signals=signals, right=tuple(one.ballot.candidate.sql in right for one in options))

    return Answered(
        task=task,
        both=judged(both),
        queries=tuple((one.ballot.candidate.sql, list_signs(one, both)) for one in both),
        model=judged(model),
        lookup=any(one.sql in right for one in proposals[:1]),
        verified=verified.sql in right if verified else None,
    )
