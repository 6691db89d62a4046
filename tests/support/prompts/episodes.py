"""Trajectories of several turns, and what transformers alone computes of them."""

import random
from collections.abc import Sequence
from typing import TYPE_CHECKING

from trainer.batch.sequences import TrainingSequence

if TYPE_CHECKING:
    import torch
    from transformers import PreTrainedModel

STRETCHES = (((3, 4, 2), (5,), (1, 7, 1, 2, 6)), ((2, 3, 4), (1, 1, 1), (8,), (8,)))
"""Of each group's trajectories: tokens sampled, observed, sampled, and so on."""


def episodes(vocabulary: int = 50) -> list[TrainingSequence]:
    """Two groups. One trajectory was sampled twice, and one has the tokens of another, of which fewer were sampled."""
    draw = random.Random(3)

    def ids(count: int) -> tuple[int, ...]:
        return tuple(draw.randrange(vocabulary) for _ in range(count))

    sequences = []
    for group, trajectories in enumerate(STRETCHES):
        prompt = ids(9 + 5 * group)
        for lengths in trajectories:
            ends = [sum(lengths[: i + 1]) for i in range(len(lengths))]
            turns = tuple((end - length, end) for end, length in zip(ends, lengths, strict=True))[::2]
            sequences.append(_sequence(group, prompt, ids(ends[-1]), turns if len(turns) > 1 else (), draw))
    first = sequences[0]
    copies = [first.turns, ((0, 3), (8, 9))]
    return sequences + [_sequence(0, first.prompt_ids, first.completion_ids, turns, draw) for turns in copies]


def _sequence(
    group: int,
    prompt: tuple[int, ...],
    completion: tuple[int, ...],
    turns: tuple[tuple[int, int], ...],
    draw: random.Random,
) -> TrainingSequence:
    sampled = sum(end - start for start, end in turns) if turns else len(completion)
    return TrainingSequence(
        group_index=group,
        prompt_ids=prompt,
        completion_ids=completion,
        turns=turns,
        logprobs=tuple(-3 - draw.random() for _ in range(sampled)),
        advantage=draw.uniform(-1, 1),
    )


def plain_logprobs(
    model: "PreTrainedModel", sequences: Sequence[TrainingSequence], *, temperature: float
) -> "list[torch.Tensor]":
    """Of the sampled tokens of each sequence, forwarded alone; differentiable."""
    import torch

    found = []
    for sequence in sequences:
        tokens = torch.tensor([[*sequence.prompt_ids, *sequence.completion_ids]], device=model.device)
        logp = (model(input_ids=tokens, use_cache=False).logits[0].float() / temperature).log_softmax(-1)
        turns = sequence.turns or ((0, len(sequence.completion_ids)),)
        places = [len(sequence.prompt_ids) + offset for start, end in turns for offset in range(start, end)]
        found.append(torch.stack([logp[place - 1, tokens[0, place]] for place in places]))
    return found
