"""Runs the SFT stage in an actor, watches it, and measures its policy now and then. The actor and the engines may go on
into GRPO (trainer/workers/kept_processes.py).

The driver asks the process for one message after the other. For an evaluation, the process publishes its weights as the
learner does, and waits for the accuracy:

    driver                  process                       engines
      next()        ->      trains ... SftProgress
      next()        ->      trains ... Due(step 50)
      publish(50)   ->      weights                  ->   load them
      held-out prompts                               ->   greedy answers, which are scored
      next(answers) ->      trains on, or ends
"""

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import ray

from conf.errors import QuorumError
from conf.schema.root import TrainConfig
from records.heldout import Evaluated
from rewards.ray_calls import CallErrors, answer
from rollout.episodes import Episodes
from rollout.placement import place_rank
from rollout.processor import training_environment
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.tokenizer import open_tokenizer
from rollout.tasks import TaskSet
from rollout.tasks.check import check_prompts
from rollout.tasks.records import evenly_spaced
from rollout.weights.handle import Incarnation
from rollout.weights.transport import nccl_environment
from trainer.batch.pass_limit import PassTrial
from trainer.evaluation.evaluate import GreedyAnswer, evaluate, nothing_scored, record_answers
from trainer.learner.actor import LearnerActor, import_rank
from trainer.learner.saved_limit import SavedLimit
from trainer.sft.cache import may_hold
from trainer.sft.process import Due, SftProcess, import_stage
from trainer.sft.progress import LoweredLimit, SftProgress
from trainer.workers.hosts import sft_resources
from trainer.workers.kept_processes import find_kept
from trainer.workers.services import Measured, open_measured

logger = logging.getLogger(__name__)


class SftLost(QuorumError):
    """The SFT stage's process ended, or reported nothing for sft.stall_timeout_s."""


_OUT_OF_MEMORY = re.compile(r"out of memory|low on memory|OOM|SIGKILL")
"""Ray's words for a process that was ended by its memory monitor or by the kernel."""
_ERRORS = CallErrors(own=QuorumError, failed=SftLost, not_started=SftLost, lost=SftLost)


def show(progress: SftProgress | PassTrial) -> None:
    """Logs the progress after each tenth of the steps, every few minutes, and at every evaluation."""
    if isinstance(progress, PassTrial):
        logger.info(f"SFT's largest pass, of {progress.tokens} tokens, fits")
        return
    done = f"SFT step {progress.step}/{progress.steps}"
    if progress.greedy_ex is not None:
        found = progress.heldout
        count = f" ({len(found.right)} of {len(found.verdicts)})" if found else ""
        logger.info(f"{done}  greedy EX {100 * progress.greedy_ex:.1f} %{count}")
    elif progress.ends_tenth or progress.by_time:
        logger.info(f"{done}  loss {progress.loss:.3f}")


def prepare_stage(config: TrainConfig, *, searches: bool) -> None:
    """Lets the stage's process import its libraries while the driver works, where a run keeps its processes."""
    if (kept := find_kept()) is not None:
        # A stage that is found in the cache needs no TRL, but a search leaves time for it.
        kept.prepare_trainer(import_stage if searches or not may_hold(Path(config.sft.cache)) else import_rank)


async def fine_tuned(
    config: TrainConfig,
    tasks: TaskSet,
    record: Callable[[SftProgress | PassTrial], None] = show,
    *,
    name: str,
    whole: bool = False,
) -> Path:
    """The fine-tuned policy's folder, made now or found in the cache. `record` receives the progress of the stage.

    `name`: the stage's folder in the cache. `whole`: also report the progress if the policy is in the cache. Raises the
    QuorumError of the stage, and SftLost.
    """
    # Looked up here: a resumed run need not wait until another process has imported what SFT needs.
    folder = Path(config.sft.cache) / name
    if folder.is_dir() and not whole:
        return folder.resolve()
    if (kept := find_kept()) is not None:
        await kept.check_trainer()
    try:
        with _open_process(config) as process:
            return await _run_stage(process, config, tasks, record, name)
    except SftLost as error:
        if _OUT_OF_MEMORY.search(str(error)) is None:
            raise
        tokens = config.learner.micro_batch_tokens
        raise SftLost(
            f"the SFT stage ran out of memory: lower learner.micro_batch_tokens={tokens}; the same command goes on from"
            " its last checkpoint"
        ) from error


_WHO = "the SFT stage"


@contextmanager
def _open_process(config: TrainConfig) -> Iterator[Any]:
    """A `LearnerActor`. A kept one is dismissed after the block, or ends with a run that the block's error ends."""
    kept = find_kept()
    if kept is not None and (process := kept.start_trainer()) is not None:
        yield process
        process.dismiss.options(num_returns=0).remote()
        return
    options = _options(config) | place_rank(0)
    process = ray.remote(LearnerActor).options(**options).remote()
    try:
        yield process
    finally:
        ray.kill(process, no_restart=True)


async def _run_stage(
    process: Any, config: TrainConfig, tasks: TaskSet, record: Callable[[SftProgress | PassTrial], None], name: str
) -> Path:
    limit = SavedLimit(config, "SFT")
    hosted = process.host.remote(SftProcess, config, tasks, name, limit.read())

    async def ask(accuracy: Evaluated | None) -> Any:
        await hosted
        message = await process.ask_guest.remote(SftProcess.next, accuracy)
        while isinstance(message, LoweredLimit | PassTrial):
            if isinstance(message, LoweredLimit):
                limit.lower(message.tokens)
            else:
                record(message)
            message = await process.ask_guest.remote(SftProcess.next, None)
        return message

    def publish(version: int, engines: Sequence[Incarnation]) -> Awaitable[Any]:
        return answer(process.ask_guest.remote(SftProcess.publish, version, engines), _ERRORS, who=_WHO)

    async with AsyncExitStack() as opened:
        measure = partial(_Accuracy(config, tasks, opened).of, publish=publish)
        policy = await watched(ask, record, measure, limit_s=config.sft.stall_timeout_s)
        if (kept := find_kept()) is not None:
            kept.hold_engines()
        return policy


def _options(config: TrainConfig) -> dict[str, Any]:
    cluster = config.cluster
    local, adapters = cluster.address is None, config.learner.lora.rank > 0
    variables = {
        **(training_environment(local=local, adapters=adapters) if cluster.accelerator == "cpu" else {}),
        **nccl_environment(cluster),
        "OMP_NUM_THREADS": str(config.sft.threads),
        "TOKENIZERS_PARALLELISM": "false",
    }
    needs = sft_resources(config)
    # Ray would begin a lost process again, silently and from its start.
    return {
        "num_cpus": needs["CPU"],
        "num_gpus": needs["GPU"],
        "runtime_env": {"env_vars": variables},
        "max_restarts": 0,
    }


async def watched(
    ask: Callable[[Evaluated | None], Awaitable[SftProgress | Due | Path]],
    record: Callable[[SftProgress], None],
    measure: Callable[[Due], Awaitable[Evaluated]],
    *,
    limit_s: float,
) -> Path:
    """Asks for messages until the last one, which is the folder. `ask` returns the next message and takes the accuracy
    that was requested. Raises SftLost after `limit_s` without a message.
    """
    accuracy: Evaluated | None = None
    while True:
        try:
            message = await asyncio.wait_for(answer(ask(accuracy), _ERRORS, who=_WHO, doing="training"), limit_s)
        except TimeoutError:
            raise SftLost(
                f"the SFT stage reported nothing for sft.stall_timeout_s={limit_s:g}: it hangs, is slower than "
                "that, or the cluster lacks a CPU or GPU for it"
            ) from None
        if isinstance(message, Path):
            return message
        accuracy = None
        if isinstance(message, Due):
            accuracy = await measure(message)
        else:
            record(message)


class _Accuracy:
    """The accuracy of greedy answers to held-out questions. Its engines start with the first evaluation."""

    def __init__(self, config: TrainConfig, tasks: TaskSet, opened: AsyncExitStack) -> None:
        self._config = config
        self._tasks = evenly_spaced(tasks.heldout, config.evaluation.tasks)
        self._opened = opened
        self._services: Measured | None = None

    async def of(self, due: Due, publish: Callable[[int, Sequence[Incarnation]], Awaitable[Any]]) -> Evaluated:
        """Raises QuorumError when no answer could be scored, or the infrastructure lost too many."""
        config = self._config
        if self._services is None:
            renderer = DialogRenderer(config.prompt, open_tokenizer(due.base))
            self._prompts, _ = check_prompts(self._tasks, renderer.render)
            self._services = await self._opened.enter_async_context(open_measured(config, due.base))
        pool = self._services.pool
        if due.step:  # before, the engines have the weights that they started with
            await pool.publish(publish(due.step, pool.engines))
        answers: list[GreedyAnswer] = []
        metrics = await evaluate(
            self._prompts,
            episodes=Episodes(pool, self._services.multi_turn),
            scoring=self._services.verdicts,
            config=config.evaluation.model_copy(update={"n": 0}),
            sampling=config.rollout.sampling,
            answers=answers,
            max_unscorable_share=config.reward.max_unscorable_share,
        )
        if config.engines_sleep:
            await pool.sleep()
        nothing = nothing_scored(metrics)
        if nothing is not None:
            raise SftLost(f"SFT step {due.step}: {nothing}; the same command goes on from the last checkpoint")
        if unscored := metrics["eval/tasks"] - metrics["eval/scored"]:
            logger.warning(f"SFT step {due.step}: {unscored:.0f} of {metrics['eval/tasks']:.0f} tasks are not scored")
        return record_answers(due.step, answers)
