"""What the plan of the reference job counts: the embedder, an offloaded optimizer, the card, and the disk."""

import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from conf.load import load
from conf.schema.root import TrainConfig
from records.checkpoint import MANIFEST
from rollout.shape import shape_of
from trainer.plan.advice import applied
from trainer.plan.build import Plan, build
from trainer.plan.choice import EMBEDDER, choose
from trainer.plan.disk import check_disk
from trainer.plan.estimate import offload_seconds
from trainer.plan.inputs import device_of, learner_of, load_of
from trainer.plan.layout import GIB, PlanImpossible
from trainer.plan.machine import assumed
from trainer.plan.text import describe_disk, describe_slow_embedding

EIGHT = ("cluster=split", "pipeline.prompts_per_step=8", "learner.ranks=4", "rollout.workers=4")


def reference(*settings: str) -> TrainConfig:
    usual = ("experiment=finer_3b_spider", "data.root=x", "plan.completion_tokens=300")
    return load(TrainConfig, "train", [*usual, *settings])


def make_plan(config: TrainConfig) -> Plan:
    return build(config, shape_of(config.model), assumed(config))


def test_the_embedder_is_a_small_part_of_a_step_on_a_gpu_and_most_of_it_on_a_cpu() -> None:
    config = reference(*EIGHT)
    on_cpu = applied(config, {EMBEDDER: "cpu"})
    quick, slow = make_plan(config), make_plan(on_cpu)
    assert quick.cost.embed_s < 0.05 * quick.cost.step_s
    assert slow.cost.embed_s == pytest.approx(256 * 4.8 / 16)
    assert slow.cost.step_s - quick.cost.step_s == pytest.approx(slow.cost.embed_s - quick.cost.embed_s)
    assert describe_slow_embedding(config, quick) == ""
    assert "95% of a step on the CPU" in describe_slow_embedding(on_cpu, slow)


def test_the_embedder_leaves_only_a_device_that_has_no_room_for_it() -> None:
    def choose_for(gib: int) -> dict[str, object]:
        config = reference(f"plan.gpu_memory_gib={gib}", "plan.node_memory_gib=128")
        return choose(config, shape_of(config.model), assumed(config))

    assert EMBEDDER not in choose_for(45)
    assert choose_for(26)[EMBEDDER] == "cpu"


def test_an_offloaded_optimizer_costs_its_copies_and_its_step() -> None:
    config = reference("learner.offload_optimizer=true", "learner.micro_batch_tokens=8192")
    shape, learner, work = shape_of(config.model), learner_of(config), load_of(config)
    # 11,100 tokens are two passes.
    expected = shape.parameters * (5 * 2 / 10e9 + 42 / 40e9)
    assert offload_seconds(shape, learner, work) == pytest.approx(expected)
    assert offload_seconds(shape, replace(learner, offload=False), work) == 0


def test_speeds_follow_the_card_unless_they_are_written() -> None:
    config = reference()
    card = replace(assumed(config), gpu_bytes=45.0 * GIB)
    assert device_of(config).train_flops == pytest.approx(0.35 * 989e12)
    assert device_of(config, card).train_flops == pytest.approx(0.35 * 155e12)
    written = device_of(reference("plan.peak_tflops=362"), card)
    assert (written.train_flops, written.decode_bytes) == pytest.approx((0.35 * 362e12, 0.6 * 768e9))


def test_the_disk_has_room_for_the_checkpoint_that_a_resumed_run_keeps(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    config, usage = reference(f"run.dir={tmp_path}"), shutil.disk_usage(tmp_path)
    assert "up to 5 of 40.2 GiB at a time, 201.2 GiB" in describe_disk(config, shape_of(config.model))
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage._replace(free=4.5 * GIB))
    check_disk(config, GIB)
    assert "too little for 5 at a time" in caplog.text
    for step in (100, 200, 300):
        folder = tmp_path / config.run.name / "checkpoints" / f"step-{step:06d}"
        folder.mkdir(parents=True)
        (folder / MANIFEST).touch()
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage._replace(free=1.5 * GIB))
    with pytest.raises(PlanImpossible, match="for 2 at a time"):
        check_disk(config, GIB)
    check_disk(reference(f"run.dir={tmp_path}", "pipeline.steps=600"), GIB)  # it ends before it needs a fifth
