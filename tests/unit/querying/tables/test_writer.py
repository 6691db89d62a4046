"""The connections that load tables share an instance of DuckDB, and only their file keeps anything."""

import resource

import duckdb
import pytest

from querying.sql.duckdb.files import opened
from querying.sql.schema import DatabaseUnreadable
from querying.tables.writer import open_writer


@pytest.mark.parametrize("table", ["dog", "loaded", "memory"])
def test_the_file_has_what_each_connection_wrote_also_under_another_name(tmp_path, table):
    folder = tmp_path / "Zoë's"
    folder.mkdir()
    with open_writer(folder / "loaded", 64) as connect:
        with connect() as connection:
            connection.execute(f"CREATE TABLE {table} AS SELECT 3 AS age")
            connection.execute("CREATE TEMP TABLE scratch AS SELECT 1")
        with pytest.raises(duckdb.CatalogException, match="scratch"), connect() as connection:
            connection.execute("FROM scratch")
        with connect() as connection:
            connection.execute(f"CREATE VIEW ages AS SELECT {table}.age FROM main.{table}")
    assert [file.name for file in folder.iterdir()] == ["loaded"]
    with duckdb.connect((folder / "loaded").rename(folder / "kennel.duckdb"), read_only=True) as database:
        assert database.execute("FROM ages").fetchall() == [(3,)]


def test_what_exceeds_the_memory_lies_beside_the_file_until_the_end(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    with open_writer(tmp_path / "loaded", 16) as connect, connect() as connection:
        connection.execute("CREATE TEMP TABLE large AS SELECT hash(i) FROM range(4000000) AS numbers(i)")
        assert any((tmp_path / "loaded.tmp").iterdir())
        assert not any((tmp_path / "work").iterdir())
    assert sorted(file.name for file in tmp_path.iterdir()) == ["loaded", "work"]


def test_a_table_that_cannot_be_written_is_refused_with_the_cause_and_loaded_later(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    file = tmp_path / "dog.csv"
    file.write_text("name,age\nRex,3\n")
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    # The log of changes fits, but not the database's first block of rows.
    resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, limits[1]))
    try:
        with pytest.raises(DatabaseUnreadable, match=r"cannot be loaded as a table: .*File too large"), opened(file):
            pass
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    with opened(file) as connection:
        assert connection.execute("FROM dog").fetchall() == [("Rex", 3)]
