"""Worked episodes for an agent to imitate, made from the tasks themselves.

A script says what a good agent does: read the schema of the tables that matter, sometimes try the query, and give the
right response. Then the script is played in the run's environment, so the agent learns with the observations that it
will see. Some scripts contain a planted mistake, a query that fails. The agent reads it and its error as context, and
imitates only the correction.
"""

import asyncio
import random
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from conf.schema.root import TrainConfig
from rewards.carriers import Answer, SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.schema import fold
from rollout.environments.builder import Make, open_environment
from rollout.environments.calls import written
from rollout.environments.protocol import Text
from rollout.environments.tools import MOST_TABLES
from rollout.tasks.carriers import DataError, Dropped, WorkedEpisode
from trainer.sft.cache import seed_of

TRIES = 0.5
"""Share of scripts that try their query before they answer."""
MISTAKES = 0.3
"""Share of the tries that are preceded by a planted mistake."""
PLAYED_TOGETHER = 256
_WORD = re.compile(r"\w+")


@dataclass(frozen=True, kw_only=True, slots=True)
class Line:
    """What the agent says in one turn of a script."""

    text: str
    mistake: bool = False


def check_responses(tasks: Sequence[SqlTask], config: TrainConfig) -> None:
    """Raises DataError for tasks whose right response the run does not allow."""
    other = next((task for task in tasks if not task.needs_query and not task.dialog), None)
    if other is not None and config.environment.type == "none":
        raise DataError(f"task {other.id} expects a response other than a query: choose environment=sql_agent")
    act = next((task for task in tasks if not task.needs_query and task.dialog), None)
    if act is not None and config.prompt.template == "finer":
        raise DataError(
            f"task {act.id} expects a reply without SQL, which the prompt forbids: set prompt.template=dialog"
        )
    vague = next((task for task in tasks if task.meant), None)
    if vague is not None and not (config.environment.type == "sql_agent" and config.environment.interactive):
        raise DataError(
            f"task {vague.id} needs a user who answers: set environment=sql_agent environment.interactive=true"
        )


def worked_episodes(
    tasks: Sequence[SqlTask], config: TrainConfig
) -> tuple[dict[str, WorkedEpisode], tuple[Dropped, ...]]:
    """The episodes by task id, and the tasks whose script does not end with an answer. Nothing in a run without an
    agent, which imitates answers. Raises DataError when no script works.
    """
    if config.environment.type != "sql_agent":
        return {}, ()
    with open_environment(config.environment, config.reward.execution.budget) as make:
        assert make is not None
        # A script that needs more turns than the agent will have ends without an answer.
        most = config.environment.turns_of
        scripts = {task.id: tuple(script(task, seed_of(config)))[: most(task.difficulty)] for task in tasks}
        played = asyncio.run(_played(tasks, scripts, make))
    dropped = [
        Dropped(id=id, reason="episode fails", detail=found) for id, found in played.items() if isinstance(found, str)
    ]
    if dropped and len(dropped) == len(tasks):
        raise DataError(f"no worked episode ends with an answer; first: task {dropped[0].id}: {dropped[0].detail}")
    return {id: found for id, found in played.items() if isinstance(found, WorkedEpisode)}, tuple(dropped)


def script(task: SqlTask, seed: int) -> Iterator[Line]:
    """What a good agent says, turn by turn. It depends only on the task and the seed."""
    expected = task.expected
    if expected is not None and expected.outcome != "sql":
        yield _look(expected.tables or _tables(task))
        said = {"options": list(expected.options)} if expected.outcome == "clarify" else {"missing": expected.missing}
        yield Line(text=written("final_answer", {"outcome": expected.outcome, **said}))
        return
    sql, rng = task.gold_sqls[0], random.Random(f"script/{seed}/{task.id}")
    columns = sorted(dialect_of(task).columns_read(task.databases[0], sql) or ())
    # A query such as count(*) reads no column.
    yield _look(tuple(dict.fromkeys(table for table, _ in columns)) or _tables(task, sql))
    if expected is not None and task.meant:
        yield Line(text=written("final_answer", {"outcome": "clarify", "options": sorted(expected.options)}))
    if rng.random() < TRIES:
        wrong = misspelt(sql, rng.choice(columns)[1]) if columns and rng.random() < MISTAKES else sql
        if wrong != sql:
            yield Line(text=written("execute_sql", {"sql": wrong}), mistake=True)
        yield Line(text=written("execute_sql", {"sql": sql}))
    yield Line(text=written("final_answer", {"outcome": "sql", "sql": sql}))


def _look(tables: Sequence[str]) -> Line:
    return Line(text=written("get_table_schema", {"tables": list(tables[:MOST_TABLES])}))


def _tables(task: SqlTask, sql: str | None = None) -> tuple[str, ...]:
    """The tables of the database, or those that a query names, if it names any."""
    dialect = dialect_of(task)
    names = tuple(table.name for table in dialect.schema(task.databases[0]).tables)
    words = set(_WORD.findall(fold(sql or "")))
    return tuple(name for name in names if fold(name) in words) or names


def misspelt(sql: str, column: str) -> str:
    """The query with a name that does not exist. Without the name, the query stays as it is.

    >>> misspelt("SELECT Age FROM dog", "age")
    'SELECT Age_value FROM dog'
    """
    return re.sub(rf"\b{re.escape(column)}\b", lambda found: f"{found[0]}_value", sql, count=1, flags=re.IGNORECASE)


async def _played(
    tasks: Sequence[SqlTask], scripts: Mapping[str, Sequence[Line]], make: Make
) -> dict[str, WorkedEpisode | str]:
    """For each task its episode, or why there is none."""
    found: dict[str, WorkedEpisode | str] = {}
    for start in range(0, len(tasks), PLAYED_TOGETHER):
        part = tasks[start : start + PLAYED_TOGETHER]
        episodes = await asyncio.gather(*(_play(task, scripts[task.id], make) for task in part))
        found |= {task.id: episode for task, episode in zip(part, episodes, strict=True)}
    return found


async def _play(task: SqlTask, lines: Sequence[Line], make: Make) -> WorkedEpisode | str:
    environment, observed = make(), []
    await environment.open(task)
    try:
        for line in lines:
            reply = await environment.step(Text(text=line.text))
            if isinstance(reply, Answer):
                break
            observed.append(reply.content)
        else:
            return f"the environment accepted no answer; its last words: {observed[-1][:200]}"
    finally:
        await environment.close()
    return WorkedEpisode(
        said=tuple(line.text for line in lines),
        observed=tuple(observed),
        mistakes=frozenset(place for place, line in enumerate(lines) if line.mistake),
    )
