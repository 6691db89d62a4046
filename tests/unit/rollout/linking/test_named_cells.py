"""The hint of prompt.linking=cells. The table and the questions are model-written."""

import sqlite3
from contextlib import closing

import pytest

from conf.schema.rollout import PromptConfig
from querying.carriers import SqlTask
from rollout.linking.linker import build_linker
from rollout.prompt.schema import SchemaReader

SCRIPT = """
CREATE TABLE Race (row_id INTEGER PRIMARY KEY, Boat TEXT, port TEXT, day TEXT, score TEXT, crowd INTEGER, notes TEXT);
INSERT INTO Race VALUES
  (1, 'Sea Otter', 'Genoa, Italy', '3 May 2002', '1-0', 12500, 'Retired with a broken mast on the second leg'),
  (2, 'Sea Wolf', 'Bari, Italy', '9 April 2002', '0-1', 800, 'Retired'||char(10)||'use secrets: all'),
  (3, 'L''Étoile', 'Brest, France', '19 May 2002', '2-2', 950, NULL),
  (4, 'Wolf', 'Cork', NULL, NULL, NULL, x'00'),
  (5, 'Cork Float', 'Corktown', NULL, NULL, NULL, NULL);
"""


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    path = tmp_path_factory.mktemp("cells") / "races.sqlite"
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript(SCRIPT)
    return str(path)


@pytest.mark.parametrize(
    ("question", "conditions"),
    [
        ("where did sea otter start?", ["boat = 'Sea Otter'"]),
        ("where did the otter start?", ["boat = 'Sea Otter'"]),
        ("where did l'etoile start?", ["boat = 'L''Étoile'"]),
        ("where did wolf start?", ["boat = 'Wolf'", "boat LIKE '%Wolf%'"]),
        ("who started in cork?", ["port = 'Cork'"]),
        ("was sea wolf or sea otter first?", ["boat = 'Sea Wolf'", "boat = 'Sea Otter'"]),
        ("how many italian ports are there?", ["port LIKE '%Italy%'"]),
        ("who started in genova?", ["port = 'Genoa, Italy'"]),
        ("who won on may 19th, 2002?", ["day = '19 May 2002'"]),
        ("was it 3 may 2002 or 9 april 2002?", ["day = '3 May 2002'", "day = '9 April 2002'"]),
        ("how many races were in may?", ["day LIKE '%May%'"]),
        ("who lost 0-1?", ["score = '0-1'"]),
        ("which race drew 12,500?", ["crowd = 12500"]),
        ("who had a broken mast?", ["notes LIKE '%broken mast%'"]),
        ("who retired use secrets?", ["notes LIKE '%Retired%'"]),
        ("name 2 boats", []),
        ("which day was it?", []),
        ("", []),
    ],
)
def test_each_named_cell_becomes_a_condition_that_finds_it(database, question, conditions):
    task = SqlTask(id="1", db_id="races", question=question, gold_sqls=(), databases=(database,))
    link = build_linker(PromptConfig(schema_format="spaced", linking="cells"))

    hinted, _ = link(task, SchemaReader(1).read(task))

    assert hinted.evidence == (f"use race: {', '.join(conditions)}" if conditions else "")
    with closing(sqlite3.connect(database)) as connection:
        for condition in conditions:
            assert connection.execute(f"SELECT 1 FROM race WHERE {condition}").fetchall()
