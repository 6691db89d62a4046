"""Which way new weights take to the engines, by a run's settings."""

from conf.schema.rollout import RolloutConfig
from conf.schema.root import TrainConfig
from conf.schema.stages import ClusterConfig

SHARED_BYTES = 2**30
"""From this size on, an engine on a CPU reads bfloat16 weights from the pages of their files, which processes share. A
smaller model is a little faster in the engine's own large pages."""


def transfer_backend(config: RolloutConfig, cluster: ClusterConfig) -> str:
    """The backend for whole weights: rollout.weight_transfer, with auto decided."""
    if config.weight_transfer != "auto":
        return config.weight_transfer
    if cluster.accelerator == "cpu":
        return "shared_memory"
    return "ipc" if cluster.colocate else "nccl"


def sends_adapters(config: TrainConfig) -> bool:
    """Whether the engines get adapters, and merge them themselves (adapters.py). vLLM's ipc and nccl receivers pass
    what arrives straight to the model, so a user who asks for one of them gets merged weights.
    """
    return config.learner.lora.rank > 0 and config.rollout.weight_transfer in ("auto", "shared_memory")


def choose_transport(config: TrainConfig) -> str:
    """The backend by which this run's updates travel. Adapters are small enough for the host's memory and for TCP."""
    return "shared_memory" if sends_adapters(config) else transfer_backend(config.rollout, config.cluster)
