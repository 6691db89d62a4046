"""What the plan chooses for the devices that a job will see."""

import logging
import os
import shutil
import sys
from pathlib import Path

import pytest

import trainer.plan.__main__
from conf.own_files import read_command_line
from conf.schema.root import TrainConfig
from rollout.shape import shape_of
from trainer.command import TrainingCommand
from trainer.plan import machine
from trainer.plan.advice import applied
from trainer.plan.build import build, checkpoint_bytes
from trainer.plan.choice import OFFLOAD, SHARE, TOKENS, TRANSFER, checked_plan, choose
from trainer.plan.devices import visible_devices
from trainer.plan.layout import GIB, PlanImpossible
from trainer.plan.machine import assumed, check_plan, here, with_choices

SPIDER = "experiment=finer_3b_spider data.root=x"
LORA = "learner.lora.rank=32"


def configured(line: str) -> TrainConfig:
    return TrainingCommand("trainer").configure(read_command_line(line.split(), "train"), Path.cwd())


def choice(config: TrainConfig) -> dict[str, object]:
    return choose(config, shape_of(config.model), assumed(config))


@pytest.fixture
def cards(tmp_path, monkeypatch):
    """A display card, one of 48 GB, and one that does not say its memory."""
    tool = tmp_path / "nvidia-smi"
    tool.write_text("#!/bin/sh\necho '0, GPU-aa, 4096\n1, GPU-bb, 46068\n2, GPU-cc, [N/A]'\n")
    tool.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "1")
    monkeypatch.setattr(machine, "host_memory", lambda: 128 * GIB)


@pytest.mark.parametrize(
    ("line", "gib"),
    [
        (SPIDER, 79.6),
        (SPIDER, 45),
        (f"{SPIDER} cluster=split", 79.6),
        (f"{SPIDER} {LORA}", 22.5),
        ("experiment=finer_3b_bird data.root=x", 45),
        (f"experiment=finer_3b_bird data.root=x {LORA}", 24),
        ("experiment=finer_0_5b_bird data.root=x", 15),
        ("experiment=single_table_1_7b data.train=x sft=none", 24),
        (f"experiment=single_table_1_7b data.train=x {LORA}", 22.5),
        (f"experiment=agent_4b data.train=x cluster=single_gpu {LORA}", 45),
        ("experiment=smollm2_spider data.root=x cluster=single_gpu", 15),
    ],
)
def test_the_recipes_fit_common_devices(line, gib):
    """The sizes are what cards of 80, 48, 24 and 16 GB report."""
    config = configured(f"{line} plan.gpu_memory_gib={gib}")
    change = choice(config)
    assert set(change) <= {SHARE, TOKENS, TRANSFER, OFFLOAD}
    plan = build(applied(config, change), shape_of(config.model), assumed(config))
    assert sum(one.demand.gpu_bytes for one in plan.places if one.devices == (0,)) <= 0.95 * gib * GIB
    assert choice(applied(config, change)) == {}


def test_a_model_of_two_billion_weights_fits_24_gb_with_its_sft_stage():
    config = configured("experiment=single_table_1_7b data.train=x plan.gpu_memory_gib=22.5")
    change = choice(config)
    assert (change[OFFLOAD], change["rollout.sleep"]) == (True, True)
    plan = build(applied(config, change), shape_of(config.model), assumed(config))
    weights = 4 * plan.shape.parameters
    on_device, on_host = dict(plan.sft.gpu_parts), dict(plan.sft.host_parts)
    assert (on_device["weights"], on_device["gradients"], on_device["optimizer"]) == (weights, weights, 0)
    assert (on_host["optimizer"], on_device["weights to send"]) == (4 * weights, weights / 2)
    assert plan.sft.gpu_bytes + config.plan.device_overhead_gib * GIB <= 0.95 * 22.5 * GIB


def test_what_the_user_wrote_stays():
    assert choice(configured(SPIDER)).keys() == {OFFLOAD, SHARE}
    assert choice(configured(f"{SPIDER} {SHARE}=0.4")) == {OFFLOAD: True}
    assert choice(configured(f"{SPIDER} {OFFLOAD}=false rollout.sleep=false")) == {}
    assert OFFLOAD not in choice(configured(f"{SPIDER} {OFFLOAD}=false"))
    assert choice(configured(f"{SPIDER} plan.choose=[]")) == {}
    assert choice(configured("experiment=quickstart")) == {}


def test_adapters_are_advised_and_never_chosen():
    config = configured(f"{SPIDER} plan.gpu_memory_gib=24")
    assert choice(config) == {}
    with pytest.raises(PlanImpossible, match=f"with {LORA} alone"):
        checked_plan(config, shape_of(config.model), assumed)


def test_only_visible_devices_count(cards, monkeypatch):
    large = 46068 * 2**20
    for named, sizes in {"1": [large], "GPU-b,0": [large, 4 * GIB], "1,-1,0": [large], "2": [None], "": []}.items():
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", named)
        assert visible_devices() == sizes
    with pytest.raises(PlanImpossible, match="CUDA_VISIBLE_DEVICES is ''"):
        here(configured(SPIDER))
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "2")
    assert here(configured(f"{SPIDER} plan.gpu_memory_gib=100")).gpu_bytes == 100 * GIB
    monkeypatch.delenv("CUDA_VISIBLE_DEVICES")
    assert len(visible_devices()) == 3


def test_a_training_and_the_command_choose_the_same_for_this_machine(cards, caplog, capsys, monkeypatch):
    caplog.set_level(logging.INFO)
    config = with_choices(configured(f"{SPIDER} checkpoint.on_failure=continue"), None)
    assert config.learner.offloads
    said = caplog.messages[-1].removeprefix("plan: ")
    assert said.startswith(f"chosen for 45 GiB a device: {OFFLOAD}=true")
    check_plan(config, None)
    monkeypatch.setattr(trainer.plan.__main__, "local_folder", lambda path: None)
    monkeypatch.setattr(sys, "argv", ["plan", *SPIDER.split()])
    assert trainer.plan.__main__.main() == 0
    assert capsys.readouterr().out.startswith(said)


def test_the_disk_must_hold_one_checkpoint_more_than_are_kept(cards, tmp_path, monkeypatch):
    config = with_choices(configured(f"{SPIDER} run.dir={tmp_path}"), None)
    usage = shutil.disk_usage(tmp_path)._replace(free=3.5 * checkpoint_bytes(config, shape_of(config.model)))
    monkeypatch.setattr(shutil, "disk_usage", lambda place: usage)
    with pytest.raises(PlanImpossible, match="free for 4 at a time: lower checkpoint.keep"):
        check_plan(config, None)
    check_plan(applied(config, {"checkpoint.keep": 2}), None)
    check_plan(applied(config, {"pipeline.steps": 300}), None)
    (tmp_path / config.run.name / "checkpoints" / "step-000100").mkdir(parents=True)
    check_plan(config, None)
