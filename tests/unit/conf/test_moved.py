"""Every name that a release offered does what it did, and says what it is called now."""

import re
import subprocess
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

from conf import front, moved
from conf.errors import ConfigError, QuorumError
from conf.explain import dotted_keys
from conf.front import SETTINGS, VERBS, schema_of
from conf.load import load
from conf.notice import warn_once
from conf.schema.reward import PenaltyConfig, RewardConfig
from conf.schema.root import TrainConfig
from measure.ablation.runs import planned
from rewards.carriers import Answer
from rewards.components import component
from rewards.components.list import COMPONENTS, components
from rewards.sql.completion import extract_sql
from tests.support.paths import ROOT
from tests.support.warned import value_of, warned

SCHEMAS = {primary: schema for schema, primary in map(schema_of, reversed(SETTINGS))}
BIRD = "data=bird data.root=/x"
SPIDER = "data.root=/x predictions=p output=o"


def python(*arguments):
    return subprocess.run([sys.executable, *arguments], capture_output=True, text=True, timeout=120, cwd=ROOT)


def imported(name):
    sys.modules.pop(name, None)
    with pytest.warns(FutureWarning) as said:
        module = import_module(name)
    return module, [str(one.message) for one in said if one.category is FutureWarning]


def test_an_earlier_verb_is_replaced_with_one_line(capsys):
    assert moved.present_verb(["warmup", "seed=1", "warmup"]) == ["sft", "seed=1", "warmup"]
    assert moved.present_verb(["train", "warmup"]) == ["train", "warmup"]
    assert moved.present_verb([]) == []
    assert capsys.readouterr().err == "warning: `quorum warmup` is now `quorum sft`\n"
    assert all((new,) in VERBS and (old,) not in VERBS for old, new in moved.VERBS.items())


@pytest.mark.parametrize(("old", "new"), moved.MODULES.items())
def test_an_earlier_module_leads_to_the_file_of_a_present_one(old, new):
    path = ROOT / new.replace(".", "/")
    assert Path(find_spec(old).origin) in (path.with_suffix(".py"), path / "__main__.py")
    assert Path(find_spec(old).origin).is_file()


@pytest.mark.parametrize(
    ("old", "new", "arguments"),
    [
        ("trainer.warmup", "trainer.sft", ["seed=77", "--cfg", "job"]),
        ("trainer.registry", "records.index", ["no-such-verb"]),
        ("trainer.jobs", "operate.jobs", ["--help"]),
        ("rewards.instances", "curation.instances", ["input=i"]),
    ],
)
def test_an_earlier_command_does_the_same_after_one_line(old, new, arguments):
    was, now = python("-m", old, *arguments), python("-m", new, *arguments)
    assert now.stdout + now.stderr
    assert (was.returncode, was.stdout) == (now.returncode, now.stdout)
    assert was.stderr == f"warning: `python -m {old}` is now `python -m {new}`\n{now.stderr}"


def test_warmup_takes_the_settings_of_a_training_and_leaves_its_folder_free(tmp_path, monkeypatch, capsys):
    seen = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("trainer.run.run", lambda config, sft_alone: seen.append((config, sft_alone)) or 0)
    monkeypatch.setattr(sys, "argv", ["quorum", "warmup", "experiment=quickstart", "pipeline.steps=77"])
    with pytest.raises(SystemExit, match="^0$"):
        front.main()
    ((config, sft_alone),) = seen
    assert sft_alone
    assert config.sft.cache == str(tmp_path / "runs/.cache/sft")
    assert not Path(config.run.dir).is_relative_to(tmp_path)
    assert not Path(config.run.dir).exists()
    assert "pipeline.steps=77 has no effect on the SFT stage" in capsys.readouterr().err


@pytest.mark.parametrize("old", moved.NAMES)
def test_a_divided_module_holds_the_present_objects(old):
    module, (said,) = imported(old)
    for place, names in moved.NAMES[old].items():
        assert f"{', '.join(names)} from {place}" in said
        assert all(vars(module)[name] is vars(import_module(place))[name] for name in names)


@pytest.mark.parametrize(
    ("old", "name"),
    [("trainer.jobs.settings", "KINDS"), ("measure.runs", "PlannedRun"), ("rewards.sql.repair.probe", "Probe")],
)
def test_a_moved_module_holds_the_present_objects(old, name):
    module, said = imported(old)
    assert said == [f"{old} is now {moved.MODULES[old]}"]
    assert vars(module)[name] is vars(import_module(moved.MODULES[old]))[name]


def test_the_warning_of_an_import_is_shown_by_default_at_the_line_of_the_program():
    done = python("-c", "from rewards.sql.parse import parse_query; print(parse_query('select a from t').sql())")
    assert done.stdout == "SELECT a FROM t\n"
    assert re.fullmatch(r"<string>:1: FutureWarning: rewards.sql.parse was divided: [^\n]*\n", done.stderr)


def test_the_modules_of_the_tools_keep_their_earlier_names():
    program = "import rollout.tool_arguments; from rollout.tool_calls import written; from rollout.tools import *"
    done = python(
        "-c", f"{program}; from rollout.tools import calls; print(ExecuteSql.__module__, written is calls.written)"
    )
    assert done.stdout == "rollout.tools.definitions True\n"
    for old in ("tool_arguments", "tool_calls", "tools.ExecuteSql"):
        assert f"<string>:1: FutureWarning: rollout.{old} is now rollout.tools." in done.stderr


def test_a_module_that_never_was_is_missing():
    with pytest.raises(ModuleNotFoundError, match="trainer.jobs.nothing"):
        import_module("trainer.jobs.nothing")


def test_an_executor_starts_without_the_hook():
    done = python("-S", "-c", "import sys, rewards.sql.processes.child; print('conf' in sys.modules)")
    assert done.stdout == "False\n"


def test_a_function_in_the_earlier_table_of_penalties_is_deducted(monkeypatch):
    table = imported("rewards.components.penalties")[0].PENALTIES
    # Both tables get their entries back afterwards.
    monkeypatch.setitem(COMPONENTS, "length", COMPONENTS["length"])
    monkeypatch.setitem(table.data, "length", table["length"])
    before = table["length"]
    table["length"] = lambda facts: before(facts) * facts.judged.level
    answer = Answer(text="SELECT 1", length_share=0.25)
    facts = component.Facts(task=None, answer=answer, extraction=extract_sql(answer.text, thinking=False), level=2)
    last = components(RewardConfig(penalties=PenaltyConfig(length=0.1)))[-1]
    assert (last.name, last.role, last.values([facts])) == ("length", "deducted", [0.5])


@pytest.mark.parametrize(
    ("primary", "others", "old", "new", "value"),
    [
        ("train", "", "warmup.steps=9", "sft.steps", 9),
        ("train", "", "++warmup.cache=123", "sft.cache", "123"),
        ("train", "sft.steps=5", "warmup.steps=9", "sft.steps", 9),
        ("train", "", "~warmup.steps", "sft.steps", 1000),
        ("train", "", "data.warmup_size=9", "data.sft_size", 9),
        ("train", BIRD, "data.train_limit=9", "data.train_size", 9),
        ("train", BIRD, "data.heldout_limit=9", "data.heldout_size", 9),
        ("train", BIRD, "data.train_databases=a/b", "data.train_database_folder", "a/b"),
        ("train", BIRD, "data.heldout_databases=a/b", "data.heldout_database_folder", "a/b"),
        ("train", "", "reward.execution.budget.vm_steps=9", "reward.execution.budget.sqlite.vm_steps", 9),
        ("train", "", "reward.execution.budget={heap_mib:9}", "reward.execution.budget.sqlite.heap_mib", 9),
        ("benchmark_spider", SPIDER, "execution.budget.heap_mib=9", "execution.budget.sqlite.heap_mib", 9),
        ("instances", "input=i databases=d output=o", "budget.value_bytes=9", "budget.sqlite.value_bytes", 9),
        ("throughput", "against=trl", "job=short", "workload", "short"),
    ],
)
def test_an_earlier_setting_sets_the_present_one(primary, others, old, new, value):
    config, (said,) = warned(f"{others} {old}", SCHEMAS[primary], primary)
    assert value_of(config, new) == value
    assert f" is now {new}" in said


def test_a_number_of_held_out_databases_is_no_folder():
    config, said = warned(f"{BIRD} data.heldout_databases=3")
    assert (config.data.heldout_databases, config.data.heldout_database_folder, said) == (3, "dev_databases", [])


def test_a_reference_to_an_earlier_setting_is_resolved():
    config, said = warned("pipeline.steps=${warmup.steps}")
    assert (config.pipeline.steps, said) == (400, ["warmup.steps is now sft.steps"])


def test_an_earlier_name_is_unknown_to_a_command_without_the_present_one():
    with pytest.raises(ConfigError, match="^job is not a setting"):
        load(TrainConfig, "train", ["job=short"])


def test_the_strict_reward_keeps_its_values():
    strict, (said,) = warned("experiment=quickstart_reasoning reward=strict")
    settings = moved.CHOICES["ablation", "variants", "strict"][1]
    assert said.startswith("reward=strict is now reward=ranked")
    assert strict == load(TrainConfig, "train", ["experiment=quickstart_reasoning", "reward=ranked", *settings])
    assert (strict.reward.rank_correct_first, strict.reward.execution.instances) == (True, "primary")


def test_the_strict_variant_of_an_ablation_trains_with_the_strict_reward():
    config, (said,) = warned("output=o seeds=[0] variants=[strict]", SCHEMAS["ablation"], "ablation")
    assert said.startswith("variants=[strict] is now variants=[ranked]")
    rewards = [load(TrainConfig, "train", plan.arguments).reward for plan in planned(config)]
    assert rewards == [warned(f"experiment=quickstart_reasoning reward={one}")[0].reward for one in ("finer", "strict")]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("warmup=tiny model=pretrained model.path=m", (True, 400, 2e-3, 192)),
        ("warmup=smoke model=pretrained model.path=m", (True, 20, 1e-3, 1024)),
        ("warmup=none model=pretrained model.path=m", (False, 1000, 1e-3, 1024)),
        ("warmup=tiny experiment=quickstart_reasoning", (True, 400, 2e-3, 256)),
    ],
)
def test_an_earlier_warmup_keeps_its_values_below_those_of_the_experiment(line, expected):
    config, (said,) = warned(line)
    assert (config.sft.enabled, config.sft.steps, config.sft.learning_rate, config.sft.max_tokens) == expected
    assert said.startswith(f"{line.split()[0]} is now {line.split()[0].replace('warmup', 'sft')}")


def test_a_setting_that_nothing_reads_is_left_out_with_the_reason():
    config, said = warned(f"{SPIDER} metrics.resamples=9", SCHEMAS["benchmark_spider"], "benchmark_spider")
    assert config == load(SCHEMAS["benchmark_spider"], "benchmark_spider", SPIDER.split())
    assert said == ["metrics.resamples has no effect: intervals come from a formula, without resampling; leave it out"]


def test_a_measurement_of_nothing_is_a_warning():
    config, said = warned("root=r measures=[]", SCHEMAS["benchmark_rewards"], "benchmark_rewards")
    assert (config.measures, said) == ((), ["measures=[] measures nothing: name a measure, or leave it out"])


def test_a_warning_is_written_once(capsys):
    warn_once.cache_clear()
    for _ in range(2):
        load(TrainConfig, "train", ["warmup.steps=9", "learner.lora.alpha=4"])
    assert len(capsys.readouterr().err.splitlines()) == 2


def test_saved_settings_get_their_present_names():
    saved = {"warmup": {"steps": 9}, "data": {"train_limit": 3, "heldout_databases": "2024"}}
    assert moved.moved(saved) == {"sft": {"steps": 9}, "data": {"train_size": 3, "heldout_database_folder": "2024"}}
    assert moved.moved({"data": {"heldout_databases": 4}}) == {"data": {"heldout_databases": 4}}


def test_the_table_names_present_settings_and_hides_none():
    keys = {primary: set(dotted_keys(schema)) for primary, schema in SCHEMAS.items()}
    for old, new in moved.SETTINGS.items():
        commands = [known for known in keys.values() if new in known]
        assert commands, new
        assert not any(old in known for known in commands), old
    for commands, sections in moved.WITHOUT_EFFECT.items():
        names = {f"{section}.{leaf}".lstrip(".") for section, leaves in sections.items() for leaf in leaves.split()}
        assert [(command, names - keys[command]) for command in commands if names - keys[command]] == []


def renamings():
    """(earlier, now) for all of the table, as the page writes them."""
    yield from ((f"quorum {old}", f"quorum {new}") for old, new in moved.VERBS.items())
    for old, new in moved.MODULES.items():
        yield old.removesuffix(".__main__"), moved.SUCCESSORS.get(old, new).split()[-1]
    for places in moved.NAMES.values():
        yield from ((name, place) for place, names in places.items() for name in names)
    for old, new in (moved.SETTINGS | moved.FOLDERS | moved.OPTIONS).items():
        yield (moved.leaf_of(old), "budget.sqlite") if "budget.sqlite." in new else (old, new)
    yield from ((f"{name}=[{old}]", f"{name}=[{new}]") for (_, name, old), (new, _) in moved.CHOICES.items())


def test_the_page_lists_the_table_and_no_other_name():
    page = (ROOT / "docs" / "upgrading.md").read_text()
    cells = re.findall(r"^\| (`.*) \| (.*) \|$", page.partition("## Changed defaults")[0], re.MULTILINE)
    rows = [[set(re.findall(r"`(.*?)`", cell)) for cell in row] for row in cells]
    assert [pair for pair in renamings() if not any(pair[0] in old and pair[1] in new for old, new in rows)] == []
    dropped = {name for _, name in moved.DROPPED}
    assert all(any(name in old and not new for old, new in rows) for name in dropped)
    beside = {"warmup.steps", "bench ablation", "bench throughput", "budget"}
    listed = set().union(*(old for old, _ in rows)) - beside
    assert listed == {old for old, _ in renamings()} | dropped | set(moved.NAMES)


def test_the_schema_of_a_module_is_found_under_its_earlier_name():
    assert schema_of("measure.contest") == schema_of("operate.contest")


@pytest.mark.parametrize(
    ("old", "new", "names"),
    [
        ("conf.schema.root", "conf.schema.conflicts", "TOKEN_LOSSES ORACLE"),
        ("trainer.search.stage", "trainer.prepared.searchable", "can_search"),
        ("trainer.search.find", "trainer.search.databases", "MAX_CELLS"),
        ("rewards.sql.repair.text", "rewards.quoting", "quote_text"),
        ("rewards.sql.repair.keys", "rewards.sql.keys", "Key declared_keys stated_keys"),
        ("benchmarks.prediction_tables", "benchmarks.pairing_by_text", "QUOTED"),
    ],
)
def test_a_name_that_left_its_module_is_still_found_there(old, new, names):
    assert all(vars(import_module(old))[name] is vars(import_module(new))[name] for name in names.split())


def test_a_project_is_still_started_with_three_arguments(tmp_path):
    from operate.new.__main__ import start_project
    from operate.new.project import Project

    with pytest.raises(QuorumError, match="--column names a column of --questions"):
        start_project(Project(folder=tmp_path / "new", database=tmp_path / "a.sqlite"), None, {"sql": "Query"})


@pytest.mark.parametrize(("setting", "questions"), [("algo.sampler.questions=2", 2), ("prompt=finer", 4)])
def test_a_line_that_fits_only_the_earlier_experiment_gets_its_values(setting, questions, capsys):
    line = ["experiment=smollm3_spider", "data.root=spider"]
    config = load(TrainConfig, "train", [*line, setting])
    assert (config.algo.sampler.questions, config.prompt.max_tokens, config.sft.enabled) == (questions, 768, False)
    assert "has its values of 0.6.0" in capsys.readouterr().err
    assert load(TrainConfig, "train", [*line, "prompt=short"]).sft.enabled
    with pytest.raises(ConfigError, match="seed"):
        load(TrainConfig, "train", [*line, "seed=x"])
