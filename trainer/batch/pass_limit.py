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
    its group. Sequences are shorter than the given lengths where that fills more of the pass, as real ones can.
    """
    generator = random.Random(0)

    def draw_tokens(count: int) -> tuple[int, ...]:
        return tuple(generator.choices(range(vocabulary), k=count))

    if shared:
        sizes = _size_groups(budget, prompt_tokens, completion_tokens, groups=groups, group_size=group_size)
    else:
        sizes = _size_rows(budget, prompt_tokens, completion_tokens, most=groups * group_size)
    sequences = []
    for group, (prompt_length, lengths) in enumerate(sizes):
        prompt = draw_tokens(prompt_length)
        for length in lengths:
            sequence = TrainingSequence(
                group_index=group,
                prompt_ids=prompt,
                completion_ids=draw_tokens(length),
                logprobs=(0.0,) * length,
                advantage=0.0,
            )
            sequences.append(sequence)
    return sequences


type _GroupSize = tuple[int, list[int]]
"""The length of a prompt, and those of its completions."""


def _size_groups(
    budget: int, prompt_tokens: int, completion_tokens: int, *, groups: int, group_size: int
) -> list[_GroupSize]:
    """Whole groups, and a last one that takes the remaining room."""
    sizes: list[_GroupSize] = []
    room = budget
    while len(sizes) < groups and room > 1:
        prompt_length = min(prompt_tokens, room - 1)
        sampled = min(group_size * completion_tokens, room - prompt_length)
        lengths = [min(completion_tokens, sampled - start) for start in range(0, sampled, completion_tokens)]
        sizes.append((prompt_length, lengths))
        room -= prompt_length + sampled
    return sizes


def _size_rows(budget: int, prompt_tokens: int, completion_tokens: int, *, most: int) -> list[_GroupSize]:
    """Up to `most` rows of equal length. They are shortened if one more row then gives the pass more tokens."""
    longest = prompt_tokens + completion_tokens
    rows, length = min(most, budget // longest), longest
    shorter = budget // (rows + 1)
    if rows < most and (rows + 1) * shorter > rows * longest:
        rows, length = rows + 1, shorter
    sampled = min(completion_tokens, length - 1)
    return [(length - sampled, [sampled])] * rows
