"""Python names and keywords of release 0.7.0 that the trainer itself no longer uses."""

import asyncio

from conf.schema.learner import LearnerConfig
from records.checkpoint import CheckpointStore, RunState, finished_checkpoints
from trainer.learner.schedule import learning_rate


def test_a_store_keeps_the_checkpoint_that_best_returns(tmp_path):
    async def write(folder):
        (folder / "weights").write_text("1")

    store = CheckpointStore(tmp_path, keep=1, best=lambda: tmp_path / "step-000001")
    for step in (1, 2, 3):
        asyncio.run(store.save(RunState(step=step, version=step, consumed=0, seed=0, wall_s=1.0), write))
    assert [folder.name for folder in finished_checkpoints(tmp_path)] == ["step-000001", "step-000003"]


def test_the_learning_rate_is_offered_beside_the_update():
    assert learning_rate(0, LearnerConfig(learning_rate=1e-4, warmup_steps=2), 10) == 5e-5
