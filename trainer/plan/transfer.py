"""The memory that weights need on their way to the engines, and while an engine sleeps. Pure maths, bytes."""

from conf.schema.root import TrainConfig
from rollout.shape import ModelShape
from rollout.weights.transport import choose_transport, sends_adapters
from trainer.weights.sender import BUFFER_BYTES, BUFFERS

BYTES = {"bfloat16": 2, "float32": 4}


def count_sent(config: TrainConfig, shape: ModelShape, frozen: tuple[tuple[str, ...], int]) -> float:
    """The sender's copy: the adapters in float32, or the weights without the `frozen` parts and layers."""
    if sends_adapters(config):
        return 4.0 * shape.adapter_parameters(config.learner.lora.rank)
    return float((shape.parameters - shape.frozen_parameters(*frozen)) * BYTES[config.rollout.engine.dtype])


def count_read(config: TrainConfig, shape: ModelShape) -> float:
    """What an engine reads from the model's folder in each update, to merge adapters into it. It is in no demand: the
    system gives up its page cache when memory is short, and a few merged matrices fit where a step has its activations.
    """
    if not sends_adapters(config):
        return 0.0
    return float(shape.parameters * BYTES[config.rollout.engine.dtype])


def count_moved(config: TrainConfig, shape: ModelShape) -> float:
    """All that reaches an engine's device in an update of GRPO."""
    return count_sent(config, shape, config.learner.kept) + count_read(config, shape)


def count_chunks(config: TrainConfig, shape: ModelShape) -> float:
    """What nccl takes on the sender's device, and on an engine's outside of its share. A new chunk is made before the
    oldest is freed, and each ends with a whole tensor, which may be an embedding.
    """
    if choose_transport(config) != "nccl":
        return 0.0
    stages = [config.learner.kept, *([config.sft_frozen] if config.sft.enabled and config.sft.evaluate else [])]
    size = BYTES[config.rollout.engine.dtype]
    embeddings = (2 - shape.tied) * any("embeddings" not in parts for parts, _ in stages)
    matrices = embeddings * shape.vocabulary + (BUFFERS + 1 - embeddings) * shape.intermediate
    most = (BUFFERS + 1) * BUFFER_BYTES + size * shape.hidden * matrices
    return min(float(most), max(count_sent(config, shape, frozen) for frozen in stages))


def count_merging(config: TrainConfig, shape: ModelShape) -> float:
    """While the learner merges adapters beside engines that are awake: two matrices, and their parts in float32."""
    return 6.0 * shape.hidden * shape.intermediate * bool(config.learner.lora.rank)


def count_pinned(config: TrainConfig, shape: ModelShape) -> float:
    """The weights of a sleeping engine. vLLM pins them matrix by matrix, and torch rounds each up to a power of two."""
    query, key = shape.heads * shape.head_dim, shape.kv_heads * shape.head_dim
    rows = [query + 2 * key, query, 2 * shape.intermediate, shape.intermediate] * shape.layers
    size = BYTES[config.rollout.engine.dtype] * shape.hidden
    return float(sum(1 << (size * one - 1).bit_length() for one in rows + [shape.vocabulary] * (2 - shape.tied)))
