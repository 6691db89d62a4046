"""A study that began before a default changed goes on with the default of that time."""

from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from conf.errors import ConfigError
from conf.load import load
from conf.paths import absolute
from conf.schema.embedders import HashingEmbedder
from conf.schema.measure import AblationConfig
from conf.schema.root import TrainConfig
from measure.ablation.runs import VariantRun, planned
from trainer.planned_runs import check_earlier_runs

REFERENCE = ("experiment=finer_3b_spider", "data.root=spider")


def plan_study(folder: Path, *settings: str, variants: tuple[str, ...] = ("ranked",)) -> list[VariantRun]:
    return planned(AblationConfig(output=str(folder), seeds=(0,), variants=variants, settings=(*REFERENCE, *settings)))


def begin(plan: VariantRun, *settings: str) -> None:
    plan = replace(plan, arguments=(*plan.arguments, *settings))
    plan.folder.mkdir(parents=True)
    config = absolute(load(TrainConfig, "train", plan.arguments), Path.cwd())
    (plan.folder / "config.yaml").write_text(yaml.safe_dump(config.model_dump(mode="json")))
    (plan.folder / "metrics.jsonl").write_text('{"step": 0}\n')


def test_all_arms_go_on_with_the_saved_embedder(tmp_path: Path) -> None:
    begin(plan_study(tmp_path)[0], "reward.memory.embedder.type=hashing")
    plans = plan_study(tmp_path)
    check_earlier_runs(plans)
    assert [plan.config.reward.memory.embedder for plan in plans] == [HashingEmbedder()] * 2


def test_a_written_embedder_is_still_compared(tmp_path: Path) -> None:
    begin(plan_study(tmp_path)[0], "reward.memory.embedder.type=hashing")
    with pytest.raises(ConfigError, match="embedder.type=hashing, not transformers"):
        check_earlier_runs(plan_study(tmp_path, "reward.memory.embedder.type=transformers"))
