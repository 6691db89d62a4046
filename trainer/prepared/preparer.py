"""Prepares single training questions for GRPO: their check, their prompt, and the answer that GRPO may imitate."""

import logging
import weakref
from collections.abc import Sequence

from conf.schema.root import TrainConfig
from rewards.carriers import SqlTask
from rewards.sql.executor import ExecutorPool
from rollout.carriers import Prompt
from rollout.prompt import ChatTokenizer
from rollout.tasks import Dropped, TaskSet
from rollout.tasks.carriers import Trace
from rollout.tasks.empty_databases import drop_empty_databases
from trainer.prepared.gold_checks import check_tasks
from trainer.prepared.prompts import PromptMaker
from trainer.sft.arms import teach_answer
from trainer.sft.corpus import AnswerWriter, trace_of
from trainer.sft.plain_answers import plain_answers

logger = logging.getLogger(__name__)

FITTING_IN_A_ROW = 8
"""After so many of the longest questions have fitted into a prompt, shorter ones are expected to."""


class GoldTokens:
    """With algo.unsolved=gold: the answers to training tasks as SFT writes them. A task has none without a gold query,
    or if sampling would not let the policy write one so long.
    """

    def __init__(self, config: TrainConfig, tasks: TaskSet, tokenizer: ChatTokenizer, end_token: int) -> None:
        self._config, self._tasks = config, tasks
        self._writer: AnswerWriter | None = None
        if config.algo.unsolved == "gold":
            self._writer = AnswerWriter(tokenizer, end_token, thinking=config.prompt.thinking)
        # The answers that SFT imitates are in their final form already.
        self._imitated = {task.id for task in tasks.sft if task.id in tasks.traces}
        self.by_task: dict[str, tuple[int, ...]] = {}

    def add_checked(self, prompts: Sequence[Prompt]) -> None:
        """For tasks that the start has checked. Says how many get no answer."""
        shown = [prompt for prompt in prompts if self._is_wanted(prompt.task)]
        for prompt in shown:
            self._add(prompt, trace_of(prompt.task, self._tasks))
        if missing := sum(prompt.task.id not in self.by_task for prompt in shown):
            logger.info(
                f"GRPO will not imitate {missing} of {len(shown)} gold queries: they are longer than "
                f"rollout.sampling.max_tokens={self._config.rollout.sampling.max_tokens}, or the tokenizer cannot "
                "write them"
            )

    def add_drawn(self, prompt: Prompt, pool: ExecutorPool) -> None:
        """For a task whose answer may still lack the form that SFT gives it. Raises QuorumError."""
        task = prompt.task
        if not self._is_wanted(task) or task.id in self.by_task:
            return
        trace = trace_of(task, self._tasks)
        if task.id not in self._tasks.traces and task.transcript is None:
            trace = plain_answers([task], self._config, pool, say=False).get(task.id, trace)
        if task.id not in self._imitated:
            trace = teach_answer(task, trace, self._config, pool)
        self._add(prompt, trace)

    def _is_wanted(self, task: SqlTask) -> bool:
        """Whether the run imitates, and the task has a gold query or one that gives its answer."""
        return self._writer is not None and (task.has_gold or (task.answer_only and task.id in self._tasks.traces))

    def _add(self, prompt: Prompt, trace: Trace) -> None:
        assert self._writer is not None
        tokens = self._writer.write_completion(prompt, trace)
        if tokens is not None and len(tokens) <= self._config.rollout.sampling.max_tokens:
            self.by_task[prompt.task.id] = tokens


class QuestionPreparer:
    """Does for one training task what `checked` and `rendered` (trainer/data.py) do for many. It adds to `golds`."""

    def __init__(self, config: TrainConfig, maker: PromptMaker, golds: GoldTokens) -> None:
        self._config, self._maker, self._golds = config, maker, golds
        self._is_empty: dict[tuple[str, ...], bool] = {}
        self._pool = ExecutorPool(1)
        weakref.finalize(self, self._pool.close)

    def prepare(self, task: SqlTask) -> tuple[Prompt | None, Sequence[Dropped]]:
        """The task's prompt if it can be used, and what is left out. Raises QuorumError."""
        config = self._config
        usable = check_tasks([task], config.reward, self._pool, config.prompt.example_values)
        if config.pipeline.empty_databases != "keep":
            usable = drop_empty_databases(usable, pool=self._pool, reward=config.reward, known=self._is_empty)
        prompts, too_long = self._maker.make_prompts(usable.tasks)
        for prompt in prompts:
            self._golds.add_drawn(prompt, self._pool)
        return next(iter(prompts), None), (*usable.dropped, *too_long)

    def try_longest(self, tasks: Sequence[SqlTask]) -> tuple[list[Prompt], list[Dropped]]:
        """Prepares the tasks from the longest on, until they fit into a prompt. Returns those that do, and what is
        left out. A long schema is cut, so only a long question can be too long. Raises QuorumError.
        """
        fitting: list[Prompt] = []
        left_out: list[Dropped] = []
        in_a_row = 0
        for task in sorted(tasks, key=_count_bytes, reverse=True):
            prompt, dropped = self.prepare(task)
            left_out += dropped
            if prompt is not None:
                fitting.append(prompt)
                in_a_row += 1
            elif any(entry.reason == "prompt too long" for entry in dropped):
                in_a_row = 0
            if in_a_row == FITTING_IN_A_ROW:
                break
        return fitting, left_out


def _count_bytes(task: SqlTask) -> int:
    texts = [content for _, content in task.messages] or [task.question, task.evidence]
    return sum(len(text.encode(errors="replace")) for text in texts)
