"""Holds the actors that share a GPU to one device of a cluster.

Ray may give two halves of a GPU on two machines, and ipc handles open only on the device that made them. A private Ray
has one machine, where it fills a device before it takes the next.
"""

from typing import Any

from conf.schema.stages import ClusterConfig
from rewards.ray_nodes import near_options


def reserve_device(cluster: ClusterConfig, *, actors: int) -> None:
    """Asks the cluster for one GPU and a core for each actor, once for a job. It does not wait: the actors do, within
    their own limits. Ray frees the device when the job ends.
    """
    if _shares(cluster) and _reserved() is None:
        import ray

        # The SFT stage runs on this device too, and opens the databases.
        near = {f"bundle_{name}": [value] for name, value in near_options().items()}
        ray.util.placement_group([{"GPU": 1, "CPU": actors}], name=_name(), **near)


def on_reserved_device(cluster: ClusterConfig) -> dict[str, Any]:
    """Options that put an actor on the device of `reserve_device`; none if the job has reserved none."""
    group = _reserved() if _shares(cluster) else None
    if group is None:
        return {}
    from ray.util.scheduling_strategies import PlacementGroupSchedulingStrategy

    return {"scheduling_strategy": PlacementGroupSchedulingStrategy(group, placement_group_bundle_index=0)}


def _shares(cluster: ClusterConfig) -> bool:
    return cluster.accelerator == "gpu" and cluster.colocate and cluster.address is not None


def _reserved() -> Any:
    import ray

    try:
        return ray.util.get_placement_group(_name())
    except ValueError:
        return None


def _name() -> str:
    import ray

    return f"quorum-device-{ray.get_runtime_context().get_job_id()}"
