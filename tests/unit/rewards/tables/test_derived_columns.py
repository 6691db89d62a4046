"""Numbers and dates inside texts get columns of their own."""

from datetime import date

import duckdb
import pytest

from rewards.tables.derived import find_derivation
from rewards.tables.derived_columns import SAMPLED_TEXTS
from rewards.tables.load import load_table
from rewards.tables.settings import TableSettings


def derive(written, name="x", **settings):
    cells = written.split("|")
    derivation = find_derivation(name, cells, TableSettings(**settings))
    if derivation is None:
        return {}
    columns = zip(*map(derivation.read, cells), strict=True)
    return dict(zip(derivation.suffixes, map(list, columns), strict=True))


@pytest.mark.parametrize(
    ("written", "numbers"),
    [
        ("1st|12th (q)|T3|#4|5.|DNF|", [1, 12, 3, 4, 5, None, None]),
        ("1,200[3]|–5*|.5|n/a", [1200, -5, 0.5, None]),
        ("9 kg|30kg (66 lb)|500 g", [9, 30, None]),
        ("about 9 kg|about 30 kg|about 500 g", [9, 30, None]),
        ("over 2 million|about 900", [2_000_000, 900]),
        ("１２|3", [12, 3]),
        ("5 m|6 m|7 ms", [5, 6, None]),
        ("1 day|3 Days|2 days, 4 hours", [1, 3, None]),
        ("1,5 kg|1.250 kg|3 kg", [1.5, 1250, 3]),
        ("$1.2M|($95.00)|5 USD|€7", [1_200_000, -95, 5, None]),
        ("1.2 million|900,000", [1_200_000, 900_000]),
        ("70-68=138|71+70=141", [138, 141]),
        ("Ann Lee (14)|Round 3|Euro 2004 qualifying|Route 5 or 6", [14, 3, 2004, None]),
    ],
)
def test_a_text_gives_its_number(written, numbers):
    assert derive(written) == {"number": numbers}


@pytest.mark.parametrize(
    ("written", "columns"),
    [
        ("W 27–0|1 - 1 (4-2)|bye", {"first": [27, 1, None], "second": [0, 1, None]}),
        ("1999–00|2003/04|2010–present", {"first": [1999, 2003, 2010], "second": [2000, 2004, None]}),
        ("2003-04|2004-05", {"first": [2003, 2004], "second": [2004, 2005]}),
        ("2003-04|2003-05|2003-06", {"year": [2003] * 3, "month": [4, 5, 6]}),
        ("1:02.5|58.10|1:00:01|+0:03", {"seconds": [62.5, 58.1, 3601, None]}),
        ("Feb 29|3–5 May|31 June", {"month": [2, 5, None], "day": [29, 3, None]}),
        ("3 May 2001 (replay)|June 2002", {"date": [date(2001, 5, 3), None], "year": [2001, 2002], "month": [5, 6]}),
        ("25/03/2024*|1999", {"date": [date(2024, 3, 25), None], "year": [2024, 1999], "month": [3, None]}),
    ],
)
def test_a_text_gives_its_parts_and_none_is_guessed(written, columns):
    assert derive(written) == columns


@pytest.mark.parametrize(
    "written",
    ["007|012", "AB-12|AB-13", "555-123-4567|555-765-4321", "2:30 PM|8:00 PM", "6–1, 6–4", "Ann|Bo|Cy 2", "9" * 5000],
    ids=lambda written: written[:20],
)
def test_codes_and_other_texts_give_nothing(written):
    assert derive(written) == {}


def test_settings_decide_what_the_cells_leave_open():
    assert derive("03/05/2024*|04/06/2023") == {"year": [2024, 2023]}
    assert derive("03/05/2024*|04/06/2023", dates="dmy")["month"] == [5, 6]
    assert derive("1.500 kg|2 kg", decimal="comma") == {"number": [1500, 2]}


def load(file, settings):
    file.with_name(f"{file.name}.yaml").write_text(settings)
    with duckdb.connect() as connection:
        notes = load_table(connection, file, "t", file.parent).notes
        table = connection.sql("FROM t")
        return table.columns, table.fetchall(), "\n".join(notes)


@pytest.fixture
def dogs(tmp_path):
    file = tmp_path / "dogs.csv"
    file.write_text("cell,Cell_Number,born\n9 kg,7,3 May 2001*\n1.500 kg,8,\n500 g,9,June 2002\n")
    return file


def test_a_file_gets_columns_behind_its_own_and_its_user_is_told(dogs):
    names, rows, notes = load(dogs, "derive: true")
    assert names == ["cell", "Cell_Number", "born", "cell_number_2", "born_date", "born_year", "born_month"]
    assert rows == [
        ("9 kg", 7, "3 May 2001*", 9, date(2001, 5, 3), 2001, 5),
        ("1.500 kg", 8, None, 1.5, None, None, None),
        ("500 g", 9, "June 2002", None, None, 2002, 6),
    ]
    assert "cells such as '500 g' give NULL (1)" in notes
    assert "`decimal: point` or `decimal: comma`" in notes


@pytest.mark.parametrize("settings", ["", "derive: true\ntext: [cell, born]"])
def test_a_file_gets_no_column_unasked(dogs, settings):
    assert load(dogs, settings)[0] == ["cell", "Cell_Number", "born"]


def test_all_rows_decide_the_type_and_keep_their_order(tmp_path):
    count, file = 5 * SAMPLED_TEXTS, tmp_path / "t.parquet"
    with duckdb.connect() as connection:
        texts = f"""SELECT if(range = 0, '0.5', range::VARCHAR) || ' km' AS "a""b" FROM range({count}, -1, -1)"""
        connection.sql(texts).write_parquet(str(file))
    names, rows, _ = load(file, "derive: true")
    assert names == ['a"b', 'a"b_number']
    assert [number for _, number in rows] == [*range(count, 0, -1), 0.5]
