"""Worked episodes for an agent to imitate, made from the tasks themselves.

A script (trainer/sft/scripts.py) is played in the run's environment, so the agent learns with the observations that it
will see.
"""

import asyncio
from collections.abc import Iterator, Mapping, Sequence

from conf.schema.rollout import SPACED
from conf.schema.root import TrainConfig
from rewards.carriers import Answer, SqlTask
from rollout.environments.builder import Make, open_environment
from rollout.environments.protocol import Text
from rollout.tasks.carriers import DataError, Dropped, WorkedEpisode
from trainer.checks.allowed_responses import check_responses
from trainer.sft.cache import seed_of
from trainer.sft.scripts import Line, draft_script, misspelt, script

__all__ = ["Line", "check_responses", "misspelt", "script", "worked_episodes"]

PLAYED_TOGETHER = 256


def worked_episodes(
    tasks: Sequence[SqlTask], config: TrainConfig
) -> tuple[dict[str, WorkedEpisode], tuple[Dropped, ...]]:
    """The episodes by task id, and the tasks whose script does not end with an answer. Nothing in a run without an
    agent, which imitates answers. Raises DataError when no script works.
    """
    if config.environment.type != "sql_agent":
        return {}, ()
    by_id, lower = {task.id: task for task in tasks}, config.environment.schema_format in SPACED

    def write(task: SqlTask) -> Iterator[Line]:
        if config.sft.scripts == "direct":
            return script(task, seed_of(config))
        twin = by_id.get(task.expected.twin or "") if task.expected else None
        return draft_script(task, twin, seed_of(config), lower=lower)

    with open_environment(config.environment, config.reward.execution.budget) as make:
        assert make is not None
        # A script that needs more turns than the agent will have ends without an answer.
        most = config.environment.turns_of
        scripts = {task.id: tuple(write(task))[: most(task.difficulty)] for task in tasks}
        played = asyncio.run(_played(tasks, scripts, make))
    dropped = [
        Dropped(id=id, reason="episode fails", detail=found) for id, found in played.items() if isinstance(found, str)
    ]
    if dropped and len(dropped) == len(tasks):
        raise DataError(f"no worked episode ends with an answer; first: task {dropped[0].id}: {dropped[0].detail}")
    return {id: found for id, found in played.items() if isinstance(found, WorkedEpisode)}, tuple(dropped)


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
