"""The program that fits the constants of the look-up and of the confidence."""

import json
import sys
from pathlib import Path

import pytest

from measure import priors
from tests.dogs import write_dogs

NAMES = ["Rex", "Ida", "Ace", "Bob", "Cleo", "Duke", "Elsa", "Finn"]


def write_questions(name, dogs, sqls):
    lines = [
        {"question": f"How old is {dog}?", "sql": sql.format(dog), "database": "pack.sqlite"}
        for dog, sql in zip(dogs, sqls, strict=True)
    ]
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in lines))


@pytest.fixture
def fit(tmp_path, monkeypatch, capsys):
    """The look-up is right for every question of `plain`, and for none of `odd`."""
    monkeypatch.chdir(tmp_path)
    write_dogs(Path("pack.sqlite"), [(name, 11 + place) for place, name in enumerate(NAMES)])
    age, sevenfold = "SELECT age FROM dog WHERE name = '{}'", "SELECT 7 * age FROM dog WHERE name = '{}'"
    write_questions("plain", NAMES[:6], [age] * 6)
    write_questions("odd", NAMES[:6], [age.replace("age", f"{factor} * age") for factor in range(2, 8)])
    write_questions("test", NAMES[6:], [age] * 2)
    write_questions("other", NAMES[6:], [sevenfold] * 2)

    def run(*names, test="test"):
        databases = [word for name in names for word in ("--database", name, name, test)]
        monkeypatch.setattr(sys, "argv", ["priors", *databases])
        assert priors.main() == 0
        return json.loads(capsys.readouterr().out)

    return run


def constants(found):
    return {name: found[name] for name in ("coefficients", "priors")}


def test_each_database_is_scored_with_the_constants_of_the_others(fit):
    plain, odd, both = fit("plain"), fit("odd"), fit("plain", "odd")
    assert both["without"] == {"odd": constants(plain), "plain": constants(odd)}
    assert plain["without"] == {}
    assert constants(both) not in both["without"].values()
    scores = both["scores"]
    assert [scores[name]["shipped"]["right"] for name in ("plain", "odd")] == [2, 0]
    # Who has only seen wrong proposals expects none to be right.
    assert scores["plain"]["without"]["proposal_loss"] > 0.693 > scores["plain"]["shipped"]["proposal_loss"]


def test_test_questions_change_no_constant(fit):
    usual, other = fit("plain"), fit("plain", test="other")
    assert constants(usual) == constants(other)
    assert [found["scores"]["plain"]["shipped"]["right"] for found in (usual, other)] == [2, 0]


def test_a_file_with_one_question_is_refused(fit, monkeypatch, capsys):
    write_questions("few", NAMES[:1], ["SELECT age FROM dog WHERE name = '{}'"])
    monkeypatch.setattr(sys, "argv", ["priors", "--database", "dogs", "few", "test"])
    assert priors.main() == 1
    assert "few needs at least two questions" in capsys.readouterr().err
