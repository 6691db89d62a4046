"""The prompt without a schema: the names and values that the shipped selector chooses for it."""

from dataclasses import replace

import pytest

from rollout.models.starter import read_about
from rollout.prompt import PromptRenderer, PromptTooLong
from rollout.prompt.whole import MessageWriter
from selection.carried import Carried
from tests.support.databases.kennel import write_kennel
from trainer.sft.base_model import train_tokenizer

PROMPT = Carried.model_validate_json(read_about("smollm2_135m").carried).prompt
MORE = "INSERT INTO vet VALUES ('Max', 'New York'), ('Which', 'Age');"


@pytest.fixture(scope="module")
def task(tmp_path_factory):
    return write_kennel(tmp_path_factory.mktemp("kennel"), more=MORE)


@pytest.fixture(scope="module")
def lines(task):
    writer = MessageWriter(PROMPT)
    return lambda question, **more: writer.write(replace(task, question=question, **more))[0]["content"].splitlines()


def test_the_prompt_has_evidence_a_line_of_names_and_the_question(lines):
    evidence, names, question = lines("What is the age of the dogs in leeds?", evidence="in years")
    assert (evidence, question) == ("in years", "What is the age of the dogs in leeds?")
    assert sorted(names.removeprefix("use ").split("; ")) == ["dog: age", "owner: city = 'Leeds'"]


def test_only_whole_values_that_are_meant_are_named(lines):
    names = lines("Which dog of the highest age lives in New York?", evidence="highest refers to MAX(age)")[1]
    assert [text for text in ("New York", "York", "Max", "Which", "Age") if f"'{text}'" in names] == ["New York"]


def test_a_question_that_is_too_long_is_refused_without_cutting_columns(task):
    renderer = PromptRenderer(PROMPT, train_tokenizer(["dog"], 300, 2048))
    with pytest.raises(PromptTooLong, match=r"kennel: \d+ tokens, the budget is prompt.max_tokens=384"):
        renderer.render(replace(task, question="woof " * 200))
