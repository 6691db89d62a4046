"""Runs, projects and models keep the reading of tables with which they were made."""

import json
import os
import shutil
import subprocess

import pytest

from conf.own_files import read_command_line
from conf.paths import absolute
from conf.processes import module_command
from conf.reading import current_reading, use_reading
from conf.schema.root import TrainConfig
from conf.shipped import ANSWERING, PAIR
from operate.new.project import Project
from records.carried import carried_by_training, read_carried, write_carried
from records.identity import Identity
from records.reading import adopt_reading
from rewards.sql.dialect import dialect_named
from selection.carried import Carried
from tests.lanes.parts import RELEASES
from trainer.resuming.reading import choose_reading

STORED = RELEASES / "68e23ceb" / "stored"
needs_release = pytest.mark.skipif(not STORED.is_dir(), reason=f"needs {STORED}")


@pytest.fixture
def stored(tmp_path):
    return shutil.copytree(STORED, tmp_path / "stored", copy_function=shutil.copyfile)


def read_config(project, *settings):
    line = read_command_line([f"config={project / 'quorum.yaml'}", *settings], "train")
    return absolute(line.load(TrainConfig, "train"), project)


def test_a_folder_has_the_content_key_that_release_0_8_stored(tmp_path):
    (tmp_path / "a.csv").write_text("id,code\n1,\\N\n")
    use_reading("0.8.0")
    assert dialect_named("duckdb").content_key(str(tmp_path)) == "tables-a5295a6262c78510af00bc18fa53d85c"


@needs_release
@pytest.mark.parametrize("model", ["mine", "mine/runs/mine", "runs/first@last", "runs/first/checkpoints/step-000002"])
def test_a_model_of_0_8_keeps_its_reading(stored, model):
    adopt_reading(str(stored / model))
    assert current_reading() == "0.8.0"


@pytest.mark.parametrize("model", [ANSWERING, PAIR, "owner/plain", "http://localhost/v1"])
def test_other_models_have_todays(model):
    use_reading("0.8.0")
    adopt_reading(model)
    assert current_reading() == "0.9.0"


@pytest.mark.parametrize("reading", ["0.8.0", "0.9.0"])
def test_a_written_model_carries_its_reading(tmp_path, reading):
    write_carried(tmp_path, Carried(prompt={"chat_template": "original"}, reading=reading))
    adopt_reading(str(tmp_path))
    assert current_reading() == reading


@needs_release
def test_a_project_of_0_8_keeps_it_in_every_training(stored):
    mine = stored / "mine"
    assert choose_reading(read_config(mine, "resume=auto"), has_rows=True) == "0.8.0"
    assert choose_reading(read_config(mine, "run.name=improve-1"), has_rows=False) == "0.8.0"
    use_reading("0.8.0")
    assert carried_by_training(read_config(mine, "run.name=second")).reading == "0.8.0"
    shutil.rmtree(mine / "runs")
    assert choose_reading(read_config(mine), has_rows=False) == "0.8.0"


def test_a_new_project_has_todays_and_a_begun_run_its_own(tmp_path):
    project = Project(folder=tmp_path, database=tmp_path / "shop")
    project.write_settings()
    run = tmp_path / "runs" / project.name
    assert choose_reading(read_config(tmp_path), has_rows=False) == "0.9.0"
    run.mkdir(parents=True)
    for reading in ("0.8.0", "0.9.0"):
        use_reading(reading)
        Identity(facts={}).write(run)
        assert choose_reading(read_config(tmp_path, "resume=auto"), has_rows=True) == reading


@needs_release
def test_a_project_of_0_8_answers_from_its_folder_as_before(stored):
    exports, question = stored / "exports", "How many drivers have no code?"
    (exports / "drivers_2023.csv").write_text("id,code,number\n1,AAA,4\n2,\\N,\\N\n")
    (exports / "drivers_2024.csv").write_text("id,code,number\n3,\\N,5\n")
    line = {
        "question": question,
        "sql": "SELECT count(*) FROM drivers_2023 WHERE code = '\\N'",
        "database": "../exports",
    }
    with (stored / "mine" / "train.jsonl").open("a") as train:
        train.write(json.dumps(line) + "\n")
    command = module_command("operate.ask", "mine", question, "--format", "json")
    asked = subprocess.run(
        command, cwd=stored, capture_output=True, text=True, env=os.environ | {"TMPDIR": str(stored)}
    )
    assert asked.returncode == 0, asked.stderr
    assert json.loads(asked.stdout)["rows"] == [[1]]
    assert "has the table drivers" not in asked.stderr
    assert read_carried(stored / "mine" / "runs" / "mine").reading == "0.8.0"
