"""Lets a run start soon although it has many questions, or a database for each.

Checking a gold query and rendering its prompt take milliseconds, and 100,000 questions many minutes. So the start
prepares a sample, and GRPO prepares each other question when it draws it, by the same rules. One that cannot be
used then has a substitute. That depends only on the tasks, so a resumed run sees the same questions.
"""

import logging
import random
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from conf.schema.root import TrainConfig
from rewards.carriers import SqlTask
from rewards.sql.schema import DatabaseUnreadable
from rollout.carriers import Prompt
from rollout.prompt.cut import CutPrompt, cut_prompts
from rollout.prompt.messages import TemplateUnfit
from rollout.prompt.tokens import ControlTokenInData
from rollout.tasks import Dropped, TaskSet
from rollout.tasks.own_databases import OPENED_AT_START, limit_own_databases
from trainer.prepared.sample import SFT_ROWS_PER_CPU_MINUTE, Sample, take_sample

logger = logging.getLogger(__name__)

SUBSTITUTES_TRIED = 8

Prepare = Callable[[SqlTask], tuple[Prompt | None, Sequence[Dropped]]]
"""Checks and renders one task: its prompt if it can be used, and what is left out."""


def defer_checks(config: TrainConfig, tasks: TaskSet, sample: Sample | None = None) -> TaskSet:
    """Like `take_sample`, or without a `sample` like `choose_prepared`, and says what is left for later."""
    chosen = take_sample(tasks, sample, config.evaluation.tasks) if sample else choose_prepared(config, tasks)
    train, sft = chosen.train, chosen.sft
    if chosen.unchecked and sample:
        logger.info(
            f"{len(train):,} of {len(tasks.train):,} training questions are checked now, and the others while GRPO runs"
        )
    elif chosen.unchecked:
        logger.info(
            f"{len(train):,} of {len(tasks.train):,} training questions are checked now. The others have databases of "
            "their own, and each is checked when GRPO draws it"
        )
    is_limited = sample is None or (sample.sft_rows or len(tasks.sft)) < len(tasks.sft)
    if config.sft.enabled and is_limited and len(sft) < len(tasks.sft):
        logger.info(f"SFT takes {len(sft):,} of {len(tasks.sft):,} questions, to suit its steps or its time limit")
    return chosen


def choose_prepared(config: TrainConfig, tasks: TaskSet) -> TaskSet:
    """The tasks that the start must prepare, if rows have their own scripts. The other training tasks are
    `unchecked`.
    """
    train = limit_own_databases(tasks.train, OPENED_AT_START)
    sampled = {task.id for task in train}
    unchecked = tuple(task for task in tasks.train if task.id not in sampled)
    # With the sampled training tasks, whose gold queries GRPO may imitate in the form that SFT gives them.
    shown = sampled | {task.id for task in limit_own_databases(tasks.sft, _count_sft_rows(config))}
    sft = tuple(task for task in tasks.sft if task.id in shown)
    asked = config.evaluation.tasks
    # Twice as many, because some will be left out.
    heldout = limit_own_databases(tasks.heldout, max(2 * asked, OPENED_AT_START) if asked else None)
    return replace(tasks, sft=sft, train=train, heldout=heldout, unchecked=unchecked)


def _count_sft_rows(config: TrainConfig) -> int | None:
    """The rows that the SFT stage can use; None: all."""
    sft = config.sft
    if not sft.enabled or config.writes_plans:
        return OPENED_AT_START
    limits = []
    if sft.epochs is None:
        limits.append(sft.steps * sft.batch_size)
    if config.sft_minutes is not None and config.cluster.accelerator == "cpu":
        limits.append(round(config.sft_minutes * SFT_ROWS_PER_CPU_MINUTE))
    return max(OPENED_AT_START, min(limits)) if limits else None


class DeferredPrompts:
    """The prompts of the unchecked tasks. None is kept in memory. Not thread-safe."""

    def __init__(
        self, tasks: Sequence[SqlTask], prepare: Prepare, ready: Mapping[str, Prompt], *, by_source: bool = False
    ) -> None:
        """`ready`: the prompts of the checked tasks, at least one. `by_source`: a substitute is of the same source,
        which keeps the weights of a mix.
        """
        self.tasks = tasks
        self._by_source: defaultdict[str, list[SqlTask]] = defaultdict(list)
        for task in tasks if by_source else ():
            self._by_source[task.source].append(task)
        self._prepare = prepare
        self._ready = list(ready.values())
        self.dropped: dict[str, Dropped] = {}
        """What was left out so far, by id."""
        self.cut: dict[str, CutPrompt] = {}
        """The drawn prompts that lack columns of their schema, by id."""

    def find_prompt(self, task: SqlTask) -> Prompt:
        """The prompt of the task, or of its substitute."""
        choice, others = random.Random(task.id), self._by_source.get(task.source, self.tasks)
        for candidate in (task, *choice.choices(others, k=SUBSTITUTES_TRIED)):
            # These errors must not end the run, because a resume would end at the same question.
            try:
                prompt, dropped = self._prepare(candidate)
            except (TemplateUnfit, ControlTokenInData) as error:
                prompt, dropped = None, [Dropped(id=candidate.id, reason="prompt refused", detail=str(error))]
            except DatabaseUnreadable as error:
                prompt, dropped = None, [Dropped(id=candidate.id, reason="database unreadable", detail=str(error))]
            self.dropped.update((entry.id, entry) for entry in dropped)
            if prompt is not None:
                self.cut.update((cut.id, cut) for cut in cut_prompts([prompt]))
                return prompt
        return choice.choice(self._ready)
