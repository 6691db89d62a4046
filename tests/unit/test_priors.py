"""The program that fits the constants of the look-up and of the confidence."""

import json
import sys
from pathlib import Path

import pytest

from measure import priors
from tests.dogs import write_dogs

NAMES = ["Rex", "Ida", "Ace", "Bob", "Cleo", "Duke", "Elsa", "Finn"]


def write_questions(name, dogs, sql):
    lines = [{"question": f"How old is {dog}?", "sql": sql.format(dog), "database": "pack.sqlite"} for dog in dogs]
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in lines))


@pytest.fixture
def fit(tmp_path, monkeypatch, capsys):
    """The look-up is right for every question of `plain`, and for none of `odd`."""
    monkeypatch.chdir(tmp_path)
    write_dogs(Path("pack.sqlite"), [(name, 11 + place) for place, name in enumerate(NAMES)])
    write_questions("known", NAMES[:3], "SELECT age FROM dog WHERE name = '{}'")
    write_questions("plain", NAMES[3:], "SELECT age FROM dog WHERE name = '{}'")
    write_questions("odd", NAMES[3:], "SELECT 7 * age FROM dog WHERE name = '{}'")

    def run(names, *more):
        databases = [word for name in names for word in ("--database", name, "known", name)]
        monkeypatch.setattr(sys, "argv", ["priors", *databases, *more])
        assert priors.main() == 0
        return json.loads(capsys.readouterr().out)

    return run


def test_a_database_that_is_left_out_is_scored_and_changes_no_constant(fit):
    alone, without, both = fit(["plain"]), fit(["plain", "odd"], "--without", "odd"), fit(["plain", "odd"])
    assert (without["coefficients"], without["priors"]) == (alone["coefficients"], alone["priors"])
    assert [scores["fitted"]["right"] for scores in without["scores"].values()] == [5, 0]
    assert (
        without["scores"]["plain"]["fitted"]["proposal_loss"]
        < 0.1
        < 2
        < without["scores"]["odd"]["fitted"]["proposal_loss"]
    )
    # The same proposals are right in half of the questions, so the likeliest chance is a half.
    for loss in ("proposal_loss", "confidence_loss"):
        assert both["scores"]["odd"]["fitted"][loss] == pytest.approx(0.693, abs=0.1)


@pytest.mark.parametrize(("names", "left_out"), [(["plain", "odd"], "od"), (["plain"], "plain")])
def test_only_one_of_several_databases_can_be_left_out(names, left_out, fit, capsys):
    with pytest.raises(SystemExit):
        fit(names, "--without", left_out)
    assert "--without must name one of several databases" in capsys.readouterr().err
