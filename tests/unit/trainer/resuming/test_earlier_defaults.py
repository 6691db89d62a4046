"""A run or a study that began before a default changed goes on with the default of that time."""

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
from trainer.planned_runs import check_earlier_runs, with_earlier_defaults
from trainer.resuming.saved_settings import with_saved_settings

REFERENCE = ("experiment=finer_3b_spider", "data.root=spider")
EARLIER = (
    "algo.loss.type=grpo",
    "algo.importance.cap=3",
    "learner.schedule=constant",
    "pipeline.probe=false",
    "prompt.example=false",
    "reward.format.needs_query=false",
)


def plan_study(folder: Path, *settings: str, variants: tuple[str, ...] = ("ranked",)) -> list[VariantRun]:
    return planned(AblationConfig(output=str(folder), seeds=(0,), variants=variants, settings=(*REFERENCE, *settings)))


def begin(plan: VariantRun, *settings: str) -> None:
    plan = replace(plan, arguments=(*plan.arguments, *settings))
    plan.folder.mkdir(parents=True)
    config = absolute(load(TrainConfig, "train", plan.arguments), Path.cwd())
    saved = config.model_dump(mode="json")
    if not config.reward.format.needs_query:
        del saved["reward"]["format"]["needs_query"]  # as earlier releases wrote it
    (plan.folder / "config.yaml").write_text(yaml.safe_dump(saved))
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


def describe_recipe(config: TrainConfig) -> tuple[object, ...]:
    objective = (config.algo.loss.type, config.algo.importance.cap, config.learner.schedule)
    return (*objective, config.prompt.example, config.reward.format.needs_query)


def test_all_arms_keep_the_loss_and_prompt_with_which_the_study_began(tmp_path: Path) -> None:
    begin(plan_study(tmp_path)[0], *EARLIER)
    plans = plan_study(tmp_path, variants=("finer", "ranked", "ranked learner.schedule=linear"))
    check_earlier_runs(plans)
    assert [describe_recipe(plan.config) for plan in plans[-2:]] == [
        ("grpo", 3.0, "constant", False, False),
        ("grpo", 3.0, "linear", False, False),
    ]


@pytest.mark.parametrize("groups", [(), ("algo=finer", "learner=finer")])
def test_a_begun_run_keeps_its_loss_schedule_and_prompt(tmp_path: Path, groups: tuple[str, ...]) -> None:
    plan = plan_study(tmp_path, *groups)[0]
    assert describe_recipe(plan.config) == ("dapo", 2.0, "linear", True, True)
    begin(plan, *EARLIER)
    resumed = with_saved_settings(absolute(plan.config, Path.cwd()), plan.arguments)
    assert describe_recipe(resumed) == ("grpo", 3.0, "constant", False, False)


def test_a_begun_reference_job_keeps_its_questions_about_empty_databases(tmp_path: Path) -> None:
    plan = plan_study(tmp_path)[0]
    begin(plan)
    saved = yaml.safe_load((plan.folder / "config.yaml").read_text())
    assert saved["pipeline"].pop("empty_databases") == "skip"
    (plan.folder / "config.yaml").write_text(yaml.safe_dump(saved))
    overrides = [*plan.arguments, "resume=auto"]
    today = absolute(load(TrainConfig, "train", overrides), Path.cwd())
    assert with_saved_settings(today, overrides).pipeline.empty_databases == "keep"
    assert {arm.config.pipeline.empty_databases for arm in plan_study(tmp_path)} == {"keep"}


def plan_experiment(folder: Path, *settings: str, variants: tuple[str, ...]) -> list[VariantRun]:
    return planned(AblationConfig(output=str(folder), seeds=(0,), variants=variants, settings=settings))


@pytest.mark.parametrize("experiment", ["own_data_large", "one_database_large"])
def test_what_began_with_a_large_model_keeps_its_binary_reward(tmp_path: Path, experiment: str) -> None:
    settings = (f"experiment={experiment}", "data.train=questions.jsonl")
    variants = ("learner.learning_rate=1e-4", "learner.learning_rate=2e-4", "reward=finer")
    first = plan_experiment(tmp_path, *settings, variants=variants)[0]
    reward = first.config.reward
    assert (reward.atomic.enabled, reward.memory.enabled, reward.execution.constant_answer) == (True, False, "wrong")

    begin(first, "reward=binary")
    resumed = with_saved_settings(absolute(first.config, Path.cwd()), first.arguments)
    assert (resumed.reward.atomic.enabled, resumed.reward.execution.wrong_result) == (False, 0.0)
    plans = plan_experiment(tmp_path, *settings, variants=variants)
    check_earlier_runs(plans)
    assert [plan.config.reward.atomic.enabled for plan in plans] == [False, False, True]


def test_a_study_of_the_3b_experiment_that_began_without_a_cold_start_gets_none(tmp_path: Path) -> None:
    settings, variants = ("experiment=smollm3_spider", "data.root=spider"), ("finer", "ranked")
    first = plan_experiment(tmp_path, *settings, variants=variants)[0]
    assert (first.config.sft.enabled, first.config.prompt.linking) == (True, "more_names")

    earlier_prompt = ("prompt=bare", "prompt.template=finer", "prompt.max_tokens=768")
    earlier_evaluation = ("evaluation.points=null", "evaluation.temperature=1.0")
    begin(first, "sft=none", "algo.sampler.type=by_database", *earlier_prompt, *earlier_evaluation)
    plans = plan_experiment(tmp_path, *settings, variants=variants)
    check_earlier_runs(plans)
    assert {(plan.config.sft.enabled, plan.config.prompt.schema_format) for plan in plans} == {(False, "compact")}


def test_a_begun_plan_of_the_3b_experiment_that_names_no_steps_keeps_its_32(tmp_path: Path) -> None:
    (plan,) = plan_experiment(tmp_path, "experiment=smollm3_spider", "data.root=spider", variants=("finer",))
    plan = replace(plan, arguments=("experiment=smollm3_spider", "data.root=spider"))
    assert load(TrainConfig, "train", plan.arguments).pipeline.steps == 20

    earlier_prompt = ("prompt=bare", "prompt.template=finer", "prompt.max_tokens=768")
    earlier_evaluation = ("evaluation.points=null", "evaluation.temperature=1.0")
    begin(plan, "sft=none", "algo.sampler.type=by_database", "pipeline.steps=32", *earlier_prompt, *earlier_evaluation)
    (kept,) = with_earlier_defaults([plan])
    check_earlier_runs([kept])
    assert load(TrainConfig, "train", kept.arguments).pipeline.steps == 32


def test_a_study_that_began_with_a_float32_copy_and_short_prompts_keeps_both(tmp_path):
    begin(plan_study(tmp_path)[0], "learner.update_dtype=float32", "prompt.max_tokens=1500")
    plans = plan_study(tmp_path)
    check_earlier_runs(plans)
    assert {(plan.config.learner.update_dtype, plan.config.prompt.max_tokens) for plan in plans} == {("float32", 1500)}
