"""Finds a policy that writes no SQL yet, before a run spends its time on it.

GRPO learns from the difference between right and wrong samples, so it needs a few right ones. The probe samples some
training questions as the training will, and stops at the first sign of SQL. A policy that has one is not delayed by
more than a few groups. Passing does not promise that the questions are within its reach. A query in prose is SQL too,
but earns no reward, so a policy that writes no other gets a warning. A query that the format gate leaves without a
reward is no such sign either, and a policy that writes no other is refused.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from conf.loading.options import flat
from conf.loading.quoting import quoted
from conf.runtime.errors import QuorumError
from conf.schema.root import TrainConfig
from records.notices.advice import advise_form
from rewards.carriers import RewardResult
from rewards.components.format import is_strict
from rewards.scorer import FORMAT_FLAG
from rollout.carriers import Group, Prompt, ScoredGroup
from rollout.episodes import Episodes
from rollout.tasks.records import evenly_spaced
from trainer.batch.groups import differ
from trainer.pipeline.producer import Scoring, score_samples

logger = logging.getLogger(__name__)

QUESTIONS = 16
"""Most questions of a probe."""
AT_ONCE = 4
RUNNING_SHARE = 0.05
"""A policy passes if one sample is right, or if this share of the samples of the whole probe are queries that run."""


class WritesNoSql(QuorumError):
    """The policy writes almost no query that runs, and the run has no gold query to show it one."""


class LacksFormat(QuorumError):
    """No sample earns a reward, because none has the format."""


async def probe(
    prompts: Sequence[Prompt], episodes: Episodes, scoring: Scoring, config: TrainConfig, *, imitates: bool
) -> None:
    """Raises WritesNoSql and LacksFormat. Only warns if GRPO `imitates` gold queries or found ones, and then asks
    fewer questions. Samples that could not be scored decide nothing.
    """
    chosen, size = evenly_spaced(prompts, AT_ONCE if imitates else QUESTIONS), config.rollout.group_size
    samples = _Samples(episodes, scoring, config)

    async def ask(number: int) -> None:
        group = await episodes.group(chosen[number], id=f"probe-{number}", n=size, sampling=config.rollout.sampling)
        await samples.add(group)

    for first in range(0, len(chosen), AT_ONCE):
        await asyncio.gather(*map(ask, range(first, min(first + AT_ONCE, len(chosen)))))
        if _shows_sql(_drop_gated(samples.plain), len(chosen) * size):
            return
    _conclude(samples, config, imitates=imitates)


async def review_step(groups: Sequence[ScoredGroup], episodes: Episodes, scoring: Scoring, config: TrainConfig) -> None:
    """Gives the warnings of `probe` from the groups of a step. A run that imitates queries is never refused, so its
    first step need not wait for a probe.
    """
    rewarded = [result for scored in groups for result in scored.results if result.status == "scored"]
    if _shows_sql(_drop_gated(rewarded), len(rewarded)):
        return
    samples = _Samples(episodes, scoring, config)
    await asyncio.gather(*(samples.add(scored.group) for scored in groups[:QUESTIONS]))
    _conclude(samples, config, imitates=True)


@dataclass
class _Samples:
    """Scores samples by their query, also where it stands in prose."""

    episodes: Episodes
    scoring: Scoring
    config: TrainConfig
    results: list[RewardResult] = field(default_factory=list)
    plain: list[RewardResult] = field(default_factory=list)
    """Those whose query stands where the reward looks for it."""

    async def add(self, group: Group) -> None:
        read = self.episodes.find_queries(group)
        results = await score_samples(self.scoring, group.prompt, read.trajectories)
        strict = is_strict(self.config.reward.format, group.prompt.task)
        for result, found, written in zip(results, read.answers, group.answers, strict=True):
            if result.status != "scored":
                continue
            self.results.append(result)
            if not strict or found.sql == written.sql:
                self.plain.append(result)


def _conclude(samples: _Samples, config: TrainConfig, *, imitates: bool) -> None:
    results, plain = samples.results, samples.plain
    if _shows_sql(_drop_gated(plain), len(results)):
        return
    if _shows_sql(plain, len(results)):
        _report_gated(results, config, imitates=imitates)
        return
    running = _count_running(results)
    if _shows_sql(results, len(results)):
        logger.warning(
            f"the model writes prose around its queries: of {len(results)} samples, {running} hold a query that runs, "
            f"and {_count_running(plain)} are only that. Evaluations find the query, but the reward needs it alone: "
            "give some questions their `sql` for SFT, or ask for the query alone in prompt.system, or set "
            "reward.format.strict=false"
        )
        return
    found = f"the model writes no SQL yet: of {len(results)} samples, {running} run and none is right"
    if imitates:
        logger.warning(f"{found}. It will learn from the gold queries alone at first. {_advice(config)}")
        return
    if not config.reward.execution.enabled and differ([result.total for result in results]):
        logger.warning(f"{found}. It will learn from the other rewards alone at first. {_advice(config)}")
        return
    raise WritesNoSql(f"{found}, so GRPO has nothing to learn from (pipeline.probe=false tries). {_advice(config)}")


def _drop_gated(results: Sequence[RewardResult]) -> list[RewardResult]:
    return [result for result in results if FORMAT_FLAG not in result.flags]


def _report_gated(results: Sequence[RewardResult], config: TrainConfig, *, imitates: bool) -> None:
    """Raises LacksFormat if nothing could teach the form; otherwise warns."""
    gated = [result for result in results if FORMAT_FLAG in result.flags]
    ((fault, _),) = Counter(result.form for result in gated).most_common(1)
    found = (
        f"the model writes SQL, but not in the format: of {len(results)} samples, {len(gated)} earn 0 for that, though "
        f"{sum(result.correct for result in gated)} of them are right (most often: {fault})"
    )
    advice = advise_form(dict(flat(config.model_dump(mode="json"))))
    # Normalised components are compared without the gate.
    if imitates or config.algo.advantage.rewards != "total" or any(result.total for result in results):
        logger.warning(f"{found}. {advice}")
        return
    raise LacksFormat(f"{found}, so GRPO has nothing to learn from (pipeline.probe=false tries). {advice}")


def _count_running(results: Sequence[RewardResult]) -> int:
    return sum(result.sql is not None and result.error_kind is None for result in results)


def _shows_sql(results: Sequence[RewardResult], samples: int) -> bool:
    return any(result.correct for result in results) or _count_running(results) >= RUNNING_SHARE * samples


def _advice(config: TrainConfig) -> str:
    model = f"model=pretrained model.path={quoted(config.model.path)} " if config.model.type == "pretrained" else ""
    return (
        "Give some questions their `sql`, or train a starting model on Spider (docs/sft.md):\n"
        f"  quorum sft experiment=smollm2_spider {model}data.root=SPIDER data.train_file=train_rows.json "
        "run.name=start\n"
        "and train that with model=pretrained model.path=runs/start"
    )
