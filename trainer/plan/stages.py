"""Which stages a run will have, as far as its data shows before it starts."""

from conf.schema.root import TrainConfig
from rollout.tasks import TaskSet
from trainer.prepared.searchable import can_search


def without_skipped_sft(config: TrainConfig, tasks: TaskSet | None) -> TrainConfig:
    """The configuration to plan: without SFT if no question has a query to imitate, and none will be searched for."""
    if tasks is None or tasks.sft or can_search(config, tasks):
        return config
    return config.model_copy(update={"sft": config.sft.model_copy(update={"enabled": False})})
