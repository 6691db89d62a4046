"""Makes a database from SQL statements."""

import sqlite3
from contextlib import closing


def make(tmp_path, script, stated=""):
    with closing(sqlite3.connect(tmp_path / "shop.sqlite")) as connection:
        connection.executescript(script)
    if stated:
        (tmp_path / "shop.semantic.yaml").write_text(stated)
    return str(tmp_path / "shop.sqlite")
