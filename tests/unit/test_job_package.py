"""A job is sent all that it can import with its settings, and little else."""

import ast
import json
import subprocess
import sys
from functools import cache
from pathlib import Path

import grimp
import pytest

from conf import PACKAGES
from conf.errors import ConfigError
from conf.load import load
from conf.schema.root import TrainConfig
from operate.jobs import improve, submit
from operate.jobs.__main__ import resubmit
from operate.jobs.client import JobInfo, JobsClient
from operate.jobs.imports import HELP, PARTS, choose_parts, find_modules
from operate.jobs.settings import KINDS, prepare
from operate.jobs.submit import source_files, stage

ROOT = Path(__file__).resolve().parents[2]
OWN = ["data.train=a.jsonl", "data.heldout=b.jsonl"]
GUARDS = """
import json, sys
from pathlib import Path
from conf.own_files import read_command_line
from rewards.builder import check_rewards, open_scorer
from rewards.carriers import Answer
from rewards.sql.executor import ExecutorPool
from conf.schema.reward import RewardConfig
from rollout.tasks.check import check_golds
from trainer.assembly import Assembly
from trainer.command import TrainingCommand
from trainer.data import PreparedData, checked
from trainer.services import _multi_turn
import rollout.prompt
from rollout.linking.linker import build_linker
from rollout.semantic.language import show_query
from rollout.tasks import load_tasks
from trainer.evaluation.known_questions import build_lookup
from trainer.plan.stages import without_skipped_sft
from trainer.searchable import can_search

settings = ["experiment=quickstart", "reward.atomic.enabled=false", "data.train_size=8", "data.heldout_size=4",
            "data.sft_size=4", f"data.root={sys.argv[1]}"]
config = TrainingCommand("trainer").configure(read_command_line(settings, "train"), Path.cwd())
tasks = checked(config, load_tasks(config.data))
with open_scorer(config.reward) as scorer:
    assert scorer.score(tasks.train[0], [Answer(text=tasks.train[0].gold_sqls[0])])[0].total > 0
with ExecutorPool(1) as pool:  # as check_agreement does, with every default component
    assert check_golds(tasks.train[:1], pool=pool, reward=RewardConfig()).tasks
with _multi_turn(config, Path()) as multi_turn:
    assert multi_turn is None
data = PreparedData(stream=None, prompts={}, heldout=(), dropped=(), renderer=object())
assert Assembly(config=config, data=data, services=None, executors=None)._conversations() is None
check_rewards(config.reward), build_linker(config.prompt), without_skipped_sft(config, tasks)
show_query("SELECT 1", tasks.train[0], config.prompt)
assert build_lookup(config, tasks) is None and not can_search(config, tasks)
print(json.dumps({name: vars(module).get("__file__") for name, module in sys.modules.items()}))
"""


@cache
def read_graph() -> grimp.ImportGraph:
    return grimp.build_graph(*PACKAGES, cache_dir=None)


@pytest.mark.parametrize("job", [kind.module for kind in KINDS.values()])
def test_with_all_parts_a_job_lacks_only_the_help(job):
    sent, graph = find_modules(ROOT, job, PARTS), read_graph()
    imports = {(one, other) for one in sent for other in graph.find_modules_directly_imported_by(one)}
    assert {pair for pair in imports if pair[1] not in sent} == {("conf.cli", "conf.help")}
    assert {"rewards.sql.sqlite.sandbox.main", "rollout.models.convert", "rollout.cpu.cache"} <= set(sent)
    assert {name.partition(".")[0] for name in sent}.isdisjoint({"curation", "measure", "operate", "quorum"})


def test_a_round_of_improve_lacks_only_the_help():
    sent, graph = find_modules(ROOT, improve.MODULE, PARTS), read_graph()
    imports = {(one, other) for one in sent for other in graph.find_modules_directly_imported_by(one)}
    assert {pair for pair in imports if pair[1] not in sent} == {("conf.cli", "conf.help")}
    assert {"operate.improve.answers", "trainer.search.given", "rollout.native"} <= set(sent)
    assert find_modules(ROOT, "trainer", PARTS).keys() - sent.keys() <= {"trainer.__main__"}


@pytest.mark.parametrize("parts", [(), *((name,) for name in PARTS)])
def test_a_training_lacks_only_what_functions_import_for_an_unused_part(parts):
    sent, graph = find_modules(ROOT, "trainer", parts), read_graph()
    unused = [HELP, *(part for name, part in PARTS.items() if name not in parts)]
    for one, file in sent.items():
        for other in graph.find_modules_directly_imported_by(one) - set(sent):
            assert any(part.hides(one, other) for part in unused), f"{one} imports {other}"
            top = [node for node in ast.parse((ROOT / file).read_text()).body if isinstance(node, ast.ImportFrom)]
            assert other not in {node.module for node in top}


@pytest.mark.parametrize("left_out", PARTS)
def test_each_part_is_one_that_a_training_does_without(left_out):
    added = find_modules(ROOT, "trainer", [left_out]).keys() - find_modules(ROOT, "trainer", ()).keys()
    assert any(name.startswith(PARTS[left_out].modules) for name in added)


def test_the_functions_that_know_a_part_work_in_a_package_without_it(tmp_path):
    stage(ROOT, package := tmp_path / "package", parts=("demo",))
    done = subprocess.run(
        [sys.executable, "-c", GUARDS, str(tmp_path / "demo")], cwd=package, capture_output=True, text=True, timeout=300
    )
    assert done.returncode == 0, done.stderr
    # An editable installation would serve what the package lacks.
    files = [file for name, file in json.loads(done.stdout).items() if name.partition(".")[0] in PACKAGES]
    assert [file for file in files if not Path(file).is_relative_to(package)] == []


@pytest.mark.parametrize(
    ("settings", "parts"),
    [
        (["experiment=quickstart"], ("demo",)),
        (["experiment=quickstart", "prompt.linking=values"], ("demo", "linking")),
        (["experiment=quickstart", "prompt.language=metric"], ("demo", "metric")),
        (["experiment=quickstart", "evaluation.lookup=true"], ("demo", "lookup")),
        (["experiment=quickstart", "reward.judge.api=http://127.0.0.1:9/v1", "reward.judge.name=m"], ("demo", "judge")),
        (["experiment=one_database", *OWN], ("lookup", "search", "linking")),
        (["experiment=quickstart", "run.dir=s3://store/runs"], ("demo", "bucket")),
        (["experiment=quickstart", "data=demo_dialogs"], ("demo", "dialogs", "turns")),
        (["experiment=quickstart", "reward.remote.url=http://127.0.0.1:9/score"], ("demo", "remote")),
        (["experiment=quickstart", "reward.memory.enabled=true"], ("demo", "memory")),
        (["experiment=quickstart", "environment=sql_agent"], ("demo", "environment")),
        (["experiment=quickstart", "resume=auto"], tuple(PARTS)),
    ],
)
def test_the_settings_choose_the_parts(settings, parts):
    assert choose_parts(load(TrainConfig, "train", [*settings, "reward.atomic.enabled=false"])) == parts


def test_a_recipe_gets_the_components_of_its_reward():
    assert choose_parts(load(TrainConfig, "train", ["experiment=quickstart"])) == ("demo", "atomic")


@pytest.mark.parametrize("flag", ["--multirun", "-m"])
def test_no_job_is_a_sweep(tmp_path, flag):
    with pytest.raises(ConfigError):
        prepare(KINDS["train",], ["experiment=quickstart", flag], tmp_path)


@pytest.mark.parametrize("settings", [["experiment=quickstart"], ["experiment=one_database", *OWN]])
def test_the_source_of_the_first_recipes_is_under_3_mib(tmp_path, settings):
    parts = prepare(KINDS["train",], settings, tmp_path).parts
    assert parts == choose_parts(load(TrainConfig, "train", settings))
    assert sum((ROOT / file).stat().st_size for file in source_files(ROOT, "trainer", parts)) < 3 * 2**20


def test_a_resumed_job_gets_its_starter_again(monkeypatch):
    given = {}
    monkeypatch.setattr(submit, "submit", lambda address, **keywords: given.update(keywords))
    arguments = json.dumps(["python", "trainer", "experiment=one_database", *OWN])
    metadata = {"quorum_arguments": arguments, "quorum_folder": "/runs/x"}
    job = JobInfo(id="x", status="FAILED", entrypoint="e", message="", metadata=metadata, started_s=None, ended_s=None)
    resubmit(JobsClient("http://127.0.0.1:9"), job)
    assert given["starter"] == load(TrainConfig, "train", ["experiment=one_database", *OWN]).model.starter is not None
