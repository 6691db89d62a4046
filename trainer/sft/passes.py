"""The forward and backward passes of an SFT step. They become smaller when memory runs out. Imports torch."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property, partial

import torch
import torch.distributed as dist

from conf.schema.learner import LearnerConfig
from trainer.batch.pass_limit import PassTrial, choose_budget
from trainer.learner.backend import can_drop_gradients, drop_gradients
from trainer.learner.memory import diagnose_passes, read_peak, run_if_it_fits, simulate_later_step
from trainer.learner.packing import PackedBatch
from trainer.learner.passes import Passes
from trainer.learner.policy import Policy
from trainer.learner.spec import PassTooLarge
from trainer.learner.state import find_optimizer_state
from trainer.learner.update import PackedUpdate, Update, all_reduce
from trainer.loss.losses import LossTotals
from trainer.sft.example import Example
from trainer.sft.packing import Packing, divide_step, list_sequences, packed
from trainer.sft.progress import LoweredLimit, MemoryChannel
from trainer.sft.shards import Shards


class SftPasses:
    """Computes the gradients of `policy` on a device ("cpu" or "cuda")."""

    def __init__(
        self, policy: Policy, learner: LearnerConfig, packing: Packing, device: str, channel: MemoryChannel
    ) -> None:
        self._policy, self._learner, self._packing, self._device = policy, learner, packing, device
        self._limit, self._send = channel.limit, channel.send

    def accumulate(self, examples: Sequence[Example]) -> tuple[torch.Tensor, int]:
        """Computes the gradient of the mean cross-entropy of the answer tokens. Returns that loss, and the number of
        these tokens. Raises SequenceTooLong, SequenceDoesNotFit.
        """
        batches, loss = self._fit(examples, self._backward)
        return loss, _count_answer_tokens(batches)

    def try_largest(self, steps: Sequence[Sequence[Example]], optimizer: torch.optim.Optimizer) -> None:
        """Computes the step with the longest example and the one with the most tokens, and sends the peak of memory.
        It changes neither weights, optimizer nor random state. Raises SequenceTooLong, SequenceDoesNotFit.
        """
        weights = [weight for group in optimizer.param_groups for weight in group["params"]]

        def backward(batches: Sequence[PackedBatch]) -> torch.Tensor:
            with simulate_later_step(optimizer.state, weights, self._device):
                return self._backward(batches)

        tokens = peak_bytes = 0
        for examples in (max(steps, key=_find_longest), max(steps, key=_count_tokens)):
            batches, _ = self._fit(examples, backward)
            self._policy.zero_grad()
            tokens = max(tokens, *(batch.forwarded for batch in batches))
            peak_bytes = max(peak_bytes, read_peak(self._device))
        self._send(PassTrial(tokens=tokens, peak_bytes=peak_bytes, limit=self._limit))

    def _fit(
        self, examples: Sequence[Example], backward: Callable[[Sequence[PackedBatch]], torch.Tensor]
    ) -> tuple[list[PackedBatch], torch.Tensor]:
        longest, before = _find_longest(examples), self._limit
        while True:
            budget = choose_budget(self._learner.micro_batch_tokens, self._limit, longest=longest)
            batches = packed(examples, self._packing, budget=budget)
            loss = run_if_it_fits(partial(backward, batches))
            if loss is not None:
                break
            self._policy.zero_grad()
            error = diagnose_passes(batches, longest=longest)
            if not isinstance(error, PassTooLarge):
                raise error
            self._limit = error.limit
        if self._limit is not None and self._limit != before:
            self._send(LoweredLimit(tokens=self._limit))
        return batches, loss

    def _backward(self, batches: Sequence[PackedBatch]) -> torch.Tensor:
        tokens = _count_answer_tokens(batches)
        total = torch.zeros((), device=self._device)
        for batch in batches:
            with torch.autocast(self._device, dtype=torch.bfloat16, enabled=self._learner.dtype == "bfloat16"):
                logprobs, _ = self._policy(batch.to(self._device))
            loss = -logprobs.sum() / tokens
            loss.backward()
            total += loss.detach()
        return total


class RankPasses:
    """`SftPasses` for one of several ranks, which computes its part of each step. Every method is collective, and
    raises PassTooLarge where the ranks must start again with smaller passes (trainer/learner/passes.py).
    """

    def __init__(self, shards: Shards, channel: MemoryChannel) -> None:
        self._shards, self._spec, self._send = shards, shards.spec, channel.send

    @cached_property
    def _passes(self) -> Passes:
        return Passes(self._spec, self._shards.engine)  # which starts with the trainer's optimizer

    def accumulate(self, examples: Sequence[Example]) -> tuple[torch.Tensor, int]:
        """`examples` are those of the whole step, and so are the loss and the tokens."""
        part, own = self._fit(examples, self._backward)
        loss = all_reduce(own, dist.ReduceOp.SUM, self._spec.device)
        return loss.to(self._spec.device), int(part.tokens)

    def try_largest(self, steps: Sequence[Sequence[Example]], optimizer: torch.optim.Optimizer) -> None:
        engine, device = self._shards.engine, self._spec.device

        def measure_peak(part: PackedUpdate) -> torch.Tensor:
            with simulate_later_step(*find_optimizer_state(engine, self._spec), device):
                self._backward(replace(part, own=0))
            return torch.tensor([read_peak(device), max(batch.forwarded for batch in part.batches)])

        largest = (max(steps, key=_find_longest), max(steps, key=_count_tokens))
        peaks = torch.stack([self._fit(examples, measure_peak)[1] for examples in largest])
        if can_drop_gradients(engine):  # otherwise the first step adds its gradient to these zeros
            drop_gradients(engine)
        peak_bytes, tokens = all_reduce(peaks.amax(0), dist.ReduceOp.MAX, device).tolist()
        self._send(PassTrial(tokens=tokens, peak_bytes=peak_bytes, limit=self._passes.limit))

    def _fit(
        self, examples: Sequence[Example], backward: Callable[[PackedUpdate], torch.Tensor]
    ) -> tuple[PackedUpdate, torch.Tensor]:
        packing, before = self._spec.learner.packing, self._passes.limit
        own = list_sequences(divide_step(examples, packing, self._shards.ranks)[self._shards.rank], packing)

        def pack() -> Update:
            part = self._passes.pack(own)
            counts = {"sequences": part.sequences, "tokens": part.tokens, "step_tokens": part.tokens}
            return Update(packed=part, totals=LossTotals(**counts, completion_budget=self._spec.completion_budget))

        update, result = self._passes.fit(pack, lambda update: backward(update.packed))
        if self._passes.limit is not None and self._passes.limit != before:
            self._send(LoweredLimit(tokens=self._passes.limit))
        return update.packed, result

    def _backward(self, part: PackedUpdate) -> torch.Tensor:
        """Returns this rank's part of the step's loss."""
        engine, device = self._shards.engine, self._spec.device
        total = torch.zeros((), device=device)
        for number, batch in enumerate(part.batches):
            with torch.autocast(device, dtype=torch.bfloat16, enabled=self._spec.autocast):
                logprobs, _ = engine(batch=batch)
            weight = 1 / part.tokens if number < part.own else 0.0
            loss = -logprobs.sum() * weight
            # DeepSpeed takes the mean over ranks, and the tokens are those of all ranks already.
            engine.backward(loss * self._shards.ranks, scale_wrt_gas=False)
            total += loss.detach()
        return total


def _find_longest(examples: Sequence[Example]) -> int:
    return max(len(example.input_ids) for example in examples)


def _count_tokens(examples: Sequence[Example]) -> int:
    return sum(len(example.input_ids) for example in examples)


def _count_answer_tokens(batches: Sequence[PackedBatch]) -> int:
    return sum(len(batch.sequence) for batch in batches)
