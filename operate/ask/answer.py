"""From the completions for one question to its answer: executes their queries, repairs them, and votes."""

from collections.abc import Sequence
from dataclasses import dataclass

from conf.errors import QuorumError
from conf.schema.reward import PRESENT, RewardConfig
from conf.schema.rollout import Language
from rewards.acts import act_of
from rewards.carriers import Execution, SqlTask
from rewards.components.format import extract
from rewards.sql.executor import ExecutorPool
from rewards.sql.query import Query
from rewards.sql.repair import Repair, Repaired, repair_query
from rewards.sql.schema import DatabaseUnreadable
from rollout.carriers import Completion
from rollout.semantic.language import compile_completion, explain_failure
from selection.candidate import Context, executed_candidates
from selection.voters import VOTERS


class NoAnswer(QuorumError):
    """The model gave no query that runs. The message says why."""


class ReplyWithoutQuery(NoAnswer):
    """The model asks back or declines. `reply` is its act (rewards/acts.py)."""

    def __init__(self, message: str, reply: str = "") -> None:
        super().__init__(message)
        self.reply = reply


@dataclass(frozen=True, kw_only=True, slots=True)
class VotedAnswer:
    """The query that won the vote.

    >>> ran = Execution(status="ok", rows=((1,),))
    >>> VotedAnswer(sql="SELECT 1", execution=ran, agreeing=3, ran=4, candidates=4).repaired
    False
    """

    sql: str
    execution: Execution
    agreeing: int
    """Number of candidates with the same result."""
    ran: int
    """Number of candidates that ran, as written or repaired."""
    candidates: int
    changes: tuple[str, ...] = ()
    """What the repair changed, in words."""
    written_sql: str | None = None
    """The query as the model wrote it, if it was repaired."""
    notes: tuple[str, ...] = ()
    """Sentences for the user about the prompt."""

    @property
    def repaired(self) -> bool:
        return self.written_sql is not None


def choose(
    completions: Sequence[Completion],
    *,
    task: SqlTask,
    voter: str,
    reward: RewardConfig,
    executors: ExecutorPool,
    opened: str = "",
    repair: bool = False,
    language: Language = "sql",
) -> VotedAnswer:
    """The chosen answer to the task's question. Its gold queries are not read. `opened` is the beginning of the answer
    in the prompt (Prompt.opened). Raises NoAnswer, and DatabaseUnreadable if the database or an executor is lost.
    """
    texts = [opened + completion.text for completion in completions]
    sqls = [compile_completion(text, task, language) or extract(text, reward.format).sql or "" for text in texts]
    acts = [sql for sql in sqls if act_of(sql) != "sql"]
    if 2 * len(acts) > len(sqls):
        act = max(acts, key=acts.count)
        raise ReplyWithoutQuery(f"{len(acts)} of {len(sqls)} candidates ask back or decline: {act[:200]!r}", act)
    if not any(sqls):
        raise NoAnswer(f"none of {len(sqls)} candidates holds a query; the first said: {completions[0].text[:200]!r}")
    results = _execute(list(dict.fromkeys(filter(None, sqls))), task, reward, executors, repair=repair)
    # The vote decides between equally good repairs. A single candidate has no vote, and takes the likeliest.
    most = 1 if len(sqls) == 1 else None
    ballots = [(place, one) for place, sql in enumerate(sqls) if sql for one in _versions(results[sql])[:most]]
    candidates = executed_candidates(
        [one.sql for _, one in ballots],
        {one.sql: one.execution for _, one in ballots},
        task=task,
        logprobs=[completions[place].logprob for place, _ in ballots],
    )
    ran = [candidate for candidate in candidates if not candidate.failed]
    if not ran:
        first = next(iter(results.values()))
        reason = explain_failure(first.original, task, language) or first.before.error
        raise NoAnswer(f"none of {len(sqls)} candidates ran; {first.original!r} failed: {reason}")
    rows = {one.index: ballots[one.index][1].execution.rows for one in ran}
    index = VOTERS[voter](candidates, Context(question=task.question, rows=rows))
    place, winner = ballots[index]
    return VotedAnswer(
        sql=winner.sql,
        execution=winner.execution,
        agreeing=len({ballots[one.index][0] for one in ran if one.digest == candidates[index].digest}),
        ran=len({ballots[one.index][0] for one in ran}),
        candidates=len(sqls),
        changes=winner.changes,
        written_sql=sqls[place] if winner.changes else None,
    )


def _execute(
    sqls: Sequence[str], task: SqlTask, reward: RewardConfig, executors: ExecutorPool, *, repair: bool
) -> dict[str, Repaired]:
    # The present, and one for all candidates: a question about today is not about the day that rewards take for it.
    budget = reward.execution.budget.model_copy(update={"clock": PRESENT})
    queries = [Query(database=task.databases[0], sql=sql, budget=budget, dialect=task.dialect) for sql in sqls]
    executions = executors.run(queries)
    if lost := next((one for one in executions if one.lost), None):
        raise DatabaseUnreadable(f"a query could not be run: {lost.error}")
    return {
        query.sql: repair_query(query, executors, execution=ran) if repair else Repaired(original=query.sql, before=ran)
        for query, ran in zip(queries, executions, strict=True)
    }


def _versions(result: Repaired) -> tuple[Repair, ...]:
    """The repairs of a query, or else the query itself, without changes."""
    return result.repairs or (Repair(sql=result.original, execution=result.before, changes=()),)
