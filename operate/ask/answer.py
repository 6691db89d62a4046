"""Samples the candidates for one question with an engine in this process, and returns the answer that wins the vote."""

import os
import time
import warnings
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from conf.errors import QuorumError
from conf.installation import check_engines
from conf.schema.reward import PRESENT, RewardConfig
from operate.trained_run import TrainedRun
from rewards.acts import act_of
from rewards.carriers import Execution, SqlTask
from rewards.components.format import extract
from rewards.sql.executor import ExecutorPool
from rewards.sql.query import Query
from rollout.carriers import Completion, Prompt
from rollout.port import EngineSpec, GenerationRequest
from rollout.vllm_backend import environment
from selection.candidate import Context, executed_candidates
from selection.voters import VOTERS

if TYPE_CHECKING:
    from rollout.engine import RolloutEngine

LIMIT_S = 600.0
"""Longest time for the generation, seconds."""


class GenerationStalled(QuorumError):
    """The engine did not finish in time."""


def sample(chosen: TrainedRun, prompt: Prompt, *, n: int, seed: int, log: Path | None) -> tuple[Completion, ...]:
    """`n` completions at the temperature of training. Raises RolloutError, GenerationStalled."""
    sampling = chosen.config.sampling
    engine = started_engine(chosen, n=n, seed=seed, log=log)
    return finished(engine, GenerationRequest(id="ask", prompt_ids=prompt.token_ids, n=n, sampling=sampling))


def started_engine(chosen: TrainedRun, *, n: int, seed: int, log: Path | None) -> "RolloutEngine":
    """An engine in this process for at most `n` completions at a time. Raises RolloutError, InstallationBroken."""
    config = chosen.config
    check_engines(config.accelerator)
    engine = config.engine.model_copy(update={"max_num_seqs": max(n, 1)})
    # Both must be known before torch and vLLM are imported.
    os.environ.update(environment(engine, config.accelerator))
    # PYTHONWARNINGS among them comes too late for this interpreter.
    warnings.filterwarnings("ignore", category=FutureWarning)
    from rollout.engine import RolloutEngine

    spec = EngineSpec(
        model=str(chosen.policy.resolve()),
        engine=engine,
        max_model_len=engine.max_model_len or config.longest_sequence,
        seed=seed,
        accelerator=config.accelerator,
        weight_transfer="shared_memory" if config.accelerator == "cpu" else "ipc",
        log_file=str(log) if log else None,
    )
    return RolloutEngine(spec)


def finished(engine: "RolloutEngine", request: GenerationRequest) -> tuple[Completion, ...]:
    """The completions of the engine's only request. Raises RolloutError, GenerationStalled."""
    engine.add(request)
    limit = time.monotonic() + LIMIT_S
    while time.monotonic() < limit:
        for group in engine.step():
            return group.completions
    raise GenerationStalled(f"{request.n} candidates were not finished within {LIMIT_S:.0f} s")


class NoAnswer(QuorumError):
    """No candidate ran. The message has the most common error."""


@dataclass(frozen=True, kw_only=True, slots=True)
class VotedAnswer:
    sql: str
    execution: Execution
    agreeing: int
    """Number of candidates with the same result."""
    ran: int
    """Number of candidates that ran."""
    candidates: int


def choose(
    completions: Sequence[Completion],
    *,
    task: SqlTask,
    voter: str,
    reward: RewardConfig,
    executors: ExecutorPool,
    opened: str = "",
) -> VotedAnswer:
    """The chosen answer to the task's question. Its gold queries are not read. `opened` is the beginning of the answer
    in the prompt (Prompt.opened). Raises NoAnswer.
    """
    sqls = [extract(opened + completion.text, reward.format).sql or "" for completion in completions]
    acts = [sql for sql in sqls if act_of(sql) != "sql"]
    if 2 * len(acts) > len(sqls):
        raise NoAnswer(
            f"{len(acts)} of {len(sqls)} candidates ask back or decline: {max(acts, key=acts.count)[:200]!r}"
        )
    written = list(dict.fromkeys(sql for sql in sqls if sql))
    if not written:
        raise NoAnswer(f"none of {len(sqls)} candidates holds a query; the first said: {completions[0].text[:200]!r}")
    # The present, and one for all candidates: a question about today is not about the day that rewards take for it.
    budget = reward.execution.budget.model_copy(update={"clock": PRESENT})
    queries = [Query(database=task.databases[0], sql=sql, budget=budget, dialect=task.dialect) for sql in written]
    results = dict(zip(written, executors.run(queries), strict=True))
    candidates = executed_candidates(sqls, results, task=task, logprobs=[one.logprob for one in completions])
    ran = [candidate for candidate in candidates if not candidate.failed]
    if not ran:
        first = results[written[0]]
        raise NoAnswer(f"none of {len(sqls)} candidates ran; {written[0]!r} failed: {first.error}")
    rows = {one.index: results[one.sql].rows for one in ran}
    winner = candidates[VOTERS[voter](candidates, Context(question=task.question, rows=rows))]
    return VotedAnswer(
        sql=winner.sql,
        execution=results[winner.sql],
        agreeing=sum(one.digest == winner.digest for one in ran),
        ran=len(ran),
        candidates=len(candidates),
    )
