"""The SFT stage in the actor that hosts it. trainer/sft/task.py is the driver's side, and shows their messages."""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any

from conf.imports import hide_module, import_for_text
from conf.schema.root import TrainConfig
from records.heldout import Evaluated
from rewards.same_code import check_same_code
from rollout.tasks import TaskSet
from rollout.weights.handle import Incarnation
from rollout.weights.transport import sends_adapters
from trainer.learner.allocator import set_up_allocator
from trainer.sft.progress import MemoryChannel
from trainer.weights.sender import WeightSender
from trainer.workers.services import can_expand_segments, weight_sender

if TYPE_CHECKING:
    from transformers import PreTrainedModel

    from trainer.learner.storage import HostCopies


@dataclass(frozen=True, kw_only=True, slots=True)
class Due:
    """The process is waiting for an evaluation."""

    step: int
    base: Path
    """Folder of the starting model, with its tokenizer."""


def import_stage() -> Callable[..., Any]:
    """Imports the stage with its libraries. Returns `trainer.sft.stage.tune`."""
    with import_for_text(), hide_module("wandb"):  # TRL would import it, for most of a second
        from trainer.sft.stage import tune
    return tune


class SftProcess:
    """Runs the stage in a thread of the actor that hosts it."""

    def __init__(self, config: TrainConfig, tasks: TaskSet, name: str, pass_limit: int | None = None) -> None:
        check_same_code()
        if config.cluster.accelerator == "gpu":
            set_up_allocator(expandable=can_expand_segments(config))
        tune = import_stage()
        self._config = config
        self._model: PreTrainedModel | None = None
        self._base = Path()
        self._sender: WeightSender | None = None
        self._on_host: HostCopies | None = None
        self._messages: SimpleQueue[Any] = SimpleQueue()
        self._accuracies: SimpleQueue[Evaluated] = SimpleQueue()
        thread = ThreadPoolExecutor(1, thread_name_prefix="SFT")
        alone = hide_module("deepspeed")(tune)  # accelerate would import it, only to ask whether it wraps the model
        memory = MemoryChannel(send=self._messages.put, limit=pass_limit, tries_largest=config.tries_largest_pass)
        self._policy = thread.submit(
            alone, config, tasks, self._messages.put, self._evaluated, name=name, memory=memory
        )
        self._policy.add_done_callback(lambda _: self._messages.put(None))
        thread.shutdown(wait=False)  # so that it ends with the stage, and its OpenMP threads with it

    def next(self, accuracy: Evaluated | None = None) -> Any:
        """The next SftProgress, Due, LoweredLimit or PassTrial, and at the end the policy's folder. `accuracy` is the
        result of the requested evaluation.

        Raises the stage's QuorumError.
        """
        if accuracy is not None:
            self._accuracies.put(accuracy)
        message = self._messages.get()
        return self._policy.result().folder.resolve() if message is None else message

    def publish(self, version: int, engines: Sequence[Incarnation]) -> Any:
        """Offers the weights to the engines while the thread waits for their accuracy."""
        from trainer.learner.adapters import gathered_adapters, publish_adapters
        from trainer.learner.policy import gathered_weights

        assert self._model is not None, "only an evaluation that is due asks for weights"
        if self._sender is None:
            self._sender = weight_sender(self._config)()
        if sends_adapters(self._config):
            adapters = gathered_adapters(self._model, self._base, sharded=False)
            return publish_adapters(self._sender, adapters, version, model=self._model, folder=str(self._base))
        # Every engine starts with the frozen weights, from the same folder as the stage.
        weights = gathered_weights(self._model, sharded=False, frozen=not self._config.sft_frozen[0])
        return self._sender.publish(weights, version, engines=engines)

    def close(self) -> None:
        """Frees the published weights, after the stage has ended."""
        if self._sender is not None:
            self._sender.close()

    def _evaluated(self, model: "PreTrainedModel", base: Path, step: int) -> Evaluated:
        from trainer.learner.storage import HostCopies

        self._model, self._base = model, base.resolve()
        if self._config.learner_sleeps:
            self._on_host = self._on_host or HostCopies(model, "cuda")
            self._on_host.sleep()
        if self._config.shares_gpu:
            import torch

            torch.cuda.empty_cache()  # the step's gradients are gone, and the engines may need their room
        self._messages.put(Due(step=step, base=self._base))
        accuracy = self._accuracies.get()
        if self._on_host:
            self._on_host.wake()
        return accuracy
