"""A shop's database, for semantic models."""

import sqlite3
from contextlib import closing
from pathlib import Path

import duckdb

from tests.support.databases.postgres import server_or_skip

SHOP = """
CREATE TABLE shop (land TEXT, number INT, "Preço (R$)" REAL, PRIMARY KEY (land, number));
CREATE TABLE "order" (id INT PRIMARY KEY, land TEXT, shop INT, day DATE, total INT, follows INT REFERENCES "order" (id),
  FOREIGN KEY (land, shop) REFERENCES shop (land, number));
CREATE TABLE note (about INT REFERENCES "order" (id), land TEXT);
INSERT INTO shop VALUES ('BR', 1, 2.5), ('BR', 2, 3.5);
INSERT INTO "order" VALUES (1, 'BR', 1, '2026-01-02', 10, NULL), (2, 'BR', 1, '2026-01-03', 5, NULL);
INSERT INTO note VALUES (1, 'BR'), (NULL, 'PT'), (NULL, NULL);
"""


def shop(folder: Path, suffix: str = "sqlite") -> Path:
    file = folder / f"shop.{suffix}"
    if suffix == "sqlite":
        with closing(sqlite3.connect(file)) as connection:
            connection.executescript(SHOP)
    elif suffix == "duckdb":
        with duckdb.connect(file) as other:
            other.execute(SHOP)
    else:
        server_or_skip()
        file.write_text(SHOP)
    return file
