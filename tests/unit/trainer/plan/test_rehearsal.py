"""The GPU layouts that README names, rehearsed on a fake card, against the plan's memory and traffic.

The layout is chosen for the whole model. The quick tests then rehearse it with two layers, and the slow ones with all.
"""

import json
import pickle
import subprocess
import sys
from dataclasses import replace

import pytest
import torch

from conf.loading.load import load
from conf.schema.root import TrainConfig
from rollout.models.shape import shape_of
from tests.support.models.fake_card import LARGE, FakeCard, WrongDevice
from tests.support.paths import ROOT
from trainer.plan.advice import applied
from trainer.plan.build import checkpoint_bytes, lent_bytes, rank_demands
from trainer.plan.choice import find_choice
from trainer.plan.estimate import count_offload_copies
from trainer.plan.inputs import learner_of
from trainer.plan.machine import assumed
from trainer.plan.traffic import count_traffic

REFERENCE = "experiment=finer_3b_spider data.root=x"
OWN = "experiment=one_database_large data.train=x cluster=single_gpu model.path=Qwen/Qwen2.5-Coder-3B-Instruct"
LAYOUTS = {
    "80 GB": f"{REFERENCE} plan.gpu_memory_gib=79.6",
    "48 GB": f"{REFERENCE} plan.gpu_memory_gib=45",
    "80 GB in float32": f"{REFERENCE} plan.gpu_memory_gib=79.6 learner.update_dtype=float32",
    "24 GB with adapters": f"{REFERENCE} plan.gpu_memory_gib=22.5 learner.lora.rank=32",
    "SmolLM3 in two passes": f"{REFERENCE} plan.gpu_memory_gib=32 model=smollm3_3b learner.micro_batch_tokens=9216",
    "two nodes": f"{REFERENCE} plan.gpu_memory_gib=79.6 cluster=nodes",
    "8 cards": f"{REFERENCE} cluster=split pipeline.prompts_per_step=8 learner.ranks=4 rollout.workers=4",
    "16 cards": f"{REFERENCE} cluster=nodes pipeline.prompts_per_step=16 learner.ranks=8 rollout.workers=8",
    "own database on 16 GB": f"{OWN} plan.gpu_memory_gib=16 pipeline.prompts_per_step=2",
    "a student on 24 GB": "experiment=distil_qwen data.train=x plan.gpu_memory_gib=22.5",
}


def plan_tensors(config, shape):
    parts = rank_demands(config, shape)[0].gpu_parts
    return sum(size for part, size in parts if part not in ("context", "embedders"))


@pytest.fixture(scope="module", params=[2, pytest.param(36, marks=pytest.mark.slow)], ids="{} layers".format)
def rehearsals(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("rehearsals")
    for name, line in LAYOUTS.items():
        config = load(TrainConfig, "train", line.split())
        shape = shape_of(config.model)
        choice = find_choice(config, shape, assumed(config))
        config = applied(config, choice | {"plan.completion_tokens": min(300, config.rollout.sampling.max_tokens)})
        rehearsed = replace(shape, layers=min(request.param, shape.layers))
        (folder / f"{name}.pickle").write_bytes(pickle.dumps((config, rehearsed)))
    command = [sys.executable, "-m", "tests.support.models.rehearsal", str(folder)]
    return folder, subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=1800).stderr


def read_rehearsal(rehearsals, name):
    folder, errors = rehearsals
    assert (folder / f"{name}.json").is_file(), errors
    config, shape = pickle.loads((folder / f"{name}.pickle").read_bytes())
    return config, shape, json.loads((folder / f"{name}.json").read_text())


@pytest.mark.timeout(1900)  # the first one waits for all rehearsals
@pytest.mark.parametrize("name", LAYOUTS)
def test_a_layout_trains_within_its_plan(rehearsals, name):
    config, shape, counted = read_rehearsal(rehearsals, name)

    planned = plan_tensors(config, shape)
    # The plan's excess comes from the output layer, so it is set against the model with all its layers.
    left_out = plan_tensors(config, shape_of(config.model)) - planned
    assert 0 <= planned - counted["peak"] <= 0.1 * (counted["peak"] + left_out)
    beside_engine = planned - lent_bytes(config, shape)
    assert max(counted["start"], counted["between steps"]) <= beside_engine

    traffic = count_traffic(config, shape)
    offloaded = count_offload_copies(shape, learner_of(config), passes=2 if "two passes" in name else 1)
    assert traffic.host + offloaded == pytest.approx(counted["moved"], rel=0.1, abs=1e7)  # it leaves out the tokens
    assert traffic.link == counted["broadcast"]


@pytest.mark.timeout(1900)
@pytest.mark.parametrize("name", ["80 GB", "48 GB"])
def test_the_reference_job_keeps_its_weights_and_its_optimizer_on_the_card(rehearsals, name):
    config, shape, counted = read_rehearsal(rehearsals, name)
    assert config.learner.has_bfloat16_state
    assert config.engines_sleep == (name == "48 GB")
    assert counted["moved"] < 1e7
    # The policy, its reference and two moments.
    assert 8 * shape.parameters <= counted["between steps"] < 8.1 * shape.parameters


@pytest.mark.timeout(1900)
@pytest.mark.parametrize("name", ["48 GB", "80 GB in float32", "SmolLM3 in two passes", "8 cards"])
def test_a_checkpoint_takes_the_planned_host_memory_and_disk(rehearsals, name):
    config, shape, counted = read_rehearsal(rehearsals, name)
    planned = dict(rank_demands(config, shape)[0].host_parts)
    for part in ("policy to write", "optimizer to write"):
        assert planned.get(part, 0) == pytest.approx(counted[part], rel=0.001)
    written = counted["policy to write"] + config.learner.ranks * counted["optimizer's file"]
    assert checkpoint_bytes(config, shape) == pytest.approx(written, rel=0.001)


@pytest.mark.parametrize("size", [3, LARGE])
def test_the_card_refuses_a_tensor_of_the_host_and_counts_its_copy(size):
    with pytest.MonkeyPatch.context() as patch, FakeCard() as card:
        card.install(patch)
        on_card, on_host = torch.ones(size, device="cuda"), torch.ones(size)
        with pytest.raises(WrongDevice):
            on_card + on_host
        total = on_card + on_host.to(on_card.device)
        assert total.is_cuda
    assert (card.moved, card.used, card.peak) == (4 * size, 8 * size, 12 * size)
