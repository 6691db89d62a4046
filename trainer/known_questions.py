"""Which of a run's questions go into its look-up (evaluation.lookup)."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from conf.schema.root import TrainConfig
from rewards.carriers import SqlTask
from rollout.tasks import TaskSet
from rollout.tasks.jsonl import GROWN

if TYPE_CHECKING:
    from rollout.lookup import KnownQuestion, Lookup


def known_questions(tasks: Iterable[SqlTask]) -> "list[KnownQuestion]":
    """The user's own questions with their gold or found queries. Made ones are not what the user verified."""
    from rollout.lookup import KnownQuestion

    known = {task.id: task for task in tasks if task.has_gold and task.needs_query and task.source != GROWN}
    return [
        KnownQuestion(question=task.question, sql=task.gold_sqls[0], evidence=task.evidence)
        for task in known.values()
        if not task.earlier
    ]


def build_lookup(config: TrainConfig, tasks: TaskSet) -> "Lookup | None":
    """The look-up of the training questions; None unless evaluation.lookup is on. No held-out question is in it."""
    if not config.evaluation.lookup:
        return None
    from rollout.lookup import Lookup  # only a job with a look-up is sent its code

    return Lookup(known_questions((*tasks.train, *tasks.sft)))
