"""One shared-prefix row for tests of attention, and what its tokens may see."""

from collections.abc import Sequence

import torch

from trainer.batch.sequences import TrainingSequence
from trainer.learner.packing import PackedBatch, pack_shared_prefix

Lengths = Sequence[tuple[int, Sequence[int]]]
"""Of each group: tokens of the prompt, and of each completion."""


def shared_row(lengths: Lengths) -> tuple[PackedBatch, torch.Tensor]:
    """The tree of these groups, and [N, N] bool: which key (column) a query may see.

    Every second prompt begins like the one before it, and so does every second completion, so forks lie at several
    depths. What a token may see follows from the sequences alone: the tokens whose text is a beginning of its own.
    """
    sequences = [
        TrainingSequence(
            group_index=g,
            prompt_ids=(g // 2,) * (prompt // 2) + (10 + g,) * (prompt - prompt // 2),
            completion_ids=(20 + m // 2,) * 2 + (30 + m,) * n,
            logprobs=(0.0,) * (n + 2),
            advantage=0.0,
        )
        for g, (prompt, completions) in enumerate(lengths)
        for m, n in enumerate(completions)
    ]
    (batch,) = pack_shared_prefix(sequences, budget=10_000)
    texts = sorted({one.read_ids[: end + 1] for one in sequences for end in range(len(one.read_ids))})
    assert batch.input_ids[0].tolist() == [text[-1] for text in texts]
    assert batch.position_ids[0].tolist() == [len(text) - 1 for text in texts]
    places = {text: place for place, text in enumerate(texts)}
    visible = torch.eye(len(texts), dtype=torch.bool)
    for place, text in enumerate(texts):
        if len(text) > 1:
            visible[place] |= visible[places[text[:-1]]]
    return batch, visible
