"""The choice among completions that a test has written, for a model that carries nothing else."""

from collections.abc import Sequence

from conf.schema.rollout import PromptConfig
from rewards.carriers import SqlTask
from rewards.sql.budgets import answering_budget
from rewards.sql.executor import ExecutorPool
from rollout.carriers import Completion
from selection import choice
from selection.answer import NoAnswer, VotedAnswer
from selection.carried import Carried
from selection.lookup import Proposal
from selection.replies import Sampled


def choose(
    completions: Sequence[Completion] | Sampled,
    *,
    task: SqlTask,
    executors: ExecutorPool,
    proposals: Sequence[Proposal] = (),
    language: str = "sql",
    **settings: object,
) -> VotedAnswer:
    """`settings` are fields of Carried. Nothing is repaired unless they say so. Raises NoAnswer."""
    sampled = completions if isinstance(completions, Sampled) else Sampled(completions=tuple(completions))
    prompt = PromptConfig().model_copy(update={"language": language})
    carried = Carried().model_copy(update={"prompt": prompt, "repair": False} | settings)
    budget = answering_budget(carried.budget, task.databases[0], task.dialect)
    answer = choice.choose(task, sampled, proposals, carried=carried, executors=executors, budget=budget).answer
    if isinstance(answer, NoAnswer):
        raise answer
    return answer
