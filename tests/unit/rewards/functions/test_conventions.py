"""Functions for TRL and functions for release 0.6.0 each get the arguments that they were written for."""

import asyncio
import json
from contextlib import closing
from pathlib import Path

import pytest

from conf.schema.data import JsonlData
from conf.schema.reward import RewardConfig
from rewards.carriers import RewardResult, plain_answers
from rewards.functions.arguments import TrainingState
from rewards.functions.conventions import MAX_COMPARISONS
from rewards.functions.scoring import RewardFunctions
from rollout.tasks.jsonl import load_jsonl

GOLD, SCRIPT = "SELECT age FROM dog", "CREATE TABLE dog (age INT); INSERT INTO dog VALUES (3);"
ROWS = {
    "cells.csv": f"question,sql,hard,level\nAge?,{GOLD},False,2\nHow old?,{GOLD},True,3\n",
    "chat.jsonl": json.dumps({"question": "Age?", "prompt": [{"role": "user", "content": "Tell."}], "sql": GOLD}),
    "text.jsonl": json.dumps({"prompt": "Age?", "sql": GOLD}),
}
CELLS, CHAT, TEXT = ROWS
CODE = """import json, sqlite3
def own(completions, **row):
    CALLS.append(1)
    return [{value} for completion in completions]
CALLS, WEIGHTS = [], json.load(open("weights.json"))
def is_true(cell): return cell in ("True", "yes")
def attempt(read):
    try: return read()
    except Exception: return 0
"""


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    for name, text in (ROWS | {"dogs.sql": SCRIPT, "weights.json": '{"2": 5, "3": 7}'}).items():
        Path(name).write_text(text)


def score(file, value, *, release=None, texts=(GOLD,)):
    """What a function that returns `value` gives for each row and text."""
    Path("mine.py").write_text(CODE.format(value=value))
    tasks = load_jsonl(JsonlData(train=file, database=str(Path("dogs.sql").absolute()))).train
    blank = (RewardResult(status="scored", total=0.0),)

    async def join():
        with closing(RewardFunctions(RewardConfig(functions=f"{Path.cwd()}/mine.py:own"))) as functions:
            functions.state = TrainingState(releases={"own": release} if release else {})
            return [await functions.join(task, plain_answers([text]), blank, None) for task in tasks for text in texts]

    return [result.total for (result,) in asyncio.run(join())]


@pytest.mark.parametrize(
    ("file", "value", "expected"),
    [
        (CELLS, "row['hard'][0] == 'True'", [0, 1]),
        (CELLS, "is_true(row['hard'][0]) + int(row['level'][0])", [2, 4]),
        (CELLS, "WEIGHTS.get(row['level'][0], 0)", [5, 7]),
        (CELLS, "row['level'][0] == max(json.load(open('weights.json')))", [0, 1]),
        (CELLS, "['1', '2', '3'].index(row['level'][0])", [1, 2]),
        (CHAT, "len(completion)", [19]),
        (CHAT, "'SELECT' in completion", [1]),
        (CHAT, "completion.index('FROM')", [11]),
        (CHAT, "len(row['prompts'][0])", [4]),
        (CHAT, "len(open(row['database'][0]).read()) + len(completion.split())", [59]),
        (TEXT, "attempt(lambda: len(completion[0]['content']))", [19]),
    ],
)
def test_a_function_for_the_earlier_arguments_gets_them(file, value, expected, caplog):
    assert score(file, value) == expected
    assert "from now on" in caplog.text
    assert "mine.py, line" in caplog.text


@pytest.mark.parametrize(
    ("file", "value", "expected"),
    [
        (CELLS, "bool(row['hard'][0])", [100, 201]),
        (CELLS, "{2: 5, 3: 7}.get(row['level'][0], 0)", [105, 207]),
        (CHAT, "len(completion[0]['content']) + len(completion)", [120]),
        (TEXT, "len(completion)", [119]),
        (TEXT, "sqlite3.connect(row['database'][0]).execute(completion).fetchone()[0]", [103]),
    ],
)
def test_a_function_for_trl_is_called_once_for_each_group(file, value, expected, caplog):
    assert score(file, f"100 * len(CALLS) + {value}") == expected
    assert "reward function" not in caplog.text


@pytest.mark.parametrize(
    ("file", "value", "expected"),
    [
        (CELLS, "row['level'][0] == 3 and '3' not in completion", [0, 1]),
        (CHAT, "len(str(completion))", [57]),
        (TEXT, "attempt(lambda: len(open(row['database'][0]).read()))", [0]),
    ],
)
def test_an_unclear_function_keeps_trls_arguments_and_its_line_is_named(file, value, expected, caplog):
    assert score(file, value) == expected
    assert f"change {Path.cwd()}/mine.py, line 4" in caplog.text


def test_the_comparison_waits_for_a_group_that_decides_but_not_for_ever(caplog):
    assert score(CHAT, "'dog' in completion", texts=["a", "b", GOLD]) == [0, 0, 1]
    assert "may expect" not in caplog.text
    assert score(CHAT, "'dog' in completion", texts=["a"] * MAX_COMPARISONS + [GOLD])[-1] == 0
    assert "may expect prompts and completions as texts" in caplog.text


def test_a_bonus_that_is_not_yet_earned_is_called_once_for_each_group(caplog):
    logged = "print(repr(row['level'][0]), file=open('calls.log', 'a'), flush=True) or row['level'][0] == 4"
    assert score(CELLS, logged, texts=["a", "b"]) == [0, 0, 0, 0]
    assert Path("calls.log").read_text().split() == ["2", "2", "3", "3"]
    assert "reward function" not in caplog.text


def test_a_function_that_never_reacts_to_its_cells_is_named(caplog):
    assert set(score(CELLS, "attempt(lambda: row['level'][0].isdigit())", texts=["a"] * MAX_COMPARISONS)) == {0}
    assert f"change {Path.cwd()}/mine.py, line 4: it gets numbers" in caplog.text


def test_further_calls_are_announced(caplog):
    assert score(CELLS, "row['level'][0] == '3' and 'cat' in completion") == [0, 0]
    assert "is called again for some groups" in caplog.text


def test_a_passing_failure_changes_no_argument():
    assert score(CELLS, "bool(row['hard'][0]) / (len(CALLS) > 1)") == [0, 1]


def test_a_failure_on_one_completion_changes_no_argument():
    assert score(CELLS, "row['hard'][0] and 1 or int(completion)", texts=["5", "x", "6"]) == [5, None, 6, 1, 1, 1]


@pytest.mark.parametrize(
    ("file", "value", "earlier", "later"),
    [
        (CELLS, "bool(row['hard'][0])", [1, 1], [0, 1]),
        (CHAT, "len(completion)", [19], [1]),
        (CHAT, "len(row['prompts'][0][0]['content'])", [4], [5]),
        (TEXT, "len(completion)", [1], [19]),
        (TEXT, "row['database'][0].endswith('.sql')", [1], [0]),
    ],
)
def test_a_resumed_run_keeps_the_arguments_of_its_release(file, value, earlier, later):
    assert score(file, value, release="0.6.0") == earlier
    assert score(file, value, release="0.7.0") == later
