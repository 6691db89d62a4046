"""How large a forward pass may be after memory has run out, and the largest pass that settings allow. Pure.

The limit never refuses a sequence: an update with a longer one gets passes of that sequence's length.
"""

import random
from dataclasses import dataclass

from trainer.batch.sequences import TrainingSequence


@dataclass(frozen=True, kw_only=True, slots=True)
class PassTrial:
    """The result of trying the largest pass.

    >>> trial = PassTrial(tokens=16384, peak_bytes=20 * 2**30, limit=None)
    """

    tokens: int
    """Size of the pass that fitted."""
    peak_bytes: int
    """Most GPU memory in tensors during it, with the optimizer's state; 0 on a CPU."""
    limit: int | None
    """The limit of a pass in tokens, if memory has run out."""


def choose_budget(setting: int, limit: int | None, *, longest: int) -> int:
    """Most tokens in a pass. `setting` is learner.micro_batch_tokens, and `longest` the longest sequence."""
    if limit is None:
        return setting
    return min(setting, max(limit, longest))


def halve_limit(largest_pass: int, *, longest: int) -> int | None:
    """The limit after passes of up to `largest_pass` tokens did not fit. None if no pass can be smaller."""
    if largest_pass <= longest:
        return None
    return largest_pass // 2


def fill_pass(
    *,
    budget: int,
    prompt_tokens: int,
    completion_tokens: int,
    groups: int,
    group_size: int,
    shared: bool,
    vocabulary: int,
) -> list[TrainingSequence]:
    """Sequences of random tokens that fill one pass, as far as `groups` can. With `shared`, a prompt counts once for
    its group, and the last completion takes the remaining room.
    """
    generator = random.Random(0)

    def draw_tokens(count: int) -> tuple[int, ...]:
        return tuple(generator.choices(range(vocabulary), k=count))

    sequences: list[TrainingSequence] = []
    room = budget
    for group in range(groups):
        prompt = draw_tokens(prompt_tokens)
        for member in range(group_size):
            if member == 0 or not shared:
                room -= prompt_tokens
            length = min(completion_tokens, room)
            if length <= 0 or (length < completion_tokens and not shared):
                return sequences
            room -= length
            sequence = TrainingSequence(
                group_index=group,
                prompt_ids=prompt,
                completion_ids=draw_tokens(length),
                logprobs=(0.0,) * length,
                advantage=0.0,
            )
            sequences.append(sequence)
    return sequences
