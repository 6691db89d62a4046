"""Teaches gold queries in the short form (prompt.language=short), as far as that keeps their results.

The short form is tried first, then the same with its join conditions, and otherwise the query stays as it is.
"""

import logging
from collections.abc import Sequence
from dataclasses import replace

from conf.schema.root import TrainConfig
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.sql.executor import ExecutorPool
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import CHECKED_TOGETHER, Verdicts
from rollout.short.replies import compile_reply, write_reply
from rollout.tasks.carriers import Trace
from trainer.evaluation.evaluate import evaluation_reward
from trainer.sft.plain import single_spaced

logger = logging.getLogger(__name__)


def short_answers(
    answers: Sequence[tuple[SqlTask, Trace]], config: TrainConfig, pool: ExecutorPool, *, say: bool = True
) -> dict[str, Trace]:
    """The answers to imitate by task id, with their queries as the policy should write them. Raises QuorumError."""
    verdicts, learned = Verdicts(evaluation_reward(config.reward, "primary"), pool), config.prompt.database
    found: dict[str, Trace] = {}
    counts = []
    for keep_conditions in (False, True):
        left = [(task, trace) for task, trace in answers if task.id not in found]
        for start in range(0, len(left), CHECKED_TOGETHER):
            part = left[start : start + CHECKED_TOGETHER]
            replies = [write_reply(trace.sql, task, learned, keep_conditions=keep_conditions) for task, trace in part]
            asked = [
                (replace(task, gold_sqls=(trace.sql,), answer=None), [compile_reply(reply, task, learned)])
                for (task, trace), reply in zip(part, replies, strict=True)
            ]
            for (task, trace), reply, (_, [sql]), one in zip(
                part, replies, asked, verdicts.compare(asked), strict=True
            ):
                if one.usable and one.of(sql).executed.unscorable:
                    raise DatabaseUnreadable(f"{task.databases[0]}: the short form of {task.id} could not be executed")
                if one.usable and one.of(sql).executed.level == RIGHT:
                    found[task.id] = replace(trace, sql=reply)
        counts.append(len(found))
    if say and answers:
        logger.info(
            f"{counts[0]} of {len(answers)} queries give their result in the short form; {counts[1] - counts[0]} more "
            "do with all their join conditions"
        )
    return {task.id: found.get(task.id) or replace(trace, sql=single_spaced(trace.sql)) for task, trace in answers}
