"""Finds queries for questions that have only an answer, among the proposals of a look-up of known questions.

What is found becomes known too, so that later rounds reach wordings and kinds of query that the first one did not.
A query may give the answer by chance. So it must use every value that its question names, and the commoner the answer,
the likelier the query must have been beforehand.
"""

import time
from collections import Counter
from collections.abc import Iterator, Sequence

from conf.schema.reward import RewardConfig
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.sql.executor import ExecutorPool
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import Verdicts
from rollout.lookup import KnownQuestion, Lookup, Proposal
from trainer.evaluate import evaluation_reward

STEPS = (1, 3, 8)
"""A question's proposals are executed up to each of these ranks in turn, until one gives the answer."""
TOGETHER = 32
"""Questions between two looks at the clock."""
GROWTH = 1.3
"""The look-up learns again when it knows this many times more, and after each round."""
COMMON = 0.6
"""The least probability of a query whose answer is empty, 0, 1 or that of many questions."""
SMALL = 0.05
"""The same for another count below 10."""
RARE = 0.002
"""The same for any other answer."""


def find_by_lookup(
    known: Sequence[KnownQuestion],
    tasks: Sequence[SqlTask],
    pool: ExecutorPool,
    reward_config: RewardConfig,
    *,
    seconds: float,
) -> dict[str, str]:
    """A query by task id, for those tasks without a gold whose answer a proposal gives on the primary instance.

    The rule of evaluations judges, whatever `reward_config` does in training. It ends when a round finds nothing, or
    soon after `seconds`: only then does the result depend on the machine. Raises DatabaseUnreadable.
    """
    deadline = time.monotonic() + seconds
    verdicts = Verdicts(evaluation_reward(reward_config, "primary"), pool)
    waiting = [task for task in tasks if task.answer_only and task.needs_query and not task.dialog]
    answers = Counter(repr(task.answer) for task in waiting)
    least = {task.id: _least(task, (answers[repr(task.answer)] - 1) / len(waiting)) for task in waiting}
    found: dict[str, str] = {}
    grown = list(known)
    while waiting and grown and time.monotonic() < deadline:
        lookup = Lookup(grown, pool=pool)
        for start in range(0, len(waiting), TOGETHER):
            if time.monotonic() >= deadline:
                return found
            if len(grown) >= GROWTH * len(lookup.known):
                lookup = Lookup(grown, pool=pool)
            offers = [(task, _offers(lookup, task, least[task.id])) for task in waiting[start : start + TOGETHER]]
            for task, proposal in _first_right(offers, verdicts):
                found[task.id] = proposal.sql
                grown.append(KnownQuestion(task.question, proposal.sql, task.evidence))
        if not any(task.id in found for task in waiting):
            break
        waiting = [task for task in waiting if task.id not in found]
    return found


def _least(task: SqlTask, share: float) -> float:
    """`share`: of the other questions, those with the same answer."""
    assert task.answer is not None
    cells = [str(cell).lower().removesuffix(".0") for row in task.answer.rows[:2] for cell in row]
    if not cells or (len(cells) == 1 and cells[0] in ("0", "1", "", "none", "true", "false", "yes", "no")):
        return COMMON
    is_small = len(cells) == 1 and len(cells[0]) == 1
    return min(COMMON, max(SMALL if is_small else RARE, 5 * share))


def _offers(lookup: Lookup, task: SqlTask, least: float) -> list[Proposal]:
    proposals = lookup.propose(task, 4 * STEPS[-1])
    return [proposal for proposal in proposals if proposal.complete and proposal.probability >= least]


def _first_right(
    offers: Sequence[tuple[SqlTask, Sequence[Proposal]]], verdicts: Verdicts
) -> Iterator[tuple[SqlTask, Proposal]]:
    for start, end in zip((0, *STEPS), STEPS, strict=False):
        offers = [(task, proposals) for task, proposals in offers if proposals[start:end]]
        compared = verdicts.compare([(task, [one.sql for one in proposals[start:end]]) for task, proposals in offers])
        unsolved = []
        for (task, proposals), verdict in zip(offers, compared, strict=True):
            if not verdict.usable:
                raise DatabaseUnreadable(f"{task.databases[0]}: the queries for {task.id} could not be executed")
            if right := [one for one in proposals[start:end] if verdict.of(one.sql).executed.level == RIGHT]:
                yield task, right[0]
            else:
                unsolved.append((task, proposals))
        offers = unsolved
