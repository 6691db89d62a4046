"""The few likeliest replies to a prompt, which stand in for samples when a question is answered.

Their log-probabilities are brought to the temperature of sampling. So the weights and the confidence of a model hold on
every engine, whether they were fitted on samples or on these replies.
"""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Protocol, runtime_checkable

from conf.schema.rollout import SamplingConfig
from rollout.carriers import Completion

MOST_REPLIES = 3
"""With a fourth, an answer takes more than 1.5 times as long as the greedy one, and is hardly more often right."""


@runtime_checkable
class SearchingEngine(Protocol):
    """An engine that can search for replies.

    >>> (replies,) = engine.likeliest([prompt.token_ids], most=4, max_tokens=384)  # doctest: +SKIP
    """

    def likeliest(
        self, prompts: Sequence[tuple[int, ...]], *, most: int, max_tokens: int
    ) -> list[tuple[Completion, ...]]:
        """1 to `most` different replies for each prompt, the greedy one first, with log-probabilities at temperature 1.
        Raises QuorumError.
        """


def list_likeliest(
    engine: SearchingEngine, prompts: Sequence[tuple[int, ...]], *, n: int, sampling: SamplingConfig
) -> list[tuple[Completion, ...]]:
    """For each prompt, the replies that take the place of `n` samples. Raises QuorumError."""
    found = engine.likeliest(prompts, most=min(n, MOST_REPLIES), max_tokens=sampling.max_tokens)

    def at_temperature(reply: Completion) -> Completion:
        logprobs = tuple(temper(logprob, sampling.temperature) for logprob in reply.logprobs)
        return replace(reply, logprobs=logprobs)

    return [tuple(map(at_temperature, replies)) for replies in found]


def temper(logprob: float, temperature: float) -> float:
    """A token's log-probability at a temperature above 0, from that at 1. It is exact if one other token has all the
    remaining probability, and near enough in SQL, where few tokens compete.

    >>> round(math.exp(temper(math.log(0.75), 0.5)), 6)
    0.9
    """
    if logprob >= 0:
        return 0.0
    against = (math.log(-math.expm1(logprob)) - logprob) / temperature
    return -max(against, 0.0) - math.log1p(math.exp(-abs(against)))
