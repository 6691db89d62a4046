"""Lets a trained agent play one episode about a question, and shows it turn by turn."""

import asyncio
import sys

from conf.schema.reward import PRESENT
from conf.schema.rollout import SamplingConfig
from conf.terminal import table, visible
from operate.ask.engine import LocalEngine
from operate.ask.model import AskedModel
from rewards.carriers import Answer, SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.query import Query
from rollout.carriers import Completion, Trajectory
from rollout.environments.builder import open_multi_turn
from rollout.episodes import Episodes
from rollout.prompt import PromptRenderer
from rollout.prompt.tokenizer import load_tokenizer

SHOWN_ROWS = 20
WIDTH = 110
"""Width of the result, characters."""


def show_episode(model: AskedModel, task: SqlTask, *, seed: int) -> int:
    """Prints the turns and the response. Returns 1 when the agent gave none. Raises QuorumError."""
    trajectory = played(model, task, seed=seed)
    for turn in trajectory.turns:
        sys.stdout.write(f"{visible(turn.completion.text.strip(), lines=True)}\n")
        if turn.observation:
            sys.stdout.write("".join(f"    {line}\n" for line in visible(turn.observation, lines=True).splitlines()))
    if trajectory.ended != "answered":
        sys.stdout.write(f"\nno response: {trajectory.error or trajectory.ended}\n")
        return 1
    sys.stdout.write(f"\n{visible(response(trajectory.answer), lines=True)}\n")
    if trajectory.answer.outcome == "sql":
        sys.stdout.writelines(f"{line}\n" for line in ("", *result(model, task, trajectory.answer.sql or "")))
    return 0


def result(model: AskedModel, task: SqlTask, sql: str) -> list[str]:
    """The first rows of the final query as lines, or its error."""
    budget = model.carried.budget.model_copy(update={"clock": PRESENT})
    with ExecutorPool(1) as pool:
        [found] = pool.run([Query(database=task.databases[0], sql=sql, budget=budget, dialect=task.dialect)])
    if found.status != "ok":
        return [visible(f"error: {found.error}")]
    return table(found.columns, found.rows[:SHOWN_ROWS], width=WIDTH) + [f"{len(found.rows)} rows"]


def response(answer: Answer) -> str:
    """The agent's response in words.

    >>> response(Answer(text="", outcome="unanswerable", missing="price"))
    'The database does not contain this: price'
    """
    if answer.outcome == "clarify":
        return f"{answer.message}\nWhat do you mean: {' or '.join(answer.options)}?".strip()
    if answer.outcome == "unanswerable":
        return f"The database does not contain this: {answer.missing}\n{answer.message}".strip()
    return answer.sql or ""


def played(model: AskedModel, task: SqlTask, *, seed: int) -> Trajectory:
    """One greedy episode with an engine in this process."""
    config, engine = model.carried, LocalEngine(model, seed=seed)
    prompt = PromptRenderer(config.prompt, load_tokenizer(model.policy)).render(task)
    engine.start()  # an episode would take a failed start for a lost turn

    class Alone:
        """The engine as the sampler of a single episode."""

        async def sample(
            self, prompt_ids: tuple[int, ...], *, id: str, n: int, sampling: SamplingConfig
        ) -> tuple[Completion, ...]:
            return engine.complete([prompt_ids], n=n, sampling=sampling)[0]

    budget = config.budget.model_copy(update={"clock": PRESENT})
    greedy = config.sampling.model_copy(update={"temperature": 0.0})
    with open_multi_turn(config.environment, budget, model.policy, thinking=config.prompt.thinking) as multi_turn:
        group = asyncio.run(Episodes(Alone(), multi_turn).group(prompt, id="ask", n=1, sampling=greedy))
    return group.trajectories[0]
