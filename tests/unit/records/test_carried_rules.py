"""A project keeps the rules of answering with which it was fitted, when it is resumed or improved."""

from pathlib import Path

import pytest

from conf.load import load
from conf.schema.root import TrainConfig
from records.carried import CARRIED, carried_by_training, write_carried
from selection.carried import RULES_VERSION, Carried
from selection.weighing import SIGNALS


def write_policy(run: Path, *, checks_data: bool, step: int = 1, version: int = 1) -> Path:
    policy = run / "checkpoints" / f"step-{step:06}" / "policy"
    policy.mkdir(parents=True)
    (run / "config.yaml").touch()
    write_carried(policy, Carried(weights=SIGNALS, checks_data=checks_data, rules_version=version))
    return policy


def carry(run: Path, start: Path) -> Carried:
    settings = ["experiment=one_database_v2", "data.train=train.jsonl", f"run.dir={run.parent}", f"run.name={run.name}"]
    config = load(TrainConfig, "train", [*settings, "model=pretrained", f"model.path={start}"])
    return carried_by_training(config)


def gets_earlier_rules(run: Path, start: Path) -> bool:
    return carry(run, start).has_earlier_rules


@pytest.mark.parametrize("checks_data", [False, True])
def test_a_resume_and_a_round_keep_the_rules_and_another_project_gets_todays(checks_data, tmp_path):
    first = tmp_path / "shop" / "runs" / "shop"
    policy = write_policy(first, checks_data=checks_data)
    assert gets_earlier_rules(first, tmp_path / "base") is not checks_data
    assert gets_earlier_rules(first.with_name("improve-001"), policy) is not checks_data
    assert not gets_earlier_rules(tmp_path / "other" / "runs" / "other", policy)


@pytest.mark.parametrize("version", [1, RULES_VERSION])
def test_a_resume_and_a_round_keep_the_version_of_the_rules(version, tmp_path):
    first = tmp_path / "shop" / "runs" / "shop"
    policy = write_policy(first, checks_data=True, version=version)
    assert ("rules_version" in (policy / CARRIED).read_text()) is (version > 1)
    assert carry(first, tmp_path / "base").rules_version == version
    assert carry(first.with_name("improve-001"), policy).rules_version == version
    assert carry(tmp_path / "other" / "runs" / "other", policy).rules_version == RULES_VERSION


def test_a_runs_own_readable_checkpoint_decides_before_its_start(tmp_path):
    start = write_policy(tmp_path / "shop", checks_data=False)
    write_policy(tmp_path / "improve-001", checks_data=True)
    (write_policy(tmp_path / "improve-001", checks_data=True, step=2) / CARRIED).write_text("{")
    assert not gets_earlier_rules(tmp_path / "improve-001", start)
