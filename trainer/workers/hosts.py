"""Joins a training to a cluster whose machines may share no disk.

Engines and learner ranks run anywhere, and get copies of models and checkpoints (rewards/ray_files.py). Reward actors
and the SFT stage open databases, so they run where these are seen (rewards/ray_nodes.py).
"""

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from conf.errors import QuorumError
from conf.schema.root import TrainConfig
from rewards.ray_nodes import Node, near_files
from rewards.sql.files import on_server
from rewards.sql.table_sets import list_database_files
from rollout.tasks import TaskSet

logger = logging.getLogger(__name__)


@contextmanager
def placed_near_data(config: TrainConfig, tasks: TaskSet, folder: Path) -> Iterator[Sequence[Node]]:
    """The cluster's nodes. Ray must be connected; `folder` is the run's."""
    if config.cluster.address is None or config.cluster.address.startswith("ray://"):
        yield ()
        return
    named = {database for task in (*tasks.sft, *tasks.train, *tasks.heldout) for database in task.databases}
    local = (database for database in named if not on_server(database))
    files = sorted(str(file) for database in local for file in list_database_files(database) if file.is_file())
    with near_files(folder, files) as nodes:
        apart = [node for node in nodes if node.lacks]
        if apart:
            logger.info(
                f"{len(apart)} of {len(nodes)} machines do not see {apart[0].lacks}: they get copies of the model, and "
                "SQL runs on the others"
            )
        yield nodes


def sft_resources(config: TrainConfig) -> dict[str, float]:
    """What the process of an SFT stage takes."""
    return {"CPU": 1.0, "GPU": config.cluster.learner_gpus if config.cluster.accelerator == "gpu" else 0.0}


def check_room_for_sft(config: TrainConfig, nodes: Sequence[Node]) -> None:
    """Raises QuorumError if no machine that sees the run's files has the devices of an SFT stage."""
    needs = sft_resources(config)
    able = [node for node in nodes if all(node.resources.get(name, 0.0) >= count for name, count in needs.items())]
    if able and all(node.lacks for node in able):
        raise QuorumError(
            f"the SFT stage would have to run on {able[0].host}, which does not see {able[0].lacks}: share that, the "
            f"databases and sft.cache with it, or run the driver on a machine with a {'GPU' if needs['GPU'] else 'CPU'}"
            " for Ray"
        )
