"""prompt.linking: a selector that learned on some databases gives hints about another, and never reads the gold."""

import json
import re
from dataclasses import replace

import pytest
from pydantic import ValidationError

from conf.loading.load import load
from conf.runtime.errors import ConfigError, QuorumError
from conf.schema.link import LinkConfig
from conf.schema.rollout import PromptConfig
from conf.schema.root import TrainConfig
from records.carried import read_carried, write_carried
from rollout.linking import selector as selector_module
from rollout.linking.features import SchemaFeatures
from rollout.prompt.schema import SchemaReader
from rollout.prompt.whole import MessageWriter
from selection.carried import Carried
from tests.support.databases.selector import WORLDS, dog_task, renderer, write_world
from tests.support.live_objects import count_live
from trainer.link import link
from trainer.sft.spellings import LOWER_STYLES, Spellings


def questions(world):
    thing, keeper, number, kind, place = world
    joined = f"FROM {thing} JOIN {keeper} ON keeper_id = id"
    return [
        (f"How many {thing}s are there?", f"SELECT count(*) FROM {thing}"),
        (f"What is the {place} of each {keeper}?", f"SELECT {place} FROM {keeper}"),
        (f"What is the {number} of Alpha?", f"SELECT {number} FROM {thing} WHERE {kind} = 'Alpha'"),
        *((f"What is the {one} of each {thing}?", f"SELECT {one} FROM {thing}") for one in (number, kind)),
        (f"What is the {number} of each {thing} in leeds?", f"SELECT {number} {joined} WHERE {place} = 'Leeds'"),
    ]


def link_config(folder, lines):
    (folder / "train.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    data = {"type": "jsonl", "train": str(folder / "train.jsonl")}
    return LinkConfig.model_validate({"data": data, "steps": 200, "output": str(folder / "selector.txt")})


@pytest.fixture(scope="module")
def selector(tmp_path_factory):
    folder = tmp_path_factory.mktemp("selector")
    lines = []
    for place, world in enumerate(WORLDS[:-1]):
        database = write_world(folder, world, more_tables=place)
        lines += [{"question": question, "sql": sql, "database": database} for question, sql in questions(world)]
    assert link(link_config(folder, lines)) == 0
    return folder / "selector.txt"


HINT = """tables: owner, dog
select: dog . stamina
where: owner . town
joins: dog . keeper_id = owner . id
values: owner . town = 'São Paulo'
"""


def test_the_hint_about_an_unseen_database_stands_between_schema_and_question(tmp_path, selector):
    task = dog_task(tmp_path, "What is the stamina of each dog in sao paulo?")
    prompt = renderer(linking="predicted", selector=str(selector)).render(task)
    assert prompt.text == renderer().render(task).text.replace(task.question, HINT + task.question)
    assert prompt.task == task


def test_only_the_oracle_reads_gold_queries(tmp_path, selector):
    task = dog_task(tmp_path, "What is the breed of each dog?")
    other = replace(task, gold_sqls=("SELECT breed FROM dog",), earlier=(("Ranks?", "SELECT rank FROM owner"),))
    fair, oracle = renderer(linking="predicted", selector=str(selector)), renderer(linking="oracle")
    assert fair.render(task).text == fair.render_turn(other, ()).text
    assert "select: dog . breed\n" in fair.render(task).text
    assert "columns: owner . rank\n" in oracle.render(task).text


@pytest.mark.parametrize("linking", ["values", "predicted", "oracle"])
def test_a_hint_has_the_names_of_a_respelled_schema(tmp_path, selector, linking):
    gold = "SELECT stamina FROM dog JOIN owner ON keeper_id = id WHERE town = 'São Paulo'"
    task = dog_task(tmp_path, "What is the stamina of each dog in sao paulo?", gold)
    spellings = (Spellings(SchemaReader(0), {task.id: number}, LOWER_STYLES) for number in range(1, 40))
    spelled = next(one for one in spellings if one.sql(task, "owner dog") == "owners dogs")
    text = (
        renderer(spelled, linking=linking, selector=str(selector) if linking == "predicted" else None).render(task).text
    )
    assert ("owners . town" if linking == "oracle" else "values: owners . town = 'São Paulo'\n") in text
    assert "owner ." not in text
    assert "dog ." not in text


def test_the_selector_sees_the_turns_that_the_prompt_shows_and_no_others(tmp_path, selector):
    task = dog_task(tmp_path, "What is the breed of each dog?")
    turns = (("And Gamma?", "SELECT breed FROM dog WHERE breed = 'Gamma'"),)
    config = PromptConfig(template="bare", example_values=0, linking="predicted", selector=str(selector))
    local, hosted = renderer(linking="predicted", selector=str(selector)), MessageWriter(config)
    assert "values: dog . breed = 'Gamma'" in local.render_turn(task, turns).text
    assert "values: dog.breed = 'Gamma'" in hosted.write(task, turns)[-1]["content"]
    assert "Gamma" not in local.render_turn(replace(task, earlier=turns), ()).text
    assert "Gamma" not in hosted.write(replace(task, earlier=turns))[-1]["content"]


def test_the_hint_of_a_follow_up_stands_with_it(tmp_path, selector):
    task = dog_task(tmp_path, "What is the breed of each dog?")
    history = [("How many dogs are there?", "SELECT count(*) FROM dog")]
    text = renderer(linking="predicted", selector=str(selector)).render_turn(task, history).text
    assert text.count("tables:") == 1
    assert text.index("SELECT count(*)") < text.index("tables:") < text.index(task.question)


def test_a_database_of_300_tables_is_cut_to_what_the_question_needs(tmp_path, selector):
    task = dog_task(tmp_path, "What is the stamina of each dog in sao paulo?", more_tables=298)
    prompt = renderer(linking="predicted", selector=str(selector), max_tokens=60).render(task)
    assert HINT in prompt.text
    assert len(prompt.token_ids) <= 60
    assert prompt.dropped_columns > 850
    needed = {("dog", "stamina"), ("dog", "keeper_id"), ("owner", "id"), ("owner", "town")}
    assert not needed & set(prompt.cut_columns)


def test_unrelated_tables_take_no_room_from_a_conversation(tmp_path, selector):
    task = dog_task(tmp_path, "And in sao paulo?", more_tables=298)
    history = questions(WORLDS[-1])[-3:]
    prompt = renderer(linking="predicted", selector=str(selector), max_tokens=400).render_turn(task, history)
    assert (prompt.dropped_turns, prompt.dropped_columns) == (0, 3 * 298)
    assert "shelf" not in prompt.text


@pytest.mark.parametrize("more_tables", [0, 40])
@pytest.mark.parametrize("question", ["?", "犬は何匹いますか", "dog " * 300], ids=["no word", "Japanese", "long"])
def test_any_question_gets_a_table(tmp_path, selector, question, more_tables):
    task = dog_task(tmp_path, question, more_tables=more_tables)
    assert re.search(
        r"\ntables: (dog|owner|shelf)", renderer(linking="predicted", selector=str(selector)).render(task).text
    )


def test_a_model_carries_the_selector_without_its_file(tmp_path, selector):
    copy = tmp_path / "copy.txt"
    copy.write_text(selector.read_text(), encoding="utf-8-sig", newline="\r\n")
    write_carried(tmp_path, Carried(prompt=PromptConfig(linking="predicted", selector=str(copy))))
    copy.unlink()
    assert read_carried(tmp_path).prompt.selector == selector.read_text().strip()


def test_a_missing_foreign_or_damaged_selector_is_refused(tmp_path, selector):
    (tmp_path / "other.txt").write_text("hello")
    for value, message in [("absent", "cannot be read"), ("other.txt", "no selector")]:
        with pytest.raises(ValidationError, match=message):
            PromptConfig(linking="predicted", selector=str(tmp_path / value))
    with pytest.raises(QuorumError, match="needs prompt.selector"):
        renderer(linking="predicted")
    with pytest.raises(QuorumError, match="damaged"):
        renderer(linking="predicted", selector=selector.read_text()[:-40])


def test_own_text_without_a_place_for_hints_is_refused():
    with pytest.raises(ValidationError, match="stand in the place"):
        PromptConfig(linking="oracle", user="{schema}\n{question}")


def test_a_run_with_the_oracle_says_so_in_its_name():
    with pytest.raises(ConfigError, match="prompt.linking=oracle gives away"):
        load(TrainConfig, "train", ["prompt.linking=oracle"])
    assert load(TrainConfig, "train", ["prompt.linking=oracle", "run.name=oracle"]).prompt.linking == "oracle"


def test_an_endpoint_gets_the_same_hint(tmp_path, selector):
    task = dog_task(tmp_path, "What is the stamina of each dog in sao paulo?")
    config = PromptConfig(schema_format="spaced", template="bare", linking="predicted", selector=str(selector))
    assert MessageWriter(config).write(task)[0]["content"].endswith(HINT + task.question)


def test_answers_alone_teach_no_selector(tmp_path):
    line = {"question": "How many dogs?", "answer": 2, "database": write_world(tmp_path, WORLDS[-1])}
    with pytest.raises(QuorumError, match="no training question has a gold query"):
        link(link_config(tmp_path, [line]))
    assert not (tmp_path / "selector.txt").exists()


def test_only_the_features_of_the_last_databases_are_kept(selector, tmp_path, monkeypatch):
    monkeypatch.setattr(selector_module, "KEPT_DATABASES", 2)
    render, before = renderer(linking="predicted", selector=str(selector)).render, count_live(SchemaFeatures)
    for name in "abcd":
        (folder := tmp_path / name).mkdir()
        render(dog_task(folder, "How many dogs are there?"))
    assert count_live(SchemaFeatures) == before + 2
