"""A small shop, and an endpoint whose model answers questions about it from a table."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

from conf.schema.rollout import PromptConfig
from selection.carried import Carried
from tests.support.answering.chat_server import Reply, Server

MARKUP = "<img src=x onerror=alert(1)>\x1b[2J"
BY_CITY = "SELECT city, sum(price) AS revenue FROM sale GROUP BY city ORDER BY revenue DESC"
LAMPS = "SELECT city, sum(price) AS revenue FROM sale WHERE item = 'lamp' GROUP BY city ORDER BY revenue DESC"
COUNT = "SELECT count(*) FROM sale"
WRITTEN = {
    "Revenue by city?": BY_CITY,
    "Only lamps": LAMPS,
    "How many sales are there?": COUNT,
    "Revenue by year?": "SELECT year, sum(price) FROM sale GROUP BY year",
    "By city and item?": "SELECT city, item, sum(price) FROM sale GROUP BY 1, 2",
    "Who bought in 2011?": "SELECT customer.name FROM sale WHERE sale.year = 2011",
    "Notes?": f"SELECT note, id AS \"<b>id</b>\" FROM customer WHERE note <> '{MARKUP}!'",
    "The best?": "CLARIFY: by revenue | by count",
    "by revenue": BY_CITY,
    "Colours?": "UNANSWERABLE: colour",
    "Why?": f"because {MARKUP}",
}
CARRIED = Carried(prompt=PromptConfig(schema_format="compact", template="bare", thinking=False), candidates=3)


def write_shop(path: Path) -> Path:
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("CREATE TABLE customer (id INTEGER PRIMARY KEY, name TEXT, note TEXT)")
        connection.executemany("INSERT INTO customer VALUES (?, ?, ?)", [(1, "Ann", MARKUP), (2, "Ben", "[b]late")])
        connection.execute(
            "CREATE TABLE sale (city, item, year INTEGER, price INTEGER, buyer REFERENCES customer (id))"
        )
        cities, items = ("Lima", "Oslo", "Pune"), ("lamp", "mug")
        sales = [(cities[n % 3], items[n % 2], 2010 + n, 10 * n, 1 + n % 2) for n in range(12)]
        connection.executemany("INSERT INTO sale VALUES (?, ?, ?, ?, ?)", sales)
    return path


def said(text: str, body: dict[str, Any]) -> Reply:
    return 200, {"choices": [{"message": {"content": text}}] * body.get("n", 1)}, {}


def reply(number: int, body: dict[str, Any]) -> Reply:
    """WRITTEN for the last line of the prompt. Any other question is refused."""
    text = WRITTEN.get(body["messages"][-1]["content"].splitlines()[-1])
    return said(text, body) if text else (400, {}, {})


def carrying(server: Server, carried: Carried = CARRIED) -> Server:
    server.pages = {"/v1/models": {"data": [{"id": "shop"}]}, "/v1/quorum.json": carried.model_dump(mode="json")}
    return server
