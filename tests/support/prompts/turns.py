"""The tokens of a trajectory of several turns."""

from trainer.learner.packing import PackedBatch
from trainer.loss.losses import LossTokens


def tokens_of(batch: PackedBatch) -> LossTokens:
    return LossTokens(
        logp=batch.engine_logp,
        old_logp=batch.engine_logp,
        engine_logp=batch.engine_logp,
        advantage=batch.advantage,
        sequence=batch.sequence,
        sequences=len(batch.members),
    )
