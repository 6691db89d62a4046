"""From the completions for one question to its answer: executes their queries, repairs them, and votes."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field

from conf.errors import QuorumError
from conf.schema.reward import BudgetConfig, RewardConfig
from conf.schema.rollout import Language
from conf.terminal import visible
from operate.ask.formatting import ShownQuery
from rewards.acts import act_of
from rewards.carriers import Execution, SqlTask
from rewards.components.format import extract
from rewards.prose import find_query
from rewards.sql.budgets import answering_budget
from rewards.sql.executor import ExecutorPool
from rollout.carriers import Completion
from rollout.semantic.language import compile_completion, explain_failure
from rollout.short.learned import seen_joins
from selection.ballots import Ballot, Entry, cast_ballots
from selection.candidate import Context
from selection.confidence.chance import Signs, list_signs
from selection.confidence.trust import Trust
from selection.lookup import Proposal
from selection.voters import VOTERS, weigh_results
from selection.weighing import Weights, best_place, list_options

FROM_LOOKUP = "the query comes from that of the known question"
"""Begins a note."""


class NoAnswer(QuorumError):
    """The model gave no query that runs. The message says why in detail, and `sentence` in short."""

    def __init__(self, message: str, sentence: str = "") -> None:
        super().__init__(message)
        self.sentence = sentence or message
        self.trust = Trust()


class ReplyWithoutQuery(NoAnswer):
    """The model asks back or declines. `reply` is its act (rewards/acts.py)."""

    def __init__(self, message: str, reply: str = "") -> None:
        super().__init__(message)
        self.reply = reply


@dataclass(frozen=True, kw_only=True, slots=True)
class VotedAnswer(ShownQuery):
    """The query that won the vote.

    >>> ran = Execution(status="ok", rows=((1,),))
    >>> VotedAnswer(sql="SELECT 1", execution=ran, agreeing=3, ran=4, candidates=4).repaired
    False
    """

    sql: str
    execution: Execution
    agreeing: int
    """Number of the model's candidates with the same result."""
    ran: int
    """Number of candidates that ran, as written or repaired."""
    candidates: int
    changes: tuple[str, ...] = ()
    """What the repair changed, in words."""
    written_sql: str | None = None
    """The query as the model wrote it, if it was repaired."""
    notes: tuple[str, ...] = ()
    """Sentences for the user about the prompt, the database, and where the query comes from."""
    dialect: str = "sqlite"
    trust: Trust = field(default_factory=Trust)
    signs: Signs = field(default_factory=dict)
    """What the choice among the candidates shows of its chance to be right; empty after a vote."""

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
    distinct: bool = False,
    repair: bool = False,
    language: Language = "sql",
    learned: str | None = None,
    proposals: Sequence[Proposal] = (),
    weights: Weights | None = None,
    lookup_leads: bool = False,
    budget: BudgetConfig | None = None,
) -> VotedAnswer:
    """The chosen answer to the task's question. Its gold queries are not read. `opened` is the beginning of the answer
    in the prompt (Prompt.opened), and `learned` the setting prompt.database. With `weights` in place of the voter, the
    look-up's `proposals` compete too. `budget` is that of this question; without it, one is made for the present.
    `distinct`: the completions are the likeliest replies, and count by their probability.

    Raises NoAnswer, and DatabaseUnreadable if the database or an executor is lost.
    """
    texts = [opened + completion.text for completion in completions]
    sqls = [
        compile_completion(text, task, language, learned) or find_query(extract(text, reward.format).sql or "")
        for text in texts
    ]
    entries = [
        Entry(sql=sql, logprob=one.logprob, distinct=distinct) for sql, one in zip(sqls, completions, strict=True)
    ]
    _check_acts(entries)
    entries += [
        Entry(sql=one.sql, known=one.known.question, probability=one.probability, likeness=one.likeness)
        for one in proposals
    ]
    budget = budget or answering_budget(reward.execution.budget, task.databases[0], task.dialect)
    seen = seen_joins(learned)
    ballots = cast_ballots(entries, task=task, budget=budget, executors=executors, repair=repair, seen=seen)
    own = [one for one in ballots if one.entry.known is None]
    winner, signs = (_vote(own, task, voter), {}) if weights is None else _weigh(ballots, task, weights, lookup_leads)
    if winner is None and not completions:
        raise NoAnswer(f"no query of the look-up runs ({ballots[0].execution.error}); --n 1 asks the model")
    if winner is None and not own:
        told = f"none of {len(sqls)} candidates holds a query; the first said: {completions[0].text[:200]!r}"
        raise NoAnswer(told, "the model wrote no query")
    if winner is None:
        reason = explain_failure(own[0].entry.sql, task, language, learned) or own[0].execution.error
        short = (reason or "").partition("\n")[0][:200]
        told = f"none of {len(sqls)} candidates ran; {own[0].entry.sql!r} failed: {reason}"
        raise NoAnswer(told, f"the model wrote no query that runs ({short})")
    known, ran = winner.entry.known, [one for one in own if not one.candidate.failed]
    return VotedAnswer(
        sql=winner.candidate.sql,
        execution=winner.execution,
        agreeing=len({one.place for one in ran if one.candidate.digest == winner.candidate.digest}),
        ran=len({one.place for one in ran}),
        candidates=len(sqls),
        changes=winner.changes,
        written_sql=winner.entry.sql if winner.changes else None,
        notes=(*_describe_stopped(own), *([] if known is None else [visible(f"{FROM_LOOKUP} {known!r}")])),
        dialect=task.dialect,
        trust=Trust(author="model" if known is None else "lookup"),
        signs=signs,
    )


def _check_acts(written: Sequence[Entry]) -> None:
    """Raises ReplyWithoutQuery if the model more likely asks back or declines than it writes a query."""

    def count(entries: Sequence[Entry]) -> float:
        return math.fsum(math.exp(one.logprob or 0.0) if one.distinct else 1.0 for one in entries)

    acts = [one for one in written if act_of(one.sql) != "sql"]
    if 2 * count(acts) > count(written):
        act = max(acts, key=lambda one: count([other for other in acts if other.sql == one.sql])).sql
        raise ReplyWithoutQuery(f"{len(acts)} of {len(written)} candidates ask back or decline: {act[:200]!r}", act)


def _describe_stopped(own: Sequence[Ballot]) -> list[str]:
    """A slow query may be the right one, so an answer says that it was chosen without it."""
    stopped = [one.execution.error for one in own if one.execution.error_kind == "timeout"]
    return [f"not every candidate could vote: {len(stopped)} {stopped[0]}"] if stopped else []


def _vote(ballots: Sequence[Ballot], task: SqlTask, voter: str) -> Ballot | None:
    rows = {one.candidate.index: one.execution.rows for one in ballots if not one.candidate.failed}
    if not rows:
        return None
    candidates = [one.candidate for one in ballots]
    if ballots[0].entry.distinct and voter in ("value_aware", "majority"):  # the other voters count no votes
        return ballots[weigh_results(candidates, skip_trivial=voter == "value_aware")]
    return ballots[VOTERS[voter](candidates, Context(question=task.question, rows=rows))]


def _weigh(
    ballots: Sequence[Ballot], task: SqlTask, weights: Weights, lookup_leads: bool
) -> tuple[Ballot | None, Signs]:
    if not (options := list_options(ballots, task, lookup_leads=lookup_leads)):
        return None, {}
    chosen = options[best_place([one.signals for one in options], weights)]
    return chosen.ballot, list_signs(chosen, options)
