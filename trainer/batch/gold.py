"""The supervised term of algo.unsolved=gold: a gold query is trained in place of a group without a right completion.

The gold is an ordinary sequence with a positive advantage. No engine sampled it, so it carries the learner's own
log-probabilities from before the step. Its ratio and its importance weight are then 1, and the gradient of its loss is
that of the cross-entropy, scaled like the other tokens of the step. A step of one update takes them from its training
pass. A step of several needs one more forward pass over the golds.

Its tokens count as one version old. The check of the engines' weights only trusts tokens of the trained version
(trainer/learner/agreement.py), so a gold, which always agrees, cannot hide wrong weights.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace

from trainer.batch.sequences import TrainingSequence

GOLD_ADVANTAGE = 1.0
"""About that of a right completion in a group that is half right, if advantages are divided by their deviation."""

Logprobs = Callable[[Sequence[TrainingSequence]], Awaitable[list[list[float]]]]


def gold_sequence(group_index: int, prompt_ids: tuple[int, ...], gold_ids: tuple[int, ...]) -> TrainingSequence:
    """The sequence of a gold query. It has no log-probabilities yet."""
    return TrainingSequence(
        group_index=group_index,
        prompt_ids=prompt_ids,
        completion_ids=gold_ids,
        logprobs=(0.0,) * len(gold_ids),
        advantage=GOLD_ADVANTAGE,
        lags=((0, 1),),
        has_logprobs=False,
    )


async def with_gold_logprobs(
    sequences: Sequence[TrainingSequence], imitated: Collection[int], logprobs: Logprobs
) -> tuple[TrainingSequence, ...]:
    """`sequences`, in which those of the groups `imitated` have the log-probabilities that `logprobs` computes."""
    found = iter(await logprobs([one for one in sequences if one.group_index in imitated]))
    return tuple(
        replace(one, logprobs=tuple(next(found)), has_logprobs=True) if one.group_index in imitated else one
        for one in sequences
    )
