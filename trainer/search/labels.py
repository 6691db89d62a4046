"""The found queries that the engine has confirmed, each with the answer that SFT imitates for it."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from conf.schema.root import TrainConfig
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.sql.executor import ExecutorPool
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import CHECKED_TOGETHER, Verdicts
from rollout.tasks.carriers import Trace
from trainer.data import plain_answers
from trainer.evaluation.evaluate import evaluation_reward
from trainer.sft.short import short_answers


class Labels:
    """Writing an answer executes its query again, so it is done while the clock of the stage runs. The methods take
    queries by task id, and raise DatabaseUnreadable.
    """

    def __init__(self, config: TrainConfig, asked: Sequence[SqlTask], pool: ExecutorPool) -> None:
        self._config, self._pool, self._asked = config, pool, {task.id: task for task in asked}
        self._verdicts = Verdicts(evaluation_reward(config.reward, "primary"), pool)
        self.tasks: dict[str, SqlTask] = {}
        """By id, with the query as their gold."""
        self.traces: dict[str, Trace] = {}

    def confirm(self, queries: Mapping[str, str]) -> dict[str, str]:
        """Adds the queries that give their task's answer, and returns them."""
        pairs = [(self._asked[name], [sql]) for name, sql in queries.items() if name in self._asked]
        right = {}
        for start in range(0, len(pairs), CHECKED_TOGETHER):
            part = pairs[start : start + CHECKED_TOGETHER]
            for (task, [sql]), verdict in zip(part, self._verdicts.compare(part), strict=True):
                if not verdict.usable:
                    raise DatabaseUnreadable(
                        f"{task.databases[0]}: the query found for {task.id} could not be executed"
                    )
                if verdict.of(sql).executed.level == RIGHT:
                    right[task.id] = sql
        self.add(right)
        return right

    def add(self, queries: Mapping[str, str]) -> None:
        """Adds queries that are confirmed already."""
        found = [replace(self._asked[name], gold_sqls=(sql,)) for name, sql in queries.items()]
        traces = {task.id: Trace(reasoning="", sql=task.gold_sqls[0]) for task in found}
        traces |= plain_answers(found, self._config, self._pool, say=False)
        if found and self._config.prompt.language == "short":
            traces = short_answers([(task, traces[task.id]) for task in found], self._config, self._pool, say=False)
        self.tasks |= {task.id: task for task in found}
        self.traces |= traces
