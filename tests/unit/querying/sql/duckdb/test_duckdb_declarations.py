"""The views and macros that a query may use without naming what they read."""

import duckdb

from querying.sql.duckdb.schema import declarations


def test_a_duckdb_file_has_its_views_and_macros(tmp_path):
    with duckdb.connect(tmp_path / "shop.duckdb") as connection:
        connection.execute("CREATE VIEW Answer AS SELECT 42; CREATE MACRO since(day) AS today() - day")
    declared = declarations(str(tmp_path / "shop.duckdb"))
    assert declared.keys() == {"answer", "since"}
    assert "today()" in declared["since"]


def test_a_folder_has_the_views_of_its_united_parts(tmp_path):
    for year in (2023, 2024):
        (tmp_path / f"sales_{year}.csv").write_text(f"id,price\n{year},5\n")
    assert declarations(str(tmp_path)).keys() == {"sales_2023", "sales_2024"}
