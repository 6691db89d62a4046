"""Warns of FINER-SQL's learning rate in a run that lacks its arithmetic (docs/finer.md)."""

from conf.schema.learner import LearnerConfig

PUBLISHED_RATE = 8e-6
FLOAT32_RATE = 1e-6
"""The default of verl and SkyRL, which update a float32 copy of all weights."""


def describe_float32_rate(learner: LearnerConfig) -> str:
    """The warning, or '' if none is due. Adapters get none, because they need a higher rate."""
    if learner.updates_in_bfloat16 or learner.lora.rank:
        return ""
    was_meant_for_bfloat16 = learner.update_dtype == "bfloat16" and learner.learning_rate > FLOAT32_RATE
    if learner.learning_rate != PUBLISHED_RATE and not was_meant_for_bfloat16:
        return ""
    return (
        f"this run updates a float32 copy of the weights, so learner.learning_rate={learner.learning_rate:g} moves "
        "them many times as far as in FINER-SQL, whose update in bfloat16 rounds most steps away. Write "
        "learner.learning_rate=1e-6, the rate of verl and SkyRL, or learner.dtype=bfloat16 "
        "learner.update_dtype=bfloat16 for the published update"
    )
