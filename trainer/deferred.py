"""Lets a run start soon although each of its many rows has a database of its own.

Making a database, checking its gold query and rendering its prompt take milliseconds, and 100,000 rows many minutes. So
the start prepares a sample, and GRPO prepares each other row when it draws it, by the same rules. A row that cannot be
used then has a substitute. That depends only on the tasks, so a resumed run sees the same questions.
"""

import logging
import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from conf.schema.root import TrainConfig
from rewards.carriers import SqlTask
from rollout.carriers import Prompt
from rollout.tasks import Dropped, TaskSet
from rollout.tasks.own_databases import OPENED_AT_START, limit_own_databases

logger = logging.getLogger(__name__)

SFT_ROWS_PER_CPU_MINUTE = 100
"""Rows that an SFT stage with a time limit gets on a CPU: about what two cores train the 135M model on. A faster
machine makes several passes over them."""
SUBSTITUTES_TRIED = 8

Prepare = Callable[[SqlTask], tuple[Prompt | None, Sequence[Dropped]]]
"""Checks and renders one task: its prompt if it can be used, and what is left out."""


def defer_checks(config: TrainConfig, tasks: TaskSet) -> TaskSet:
    """Like `choose_prepared`, and says what is left for later."""
    chosen = choose_prepared(config, tasks)
    train, sft = chosen.train, chosen.sft
    if chosen.unchecked:
        logger.info(
            f"{len(train):,} of {len(tasks.train):,} training questions are checked now. The others have databases of "
            "their own, and each is checked when GRPO draws it"
        )
    if config.sft.enabled and len(sft) < len(tasks.sft):
        logger.info(f"SFT takes {len(sft):,} of {len(tasks.sft):,} questions, to suit its steps or its time limit")
    return chosen


def choose_prepared(config: TrainConfig, tasks: TaskSet) -> TaskSet:
    """The tasks that the start must prepare. The other training tasks are `unchecked`."""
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
    """The prompts of the unchecked tasks. None is kept. Not thread-safe."""

    def __init__(self, tasks: Sequence[SqlTask], prepare: Prepare, ready: Mapping[str, Prompt]) -> None:
        """`ready`: the prompts of the checked tasks, at least one."""
        self._tasks = tasks
        self._prepare = prepare
        self._ready = list(ready.values())
        self.dropped: dict[str, Dropped] = {}
        """What was left out so far, by id."""

    def find_prompt(self, task: SqlTask) -> Prompt:
        """The prompt of the task, or of its substitute."""
        choice = random.Random(task.id)
        for candidate in (task, *choice.choices(self._tasks, k=SUBSTITUTES_TRIED)):
            prompt, dropped = self._prepare(candidate)
            self.dropped.update((entry.id, entry) for entry in dropped)
            if prompt is not None:
                return prompt
        return choice.choice(self._ready)
