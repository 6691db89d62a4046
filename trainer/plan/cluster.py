"""Asks the machines of a cluster for their GPUs, so that the plan of a run is made for them."""

import logging

from conf.schema.root import TrainConfig
from rewards.ray_nodes import ask_nodes
from rollout.cluster import local_ray
from trainer.plan.devices import visible_devices
from trainer.plan.layout import GIB
from trainer.plan.machine import host_memory

logger = logging.getLogger(__name__)

_ALL_DEVICES = {"env_vars": {"RAY_EXPERIMENTAL_NOSET_CUDA_VISIBLE_DEVICES": "1"}}
"""A task without a GPU then sees those that its node was started with."""


def with_cluster_devices(config: TrainConfig) -> TrainConfig:
    """The configuration with the memory of the smallest GPU of its cluster, and of the smallest machine that has one.
    It is unchanged without a cluster, and on CPUs. Raises RayUnavailable.
    """
    if config.cluster.accelerator != "gpu" or config.cluster.address is None:
        return config
    with local_ray(config.cluster):
        sizes = ask_for_memory()
    if not sizes:
        assumed = f"plan.gpu_memory_gib={config.plan.gpu_memory_gib:g}"
        logger.info(f"plan: no machine of the cluster names the memory of a GPU now, so {assumed} is assumed")
        return config
    logger.info(f"plan: from the cluster's machines: {' '.join(f'plan.{n}={size:g}' for n, size in sizes.items())}")
    return config.model_copy(update={"plan": config.plan.model_copy(update=sizes)})


def ask_for_memory() -> dict[str, float]:
    """Settings of the plan; empty if no node knows the size of a GPU. Ray must be connected."""
    import ray

    nodes = [node["NodeID"] for node in ray.nodes() if node["Alive"] and node["Resources"].get("GPU")]
    answers = ask_nodes(nodes, _memory, runtime_env=_ALL_DEVICES).values()
    devices = [size for sizes, _ in answers for size in sizes if size]
    if not devices:
        return {}
    least = {"gpu_memory_gib": min(devices), "node_memory_gib": min(host for _, host in answers)}
    return {name: round(size / GIB, 1) for name, size in least.items()}


def _memory() -> tuple[list[float | None], int]:
    return visible_devices(), host_memory()
