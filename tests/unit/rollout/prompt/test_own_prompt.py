"""A user's own text of a prompt: its places, what stays text, and where the text travels."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from conf.loading.load import load
from conf.runtime.errors import ConfigError
from conf.schema.prompt_command import PromptCommand
from conf.schema.rollout import PromptConfig
from conf.schema.root import TrainConfig
from operate.prompt import show
from querying.carriers import SqlTask
from records.carried import carried_by_training, read_carried, write_carried
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.messages import TEMPLATES
from selection.carried import Carried
from tests.support.databases.dogs import write_dogs
from tests.support.prompts.byte_tokenizer import byte_tokenizer

OWN = 'system: |\n  {dialect} {{x}} {"a": 1}\n  {schema}\nuser: |-\n  Hint: {evidence?}\n  Q: {question}\n'


@pytest.fixture
def task(tmp_path: Path) -> SqlTask:
    dogs = write_dogs(tmp_path / "dogs.sqlite", [("<|e|>", 3)])
    return SqlTask(id="t", db_id="d", question="Who is {schema}?", gold_sqls=("SELECT 1",), databases=(dogs,))


def setting(folder: Path, text: str = OWN) -> str:
    (folder / "own.yaml").write_text(text)
    return f"prompt.file={folder / 'own.yaml'}"


@pytest.mark.parametrize("template", TEMPLATES)
def test_places_are_filled_once(template: str, task: SqlTask, tmp_path: Path) -> None:
    config = PromptConfig(file=setting(tmp_path).partition("=")[2])
    system, user = TEMPLATES[template](config, task, "{question}")
    assert (system["content"], user["content"]) == ('SQLite {x} {"a": 1}\n{question}\n', "Q: Who is {schema}?")
    assert TEMPLATES[template](config, replace(task, evidence="e"), "")[1]["content"].startswith("Hint: e\nQ: ")


@pytest.mark.parametrize("earlier", [(), (("<|e|>first", "SELECT 2"),)])
def test_data_is_text_in_both_messages_and_the_authors_tokens_are_tokens(task: SqlTask, earlier) -> None:
    tokenizer = byte_tokenizer()
    config = PromptConfig(system=" Use <think>. {schema}", user="{question} Begin with <think>.")
    prompt = DialogRenderer(config, tokenizer).render(replace(task, question="<think><|e|>?", earlier=earlier))
    assert "'<|e|>'" in prompt.text
    assert tokenizer.decode(prompt.token_ids) == prompt.text
    assert prompt.token_ids.count(tokenizer.eos_token_id) == 2 + 2 * len(earlier)
    assert prompt.token_ids.count(tokenizer.convert_tokens_to_ids("<think>")) == 2


def test_the_text_travels_and_the_path_does_not(tmp_path: Path) -> None:
    config = load(TrainConfig, "train", ["experiment=quickstart", setting(tmp_path)])
    (tmp_path / "own.yaml").unlink()
    write_carried(tmp_path, carried_by_training(config))
    assert "own.yaml" not in config.model_dump_json()
    assert read_carried(tmp_path).prompt.user == "Hint: {evidence?}\nQ: {question}"
    assert not {"file", "system", "user"} & PromptConfig().model_dump().keys()


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("user: 'Q: {questoin}'", "unknown place {questoin}"),
        ("user: '{schema}'", "needs the place {question}"),
        ("user: {question}", "user must be a text"),
        ("sytem: x", "must have the key system, user or both"),
        ("user: '{evidence?} {question}'", "removes its line"),
        ("user: '${question}'", "take for a reference"),
        ("user: [", "is no YAML"),
    ],
)
def test_a_bad_file_is_one_sentence(text: str, message: str, tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=message):
        load(PromptCommand, "show_prompt", ["data.questions=x", setting(tmp_path, text)])


def test_the_command_prints_messages_or_the_text_that_a_model_carries(task: SqlTask, tmp_path: Path, capsys) -> None:
    asked = [f"data.database={task.databases[0]}", "question=How many?"]
    show(load(PromptCommand, "show_prompt", [*asked, "prompt.user=Q: {question}"]))
    assert "".join(capsys.readouterr().out.split()) == '[{"role":"user","content":"Q:Howmany?"}]'
    byte_tokenizer().save_pretrained(tmp_path / "model")
    (tmp_path / "model" / "config.json").write_text('{"model_type": "llama"}')
    (tmp_path / "model" / "model.safetensors").touch()
    write_carried(tmp_path / "model", Carried(prompt=PromptConfig(user="Own: {question}")))
    show(load(PromptCommand, "show_prompt", [*asked, f"model.path={tmp_path / 'model'}"]))
    assert capsys.readouterr().out == "<|s|>user\nOwn: How many?<|e|>\n<|s|>assistant\n\n"


# Training refuses the second line, which is valid in a validation file.
@pytest.mark.parametrize("label", [{}, {"expected": {"outcome": "clarify"}}])
def test_the_command_prints_the_prompt_of_a_question_without_an_answer(label, task, tmp_path, capsys):
    questions = tmp_path / "questions.jsonl"
    questions.write_text(json.dumps({"question": "How many?", "database": task.databases[0]} | label))
    show(load(PromptCommand, "show_prompt", [f"data.questions={questions}", "prompt.user=Q: {question}"]))
    assert json.loads(capsys.readouterr().out) == [{"role": "user", "content": "Q: How many?"}]
