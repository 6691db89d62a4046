"""Spares a single rank with bfloat16 state two tensors of the model's size, so that 3 billion weights fit 48 GB.

Neither changes the result of an update or the files of a checkpoint.
"""

from typing import Any

from conf.schema.learner import LearnerConfig


def updates_in_place(config: LearnerConfig, world_size: int) -> bool:
    """Whether this module applies. With several ranks, a master would be a view of all ranks' weights, which torch
    saves whole.
    """
    return config.has_bfloat16_state and config.zero_stage < 3 and world_size == 1


def choose_stage(config: LearnerConfig, world_size: int) -> int:
    """The ZeRO stage that DeepSpeed gets. Stages 1 and 2 divide nothing on one rank. But stage 1 adds a pass's
    gradients to the earlier ones as they arise, and stage 2 first collects them in a second buffer.
    """
    return 1 if updates_in_place(config, world_size) else config.zero_stage


def share_masters(engine: Any) -> None:
    """Lets AdamW write into the weights themselves, before the first step. Below stage 3, DeepSpeed makes a master copy
    even if that has the weights' own format.
    """
    optimizer = engine.optimizer
    masters, partitions = optimizer.single_partition_of_fp32_groups, optimizer.parallel_partitioned_bit16_groups
    for master, (weights,) in zip(masters, partitions, strict=True):
        master.data = weights.data
    optimizer._link_all_hp_params()  # each parameter has a view of its master, which would keep the copy alive
