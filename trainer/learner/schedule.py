"""The learning rate of each optimizer update. It needs no torch, so the driver can compute it too."""

import math

from conf.schema.learner import LearnerConfig


def learning_rate(applied: int, config: LearnerConfig, total: int) -> float:
    """The rate for the update after `applied` ones: a linear warm-up, then constant, or falling to 0 at `total`,
    linearly or along a cosine.
    """
    if applied < config.warmup_steps:
        return config.learning_rate * (applied + 1) / config.warmup_steps
    progress = min(1.0, (applied - config.warmup_steps) / max(1, total - config.warmup_steps))
    factor = {"constant": 1.0, "linear": 1.0 - progress, "cosine": 0.5 * (1.0 + math.cos(math.pi * progress))}
    return config.learning_rate * factor[config.schedule]
