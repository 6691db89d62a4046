"""Checks before each training step that engine and learner have the same weights: their log-probabilities for the same
tokens may only differ by a small amount. The driver imports this module, so it does not import torch.

The limit is for the mean over at least ENOUGH tokens, or over all tokens of a smaller batch. Measured with the
quickstart's policy on a CPU, for 2,500 tokens at an entropy of 5.9 nats: 1.5e-6 if both compute in float32, and 0.013
to 0.020 if one or both use bfloat16 (up to 0.13 for a single token). On an H200, 3B of random weights in bfloat16 give
0.024. Wrong weights, or wrong logits from the same hidden states, give some tenths of a nat up to some nats.
"""

import math
from typing import TYPE_CHECKING, Literal

from conf.schema.learner import LearnerConfig
from conf.schema.rollout import ROUNDED_DIFFERENCE, RolloutConfig
from trainer.learner.spec import WrongWeights

if TYPE_CHECKING:
    from trainer.loss.objective import Statistics

ENOUGH = 100
"""Number of tokens of the trained version whose mean can show wrong weights. In bfloat16 the mean varies by 0.002 nats
between such samples."""
FLOAT32 = 1e-3
FLOAT32_GPU = 1e-2
"""The limit for float32 on a GPU, where vLLM's attention kernels multiply with 10 bits of mantissa (TF32)."""
BFLOAT16 = 0.1
OLDER = 1.0
"""Limit when too few tokens are of the trained version, nats a token. Older tokens also differ by what the policy has
learned since. Adam's first step after many steps without a gradient once moved a small policy by 0.1 nats a token;
wrong weights are some nats away. So this limit only finds large errors, and trainer/pipeline/fresh.py checks tokens of
the trained version."""


def difference_limit(
    rollout: RolloutConfig, learner: LearnerConfig, accelerator: Literal["cpu", "gpu"], *, rounded: bool = False
) -> float:
    """rollout.max_logprob_difference, or the limit for the less precise of the two number formats, nats a token.
    `rounded`: an engine on a CPU may round its float32 weights.
    """
    if rollout.max_logprob_difference is not None:
        return rollout.max_logprob_difference
    if "bfloat16" in (rollout.engine.dtype, learner.dtype):
        return BFLOAT16
    if accelerator == "gpu":
        return FLOAT32_GPU
    return ROUNDED_DIFFERENCE if rounded else FLOAT32


def check_difference(difference: float, limit: float, *, of: str) -> None:
    """Raises WrongWeights when a mean difference is above the limit, or is NaN. `of` says in words which tokens were
    compared.
    """
    if not difference <= limit:
        raise WrongWeights(
            f"stale or wrong weights: the engine's log-probabilities differ from the learner's by {difference:.3g} "
            f"nats a token on average, {of} (at most {limit:g}: rollout.max_logprob_difference)"
        )


def check_weights(statistics: "Statistics", limit: float | None) -> dict[str, float]:
    """The metric of the check, if it is based on tokens of the trained version. `statistics` are summed over all ranks.

    Raises WrongWeights when engine and learner differ by more than `limit` nats a token (None: no limit).
    """
    difference, fresh = engine_distance(statistics)
    if limit is not None and fresh:
        check_difference(difference, limit, of="over tokens of the trained version")
    elif limit is not None:
        check_difference(difference, max(OLDER, limit), of="over tokens of older versions too")
    return {"mismatch/after_sync_abs_mean": difference} if fresh else {}


def engine_distance(statistics: "Statistics") -> tuple[float, bool]:
    """Mean absolute difference between the log-probabilities of learner and engine, nats, and whether it is based on
    tokens of the trained version.

    For such tokens only rounding makes a difference. Older tokens also differ by what the policy has learned since, so
    they are only used if there are few others. A few tokens alone are not enough, because a single one may be far away
    in bfloat16. The result is NaN without any token.
    """
    from trainer.loss.objective import SUMS  # with torch, which the driver does without

    total = dict(zip(SUMS, statistics.sums.tolist(), strict=True))
    if total["fresh"] and total["fresh"] >= min(ENOUGH, total["tokens"]):
        return total["fresh_logp_abs"] / total["fresh"], True
    return (total["logp_abs"] / total["tokens"] if total["tokens"] else math.nan), False
