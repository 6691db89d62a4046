"""The value index of a process follows a database that others write to."""

import sqlite3
from contextlib import closing

import pytest

from rollout.linking import mentions
from tests.support.databases.dogs import write_dogs


@pytest.mark.parametrize("journal", ["delete", "wal"])
@pytest.mark.parametrize("rows", [None, 100])
def test_a_changed_value_is_found_after_a_minute(tmp_path, rows, journal):
    file, now = write_dogs(tmp_path / "dogs.sqlite", [("Rexford", 3)]), [0]
    with (
        closing(sqlite3.connect(file, isolation_level=None)) as writer,
        closing(mentions.Mentions(rows=rows, clock=lambda: now[0])) as index,
    ):

        def found_at(second):
            now[0] = second
            return [match.text for match in index.find(file, "Is it rexford or bellatrix?")]

        writer.execute(f"PRAGMA journal_mode = {journal}")
        assert found_at(0) == ["Rexford"]
        writer.execute("UPDATE dog SET name = 'Bellatrix'")
        assert (found_at(59), found_at(60)) == (["Rexford"], ["Bellatrix"])


def test_a_slow_index_is_built_rarely_and_only_for_a_change(tmp_path, monkeypatch):
    file, now, builds = write_dogs(tmp_path / "dogs.sqlite", [("Rexford", 3)]), [0], []
    build = mentions.build_index

    def slowly(*arguments, **keywords):
        build(*arguments, **keywords)
        builds.append(now[0])
        now[0] += 10
        if len(builds) == 1:  # a write during the build
            with closing(sqlite3.connect(file, isolation_level=None)) as writer:
                writer.execute("UPDATE dog SET age = 4")

    monkeypatch.setattr(mentions, "build_index", slowly)
    with closing(mentions.Mentions(clock=lambda: now[0])) as index:
        for second in (0, 509, 510, 9000):
            now[0] = second
            assert [match.text for match in index.find(file, "How old is rexford?")] == ["Rexford"]
    assert builds == [0, 510]
