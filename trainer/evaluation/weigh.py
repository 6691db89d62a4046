"""Answers the held-out questions with the loop of `quorum ask`, judges each option, and fits what the model carries.

Two things differ from `quorum ask`. Queries see the run's clock, for which the gold queries were written. And a
verified question goes through the whole loop too, since its options teach the coefficients.
"""

import asyncio
from collections.abc import Container, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from statistics import fmean

from conf.events import report
from conf.schema.root import TrainConfig
from records.carried import carried_by_training
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import Verdicts
from rollout.carriers import Prompt
from rollout.tasks.records import evenly_spaced
from selection.answer import VotedAnswer
from selection.ballots import list_model_ballots
from selection.confidence.chance import list_signs
from selection.confidence.fit import Answered, FitPlan, add_synthetic, rate_answers
from selection.confidence.weighed import Folded, Weighed
from selection.evidence import is_evidence, only_supports
from selection.fitting import JudgedOptions
from selection.lookup import Lookup
from selection.loop import Answerer, Gathered
from selection.replies import Sampled
from selection.weighing import Option, count_candidates, list_options, should_lead, start_weights
from trainer.evaluation.answering import Answering
from trainer.evaluation.evaluate import GreedyAnswer, evaluation_reward, find_right
from trainer.evaluation.fold_fit import limit_unanswerable
from trainer.evaluation.replies import EvaluationSampler
from trainer.evaluation.run_answerer import build_answerer
from trainer.pipeline.loop import TooManyUnscorable


async def weigh(
    step: int,
    asked: Sequence[tuple[Prompt, GreedyAnswer]],
    lookup: Lookup,
    answering: Answering,
    *,
    unanswerable: Sequence[Prompt] = (),
    contrasts: Sequence[Prompt] = (),
    folded: Folded,
    tokens: float,
    config: TrainConfig,
) -> Weighed:
    """`asked`: each question with the greedy answer that it has got already. `tokens`: the mean length of these.
    `lookup` ranks by the coefficients of `folded`. A question whose queries the infrastructure loses is left out, and
    reported.

    Raises TooManyUnscorable if that is more than reward.max_unscorable_share of them, and the errors of the engines.
    """
    most_unanswerable = limit_unanswerable(len(asked))
    prompts = [prompt for prompt, _ in asked] + list(evenly_spaced(unanswerable, most_unanswerable))
    greedy_answers = [greedy for _, greedy in asked]
    carried = carried_by_training(config)
    verdicts = Verdicts(evaluation_reward(config.reward, config.evaluation.instances), answering.executors)

    with closing(EvaluationSampler(answering, [*prompts, *contrasts], greedy_answers)) as sampler:
        answerer = build_answerer(carried, sampler, lookup, answering.executors)
        leads = await asyncio.to_thread(_should_lookup_lead, answerer, greedy_answers)
        candidates = config.evaluation.n or (1 if leads else count_candidates(tokens))
        carried = carried.model_copy(update={"lookup_leads": leads, "candidates": candidates})
        answerer = replace(answerer, carried=carried)

        answered, losses = await _answer_all(prompts, answerer, sampler, verdicts)
        _check_losses(answered, losses, config.reward.max_unscorable_share)
        contrasting, losses = await _answer_all(contrasts, answerer, sampler, verdicts)

    if losses:
        report("evaluation_unscored", "evaluation", f"{len(losses)} contrast questions are in no fit: {losses[-1]}")
    plan = FitPlan(candidates=candidates, lookup_leads=leads, target=config.evaluation.sure, folded=folded)
    own = [question for question in answered if is_evidence(question.task, carried)]
    synthetic = [question for question in answered if not is_evidence(question.task, carried)]
    fit = partial(rate_answers, plan=plan)
    weighed = await asyncio.to_thread(fit, step, own, lookup, answerer.find_doubts, contrasts=contrasting)
    return add_synthetic(weighed, [question for question in synthetic if question.task.needs_query], lookup)


async def _answer_all(
    prompts: Sequence[Prompt], answerer: Answerer, sampler: EvaluationSampler, verdicts: Verdicts
) -> tuple[list[Answered], list[DatabaseUnreadable]]:
    """The judged questions, and why each of the others was lost."""
    answered: list[Answered] = []
    losses: list[DatabaseUnreadable] = []
    for gathered in await asyncio.to_thread(answerer.gather, [prompt.task for prompt in prompts]):
        greedy_reply = sampler.recall_greedy(gathered.task)
        try:
            answered.append(await asyncio.to_thread(_judge, answerer, gathered, greedy_reply, verdicts))
        except DatabaseUnreadable as error:
            losses.append(error)
    return answered, losses


def _should_lookup_lead(answerer: Answerer, greedy_answers: Sequence[GreedyAnswer]) -> bool:
    greedy_answers = [greedy for greedy in greedy_answers if is_evidence(greedy.task, answerer.carried)]
    if not greedy_answers:
        return False
    chances = []
    for greedy in greedy_answers:
        proposals = [own for own in answerer.propose(greedy.task) if not only_supports(own, answerer.carried)]
        chances.append(proposals[0].probability if proposals else 0.0)
    return should_lead(chances, fmean(bool(greedy.right) for greedy in greedy_answers))


def _judge(answerer: Answerer, gathered: Gathered, greedy_reply: Sampled | None, verdicts: Verdicts) -> Answered:
    """Says which of a question's options are right. Raises DatabaseUnreadable."""
    task = gathered.task
    verified = answerer.run_verified(task)
    gathered, choice = answerer.choose(gathered)

    model_ballots = list_model_ballots(choice.ballots)
    if gathered.count == 0 and greedy_reply:
        # The look-up has answered alone. The model's own score still needs its reply.
        _, unaided = answerer.choose(replace(gathered, proposals=(), sampled=greedy_reply, count=1))
        model_ballots = list(unaided.ballots)
    model_options = list_options(model_ballots, task)

    first_proposal = {proposal.sql for proposal in gathered.proposals[:1]}
    sqls = first_proposal | {option.ballot.candidate.sql for option in (*choice.options, *model_options)}
    if isinstance(verified, VotedAnswer):
        sqls.add(verified.sql)
    right = find_right(task, sqls, verdicts) if task.needs_query else set()

    start = start_weights(answerer.carried.lookup_leads)
    signs = [list_signs(option, choice.options, start) for option in choice.options]
    return Answered(
        task=task,
        both=_mark_right(choice.options, right),
        queries=tuple(zip((option.ballot.plain_sql for option in choice.options), signs, strict=True)),
        model=_mark_right(model_options, right),
        lookup=bool(first_proposal & right),
        verified=verified.sql in right if isinstance(verified, VotedAnswer) else None,
    )


def _mark_right(options: Sequence[Option], right_sqls: Container[str]) -> JudgedOptions:
    return JudgedOptions(
        signals=tuple(option.signals for option in options),
        right=tuple(option.ballot.candidate.sql in right_sqls for option in options),
    )


def _check_losses(answered: Sequence[Answered], losses: Sequence[DatabaseUnreadable], most_share: float) -> None:
    """Reports the questions that the infrastructure lost. Raises TooManyUnscorable."""
    if not losses:
        return
    total = len(answered) + len(losses)
    what = f"{len(losses)} of {total} validation tasks could not be answered with retrieval"
    if len(losses) > most_share * total or not any(question.task.needs_query for question in answered):
        raise TooManyUnscorable(f"{what}; the last reason: {losses[-1]}")
    report("evaluation_unscored", "evaluation", f"{what} and are in no accuracy; the last reason: {losses[-1]}")
