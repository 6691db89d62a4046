"""What the embedding model of the memory reward adds to a run on GPUs: memory on a device, and seconds in a step."""

from dataclasses import dataclass

from conf.schema.embedders import PUBLISHED_MODEL, SMALL_MODEL
from conf.schema.root import TrainConfig
from trainer.plan.carriers import Device, StepLoad
from trainer.plan.layout import GIB

CORE_FLOPS = 55e9
"""What one core reaches in float32: 300 tokens of the published model take a 2 GHz Xeon 4.8 s."""


@dataclass(frozen=True, kw_only=True, slots=True)
class EmbeddingModel:
    parameters: float
    multiplied: float
    """The parameters without the table of tokens."""
    longest: int
    """Tokens that it reads of a text."""
    threads: int
    """Most threads on a CPU (rewards/components/memory/pooled.py)."""


MODELS = {
    SMALL_MODEL: EmbeddingModel(parameters=23e6, multiplied=11e6, longest=256, threads=1),
    PUBLISHED_MODEL: EmbeddingModel(parameters=596e6, multiplied=440e6, longest=4096, threads=16),
}
"""The default models. Size and time of another one are not counted."""
EMBEDDER_WEIGHTS = {name: model.parameters for name, model in MODELS.items()}


def count_on_device(config: TrainConfig) -> float:
    """Bytes of the embedders on a device. Reward actors take the job's first GPU on their machine, which may be a
    learner's or an engine's.
    """
    memory = config.reward.memory
    if not memory.enabled or memory.embedder.type != "transformers" or memory.embedder.device == "cpu":
        return 0.0
    each = 2 * EMBEDDER_WEIGHTS.get(memory.embedder.model, 0.0) + config.plan.device_overhead_gib * GIB
    return config.reward.server.actors * each


def embed_seconds(config: TrainConfig, load: StepLoad, device: Device) -> float:
    """Time to embed the reasoning of a step, if all of each completion is reasoning. A question, which is all that
    value=by_question embeds, counts as nothing.
    """
    memory = config.reward.memory
    if not memory.enabled or memory.value != "published" or not config.prompt.thinking:
        return 0.0
    if memory.embedder.type != "transformers" or memory.embedder.model not in MODELS:
        return 0.0
    model = MODELS[memory.embedder.model]
    tokens = load.prompts * load.group * min(load.completion_tokens, model.longest)
    flops = 2 * model.multiplied * tokens
    if memory.embedder.device != "cpu":
        return flops / device.prefill_flops
    return flops / (CORE_FLOPS * model.threads * min(config.reward.server.actors, load.prompts))
