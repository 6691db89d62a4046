"""The search and the template questions on a table with positions. The table and the questions are model-written."""

import json
import re
import sqlite3
from contextlib import closing, suppress
from dataclasses import replace
from random import Random

import pytest

from conf.loading.load import load
from conf.schema.reward import BudgetConfig
from conf.schema.root import TrainConfig
from querying.answers.reader import read_known_answer
from querying.carriers import SqlTask
from querying.sql.executor import ExecutorPool
from querying.sql.probe import Probe
from querying.sql.query import Query
from rollout.tasks import TaskSet
from rollout.tasks.wtq.tables import write_table
from trainer.search.find import find_queries
from trainer.search.stage import TEMPLATES_FILE, with_found_queries
from trainer.search.tables import Tables
from trainer.search.templates.roles import Roles
from trainer.search.templates.slots import Slots, Unsuited
from trainer.search.templates.write import fill_template, read_kinds, write_questions

CELLS = [
    ["Rank", "Club", "Town", "Points", "Crowd", "Years", "Result", "Notes"],
    ["1", "Rovers", "Porto", "310", "900 fans", "1950–1961", "W 3–0", "Promoted early"],
    ["2", "Albion", "Lima", "540", "400 fans", "1962–1964", "L 1–2", ""],
    ["3", "Athletic", "Porto", "0", "750 fans", "1941–1990", "W 5–4", "Promoted late"],
    ["4", "Wanderers", "Cork", "125", "820 fans", "1971–1975", "W 2–1", "Folded"],
    ["5", "Celtic", "Lima", "470", "130 fans", "1933–1938", "L 0–6", "Merged"],
    ["6", "Harriers", "Lima", "280", "610 fans", "1955–1959", "W 1–0", ""],
]


@pytest.fixture(scope="module")
def pool():
    with ExecutorPool(1) as started:
        yield started


@pytest.fixture(scope="module")
def task(tmp_path_factory):
    return write_task(tmp_path_factory.mktemp("table") / "clubs.sqlite", CELLS)


def write_task(file, cells):
    write_table(file, cells, derive=True)
    answer, question = read_known_answer("Albion"), "Which club has the most points?"
    return SqlTask(
        id=file.stem, db_id=file.stem, question=question, gold_sqls=(), answer=answer, databases=(str(file),)
    )


def execute(task, sql):
    with closing(sqlite3.connect(task.databases[0])) as connection:
        return connection.execute(sql).fetchall()


def draw(task, pool, name):
    """Many questions of one kind, each with the rows of its query."""
    probe = Probe(
        query=Query(database=task.databases[0], sql="", budget=BudgetConfig(), dialect="sqlite"), executors=pool
    )
    tables = Tables(probe, 1000, (), lambda: False)
    [sheet] = tables.sheets
    roles, random, drawn = Roles(tables, sheet), Random(0), {}
    for _ in range(150):
        with suppress(Unsuited):
            question, sql = fill_template(read_kinds()[name], Slots(tables, sheet, roles, random), random)
            drawn[question] = execute(task, sql)
    return drawn


@pytest.mark.parametrize(
    ("question", "answer", "sql"),
    [
        ("Which club is last?", "Harriers", "SELECT t.club FROM t ORDER BY t.row_id DESC LIMIT 1"),
        (
            "Which club comes after Athletic?",
            "Wanderers",
            "SELECT t.club FROM t WHERE t.row_id = (SELECT t.row_id FROM t WHERE t.club = 'Athletic') + 1",
        ),
        (
            "Which club is above Celtic?",
            "Wanderers",
            "SELECT t.club FROM t WHERE t.row_id = (SELECT t.row_id FROM t WHERE t.club = 'Celtic') - 1",
        ),
        (
            "Which club has more points, Rovers or Celtic?",
            "Celtic",
            "SELECT t.club FROM t WHERE t.club IN ('Rovers', 'Celtic') ORDER BY t.points DESC LIMIT 1",
        ),
        (
            "How many more points has Celtic than Rovers?",
            160,
            "SELECT max(t.points) - min(t.points) FROM t WHERE t.club IN ('Celtic', 'Rovers')",
        ),
        ("Which club did Athletic beat?", "Wanderers", None),
    ],
)
def test_the_search_relates_two_rows(task, pool, question, answer, sql):
    asked = replace(task, question=question, answer=read_known_answer(answer))
    assert find_queries([asked], pool, BudgetConfig(), seconds=1e9).queries.get(task.id) == sql


RIDERS = [
    ["Rider", "Home", "Laps"],
    ["Ada Quill", "Porto, Portugal", "41"],
    ["Ben O'Marsh", "Lima, Peru", "57"],
    ["Cy Tarrow", "Braga, Portugal", "66"],
    ["Di Vellum", "Faro, Portugal", "23"],
    ["Ed Sorrel", "Chile", "12"],
    ["Flo Wicket", "Arica, Chile", "30"],
]


@pytest.mark.parametrize(
    ("question", "answer", "sql"),
    [
        ("how many laps did tarrow ride?", 66, "SELECT t.laps FROM t WHERE t.rider = 'Cy Tarrow'"),
        ("how many riders are from portugal?", 3, "SELECT count(*) FROM t WHERE t.home LIKE '%Portugal%'"),
        ("how many riders are from chile?", 2, "SELECT count(*) FROM t WHERE t.home LIKE '%Chile%'"),
        (
            "which riders are not from portugal?",
            ["Ben O'Marsh", "Ed Sorrel", "Flo Wicket"],
            "SELECT t.rider FROM t WHERE t.home NOT LIKE '%Portugal%'",
        ),
        (
            "what is the difference in laps between marsh and velum?",
            34,
            "SELECT max(t.laps) - min(t.laps) FROM t WHERE t.rider IN ('Ben O''Marsh', 'Di Vellum')",
        ),
    ],
)
def test_the_search_uses_the_cells_that_the_prompt_names(tmp_path, question, answer, sql):
    asked = replace(write_task(tmp_path / "riders.sqlite", RIDERS), question=question, answer=read_known_answer(answer))
    settings = ["experiment=wtq", f"data.root={tmp_path}", "sft.templates=0", f"sft.cache={tmp_path / 'cache'}"]

    def search(*more):
        config = load(TrainConfig, "train", [*settings, *more])
        taught = with_found_queries(
            config, TaskSet(sft=(), train=(asked,), heldout=()), tmp_path, again=True, cached=True
        )
        return [imitated.gold_sqls[0] for imitated in taught.sft]

    assert search() == [sql]
    assert search("prompt.linking=none") != [sql]


@pytest.mark.parametrize("name", read_kinds())
def test_every_kind_gives_whole_questions_and_queries_that_run(task, pool, name):
    drawn = draw(task, pool, name)
    assert any(drawn.values())
    assert [question for question in drawn if re.search(r"[(){}<>|]|  ", question)] == []


@pytest.mark.parametrize(
    ("name", "wording", "answer"),
    [
        ("neighbour", r"(after|below|behind|followed) Athletic", "Wanderers"),
        ("neighbour", r"(before|above|prior to|preceded) Athletic", "Albion"),
        ("extreme", r"(who|club) \w+ the (most|highest).* crowd", "Rovers"),
        ("extreme", r"(who|club) \w+ the (least|lowest).* crowd", "Celtic"),
        ("longest_span", r"(who|club) .* longest", "Athletic"),
        ("count_results", r"\b(win|won|wins)\b", 4),
        ("margin", r"(who|club) .* largest margin", "Celtic"),
        ("same", r"town as Rovers", "Athletic"),
        ("total", r"total .*points", 1725),
    ],
)
def test_a_query_answers_its_question(task, pool, name, wording, answer):
    results = [rows for question, rows in draw(task, pool, name).items() if re.search(wording, question)]
    assert results
    assert all(rows == [(answer,)] for rows in results)


def test_a_table_without_questions_leaves_its_share_to_the_next(task, pool, tmp_path):
    bare = write_task(tmp_path / "bare.sqlite", [["Size"], ["1"], ["1"]])
    written = write_questions([bare, task], 10, pool, BudgetConfig())
    assert [template.db_id for template in written] == ["clubs"] * 10
    assert len({template.gold_sqls for template in written}) == 10


def test_cells_that_look_like_templates_stay_text(pool, tmp_path):
    names = ["{table}", "<x|y>", "x(y|z)", "it's"]
    odd = write_task(tmp_path / "odd.sqlite", [["Name"], *([name] for name in names)])
    questions = " ".join(draw(odd, pool, "neighbour"))
    assert all(name in questions for name in names)


def test_templates_are_only_imitated_and_a_resumed_run_gets_the_same(task, tmp_path):
    config = load(TrainConfig, "train", ["experiment=wtq", f"data.root={tmp_path}", "sft.templates=12"])
    tasks = TaskSet(sft=(), train=(task,), heldout=(write_task(tmp_path / "heldout.sqlite", CELLS),))

    taught = with_found_queries(config, tasks, tmp_path, again=True)

    assert (taught.train, taught.heldout) == (tasks.train, tasks.heldout)
    assert [imitated.db_id for imitated in taught.sft] == ["clubs"] * 13
    for imitated in taught.sft:
        assert execute(task, taught.traces[imitated.id].sql) == execute(task, imitated.gold_sqls[0])
    listed = [json.loads(line)["question"] for line in (tmp_path / TEMPLATES_FILE).read_text().splitlines()]
    assert listed == [imitated.question for imitated in taught.sft[:12]]
    assert with_found_queries(config, tasks, tmp_path, again=False) == taught
