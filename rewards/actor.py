"""The Ray actor with one Scorer and its executors, and the client's handle to it.

It handles one call at a time, in order, and answers questions about its progress meanwhile. rewards/client.py decides
what it gets, and rewards/replica.py how long it may make no progress. The executors end with the actor's process,
however it ends, because their stdin closes.
"""

import itertools
import logging
from collections.abc import Sequence
from contextlib import ExitStack
from typing import Any

import ray

from conf.garbage import postpone_full_collections
from conf.schema.reward import RewardConfig
from rewards.builder import open_scorer
from rewards.carriers import ScoreRequest
from rewards.components.memory.trace import VerifiedTrace
from rewards.ray_calls import CallErrors, answer
from rewards.ray_nodes import choose_scoring_nodes, keep_preferred, near_options, select_nodes
from rewards.replica import ActorCannotStart, ActorFailed, ActorGone, PortFactory, Reply
from rewards.same_code import check_same_code

logger = logging.getLogger(__name__)

ERRORS = CallErrors(failed=ActorFailed, not_started=ActorCannotStart, lost=ActorGone)
WATCHED = "watched"
"""Concurrency group of the calls that are answered while another call runs."""
OPTIONS = {"num_cpus": 0, "concurrency_groups": {WATCHED: 1}}


class RewardActor:
    """The class that Ray wraps."""

    def __init__(self, config: RewardConfig) -> None:
        check_same_code()
        self._resources = ExitStack()
        with postpone_full_collections():  # an embedder imports torch
            self._scorer = self._resources.enter_context(open_scorer(config))

    def score_batch(self, requests: Sequence[ScoreRequest]) -> Reply:
        """Scores several groups. The caller sees every exception from here as ActorFailed."""
        results = self._scorer.score_batch(requests)
        return Reply(results=results, verified=self._scorer.take_verified(), stats=self._scorer.stats())

    def progress(self) -> int:
        """See Scorer.progress. Ray runs it during another call, in the concurrency group WATCHED."""
        return self._scorer.progress()

    def remember(self, traces: Sequence[VerifiedTrace]) -> list[VerifiedTrace]:
        """Adds verified traces to the memory. Returns those that the memory has kept, in order."""
        self._scorer.remember(traces)
        return self._scorer.held(traces)

    def save(self, path: str) -> bool:
        """Writes the memory to a file. Returns False, and writes nothing, when the component is off."""
        return self._scorer.save(path)

    def load(self, path: str) -> None:
        """Replaces the memory by the contents of a file. Does nothing when the component is off."""
        self._scorer.load(path)

    def close(self) -> None:
        """Ends the executors."""
        self._resources.close()


def ray_actors(config: RewardConfig) -> PortFactory:
    """Makes reward actors. Ray must be initialised."""
    made = itertools.count()
    return lambda: RayActorPort(config, replaces=next(made) >= config.server.actors)


def _place(config: RewardConfig, *, replaces: bool) -> dict[str, Any]:
    """Options that choose the actor's machine. They are made for each actor, since machines come and go."""
    embedder = config.memory.embedder
    device = embedder.device if embedder.type in ("transformers", "sentence_transformers") else "cpu"
    wants_gpu = config.memory.enabled and (device != "cpu" or embedder.type == "vllm")
    living = {node["NodeID"]: node for node in ray.nodes() if node["Alive"]}
    chosen = choose_scoring_nodes(list(living.values()), gpu=wants_gpu)
    if not replaces:  # the job's own machine may be the one that was lost
        chosen = keep_preferred(chosen)
    if wants_gpu and device == "auto" and not any(living[one]["Resources"].get("GPU") for one in chosen):
        logger.warning(
            "no machine with a GPU sees the databases, so the memory reward may embed on a CPU, which is slow: share "
            "them with one, or set reward.memory.value=by_question"
        )
    return select_nodes(chosen) if 0 < len(chosen) < len(living) else near_options()


class RayActorPort:
    """The driver's handle to one actor. The process starts at once, and the first call waits until it is ready."""

    def __init__(self, config: RewardConfig, *, replaces: bool = False) -> None:
        actor: Any = ray.remote(**OPTIONS, **_place(config, replaces=replaces))(RewardActor).remote(config)
        self._actor = actor
        self._progress = actor.progress.options(concurrency_group=WATCHED)
        self._methods = {
            "score_batch": actor.score_batch,
            "remember": actor.remember,
            "save": actor.save,
            "load": actor.load,
            "close": actor.close,
        }

    async def call(self, method: str, *arguments: object) -> Any:
        return await _answer(self._methods[method], *arguments)

    async def progress(self) -> int:
        return int(await _answer(self._progress))

    def kill(self) -> None:
        if ray.is_initialized():
            ray.kill(self._actor, no_restart=True)


async def _answer(method: Any, *arguments: object) -> Any:
    """The result of an actor's method."""
    if not ray.is_initialized():
        raise ActorGone("Ray has been shut down")
    return await answer(method.remote(*arguments), ERRORS)
