"""The prompt for a database that the model has not learned, with the shipped selector."""

from dataclasses import replace

import pytest

from rollout.linking.near_values import is_near
from rollout.models.starter import read_about
from rollout.prompt.whole import MessageWriter
from selection.carried import Carried
from tests.support.databases.kennel import write_kennel

FEW = Carried.model_validate_json(read_about("smollm2_135m").carried).prompt
MORE = FEW.model_copy(update={"linking": "more_names", "example_values": 2})
ROWS = """
ALTER TABLE dog ADD COLUMN sex TEXT;
UPDATE dog SET sex = CASE WHEN age > 3 THEN 'M' ELSE 'F' END;
INSERT INTO owner VALUES (4, 'Fuller', 'Sheffield'), (5, 'Nathan', 'Hull');
"""


@pytest.fixture(scope="module")
def hint(tmp_path_factory):
    task = write_kennel(tmp_path_factory.mktemp("kennel"), more=ROWS)
    writers = {prompt.linking: MessageWriter(prompt) for prompt in (FEW, MORE)}

    def write(question, linking="more_names"):
        [message] = writers[linking].write(replace(task, question=question))
        return message["content"].removesuffix(f"\n{question}")

    return write


def test_a_table_that_is_only_counted_is_named(hint):
    question = "Count the dogs for each city."
    assert hint(question, "names") == "use owner: city"
    assert hint(question).splitlines()[0] == "use owner: city; dog"


def test_a_column_that_the_question_calls_otherwise_is_in_the_second_line(hint):
    question = "List the names of the dogs and their seniority."
    first, second = hint(question).splitlines()
    assert (first.startswith("use dog: name"), "age" in first) == (True, False)
    assert second.startswith("maybe ")
    assert "age" in second


@pytest.mark.parametrize("typed", ["Shefield", "sheffeild", "Sheffielld"])
def test_a_misspelt_value_is_shown_as_it_is_stored(hint, typed):
    question = f"Which owners live in the city {typed}?"
    assert "city = 'Sheffield'" in hint(question)
    assert "Sheffield" not in hint(question, "names")


def test_everyday_words_are_no_misspelt_names(hint):
    assert "'" not in hint("Give the full name of the owners with more than 1 dog.")


def test_a_compared_column_without_a_named_value_shows_examples(hint):
    assert "sex ('F', 'M')" in hint("How many dogs have the sex female?")


def test_each_column_that_holds_a_value_shows_it(hint):
    found = hint("Which vets and owners are in the town York?")
    assert "town = 'York'" in found
    assert "city = 'York'" in found


@pytest.mark.parametrize(
    ("said", "stored", "near"),
    [
        ("cats", "cat", True),
        ("asian", "asia", True),
        ("new yrok", "new york", True),
        ("cut", "cat", False),
        ("than", "nathan", False),
        ("model 100", "model 1000", False),
        ("austria", "australia", False),
    ],
)
def test_near_texts(said, stored, near):
    assert is_near(said, stored) is near
