"""Samples completions with an engine in this process, which starts with the first prompt."""

import os
import time
import warnings
from collections.abc import Sequence
from itertools import count
from typing import TYPE_CHECKING

from conf.errors import QuorumError
from conf.installation import check_engines
from conf.schema.rollout import SamplingConfig
from operate.ask.model import AskedModel
from rollout.carriers import Completion
from rollout.port import EngineSpec, GenerationRequest
from rollout.vllm_backend import environment

if TYPE_CHECKING:
    from rollout.engine import RolloutEngine

LIMIT_S = 600.0
"""Longest wait for the candidates of the next question, seconds."""


class GenerationStalled(QuorumError):
    """The engine did not finish in time."""


class LocalEngine:
    """Make it before anything imports torch, as loading a tokenizer does: torch reads its number of threads and its log
    level only once. Not thread-safe.
    """

    def __init__(self, model: AskedModel, *, seed: int) -> None:
        """Raises InstallationBroken."""
        check_engines(model.accelerator)
        os.environ.update(environment(model.engine, model.accelerator))
        # PYTHONWARNINGS among them comes too late for this interpreter.
        warnings.filterwarnings("ignore", category=FutureWarning)
        self._spec = EngineSpec(
            model=str(model.policy.resolve()),
            engine=model.engine,
            max_model_len=model.length,
            seed=seed,
            accelerator=model.accelerator,
            weight_transfer="shared_memory" if model.accelerator == "cpu" else "ipc",
        )
        self._engine: RolloutEngine | None = None
        self._numbers = count()

    def start(self) -> "RolloutEngine":
        """The running engine. Raises RolloutError."""
        from rollout.engine import RolloutEngine  # it imports torch

        if self._engine is None:
            self._engine = RolloutEngine(self._spec)
        return self._engine

    def complete(
        self, prompts: Sequence[tuple[int, ...]], *, n: int, sampling: SamplingConfig
    ) -> list[tuple[Completion, ...]]:
        """See `Completer`. Raises RolloutError, GenerationStalled."""
        engine = self.start()
        ids = [f"ask-{next(self._numbers)}" for _ in prompts]
        done: dict[str, tuple[Completion, ...]] = {}
        try:
            for id, prompt in zip(ids, prompts, strict=True):
                engine.add(GenerationRequest(id=id, prompt_ids=prompt, n=n, sampling=sampling))
            limit = time.monotonic() + LIMIT_S
            while len(done) < len(ids):
                for group in engine.step():
                    done[group.id], limit = group.completions, time.monotonic() + LIMIT_S
                if time.monotonic() > limit:
                    raise GenerationStalled(f"{n} candidates were not finished within {LIMIT_S:.0f} s")
        except QuorumError:
            engine.abort([id for id in ids if id not in done])  # the next call must not get them
            raise
        return [done[id] for id in ids]
