"""A query that misreads what the columns hold is amended to give the right value, and a right one stays."""

import pytest

from conf.schema.reward import BudgetConfig
from rewards.carriers import SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from selection.lookup import NO_LOOKUP, KnownQuestion, Lookup
from selection.meaning.data_checks.checker import CHECKS
from selection.meaning.review import Review, learn_usage
from selection.named_values import NamedValues
from tests.support.databases.repair import write_database

TABLES = """
CREATE TABLE till (order_no INTEGER, shop VARCHAR(30), clerk VARCHAR(9), item VARCHAR(30), quantity INTEGER,
  line_value INTEGER, discount INTEGER);
INSERT INTO till VALUES
  (1, 'North Quay Market', 'Ann', 'Red Kite - Lamp', 3, 30, 0), (1, 'North Quay Market', 'Ann', 'Desk', 1, 50, 5),
  (2, 'Mill Lane', 'Ben', 'Red Kite - Lamp', 4, 40, 0), (2, 'Mill Lane', 'Ben', 'Red Kite - Fan', 1, 20, 0),
  (3, 'Mill Lane', NULL, 'Red Kite - Lamp', 7, 70, 2), (3, 'Mill Lane', NULL, 'Desk', 1, 50, 0),
  (4, 'Castle Row', 'Ann', 'Red Kite - Fan', 4, 80, 0), (4, 'Castle Row', 'Ann', 'Red Kite - Fan', 1, 20, 0),
  (5, 'Mill Lane', NULL, 'Red Kite - Lamp', 7, 70, 0), (5, 'Mill Lane', NULL, 'Red Kite - Fan', 1, 20, 0);
CREATE TABLE bill (id INTEGER PRIMARY KEY, total INTEGER, room VARCHAR(9));
INSERT INTO bill VALUES (1, 7000, 'Cellar'), (2, 400, 'Terrace');
CREATE TABLE course (id INTEGER PRIMARY KEY, bill_id INTEGER, dish VARCHAR(9), qty INTEGER, price INTEGER,
  FOREIGN KEY (bill_id) REFERENCES bill (id));
INSERT INTO course VALUES (1, 1, 'soup', 5, 200), (2, 1, 'fish', 2, 3000), (3, 2, 'soup', 2, 200);
CREATE TABLE journal (debit_credit VARCHAR(9), amount INTEGER, age VARCHAR(9));
INSERT INTO journal VALUES ('Debit', 5, '25-34'), ('Credit', 7, '25-34'), ('Debit', 4, '35-44');
"""
LAMP, FAN = "Red Kite - Lamp", "Red Kite - Fan"
VALUE, ROWS = "sum(line_value) FROM till", "count(*) FROM till"
BILLS = "sum(total) FROM bill JOIN course ON bill.id = course.bill_id"
BY_SHOP = [("Castle Row", 100), ("Mill Lane", 270), ("North Quay Market", 80)]
WRONG = [
    ("what did Ben take", "sum(quantity * line_value) FROM till WHERE clerk = 'Ben'", [(60,)]),
    ("turnover per shop", "shop, sum(quantity) FROM till GROUP BY shop", BY_SHOP),
    ("our revenue", "sum(order_no) FROM till", [(450,)]),
    ("our revenue", "sum(revenue) FROM till", [(450,)]),
    ("revenue from soup", "sum(price) FROM course WHERE dish = 'soup'", [(1400,)]),
    ("revenue of Ben", "sum(CASE WHEN clerk = 'Ben' THEN 1 ELSE 0 END) FROM till", [(60,)]),
    ("value for Ben", "quantity FROM till WHERE clerk = 'Ben'", [(60,)]),
    ("best selling item", "item FROM till ORDER BY order_no DESC LIMIT 1", [(LAMP,)]),
    ("how many courses on the terrace", "count(id) FROM course", [(1,)]),
    ("total debits", "sum(amount) FROM journal", [(9,)]),
    ("desk revenue", "order_no FROM till WHERE item = 'Desk'", [(100,)]),
    ("lamp revenue", f"{VALUE} WHERE product = 'Lamp'", [(210,)]),
    ("courses per room", "room, count(*) FROM bill GROUP BY room", [("Cellar", 2), ("Terrace", 1)]),
    ("how many orders were over 95", f"{ROWS} WHERE line_value > 95", [(2,)]),
    ("shops with at least 2 orders", "shop FROM till GROUP BY shop HAVING count(*) >= 2", [("Mill Lane",)]),
    ("our biggest shop", "shop FROM till ORDER BY line_value DESC LIMIT 1", [("Mill Lane",)]),
    (
        "what share of revenue is from Mill Lane",
        "sum(CASE WHEN shop = 'Mill Lane' THEN 1 ELSE 0 END) / count(*) FROM till",
        [(60,)],
    ),
    (
        "revenue of Ben by shop and item",
        f"shop, {VALUE} WHERE clerk = 'Ben' GROUP BY shop",
        [("Mill Lane", FAN, 20), ("Mill Lane", LAMP, 40)],
    ),
    ("revenue of Ann vs Ben", f"{VALUE} WHERE clerk = 'Ann'", [("Ann", 180), ("Ben", 60)]),
    ("most expensive dish", "dish FROM course ORDER BY qty DESC LIMIT 1", [("fish",)]),
    ("our revenue", "sum(total) FROM course", [(7400,)]),
    ("how many bills are over 1k", "count(*) FROM bill WHERE total > 100", [(1,)]),
    ("amount for ages 25-34", "sum(amount) FROM journal WHERE age = 25-34", [(12,)]),
    ("units sold", VALUE, [(30,)]),
    ("total quantity and discount", "sum(quantity) FROM till", [(30, 7)]),
    ("number of orders", ROWS, [(5,)]),
    ("how many shops are there", ROWS, [(3,)]),
    ("how many lamps did we sell", ROWS, [(21,)]),
    ("average order value", "avg(line_value) FROM till", [(90,)]),
    ("red kite revenue", f"{VALUE} WHERE item = 'Red Kite'", [(350,)]),
    ("revenue at the quay", f"{VALUE} WHERE order_no IS NULL", [(80,)]),
    ("revenue of mill lane", f"{VALUE} WHERE clerk = 'mill lane'", [(270,)]),
    ("Mill Lane revenue from desks", f"{VALUE} WHERE item = 'Desk'", [(50,)]),
    ("revenue outside Mill Lane", VALUE, [(180,)]),
    ("revenue of Ann and Ben", f"{VALUE} WHERE clerk = 'Ann'", [(240,)]),
    ("revenue by shop", f"clerk, {VALUE} GROUP BY clerk", BY_SHOP),
    ("revenue by shop", VALUE, BY_SHOP),
    ("which shops sold a lamp", f"shop FROM till WHERE item = '{LAMP}'", [("Mill Lane",), ("North Quay Market",)]),
    ("top 2 items by value", "item FROM till ORDER BY line_value DESC LIMIT 2", [(FAN, 140), (LAMP, 210)]),
    (
        "which shop has the highest sales",
        "shop FROM till WHERE line_value = (SELECT max(line_value) FROM till)",
        [("Mill Lane",)],
    ),
    ("best clerk by revenue", "clerk FROM till GROUP BY clerk ORDER BY sum(line_value) DESC LIMIT 1", [("Ann",)]),
    ("shops with sales above 200", "shop FROM till WHERE line_value > 200", [("Mill Lane",)]),
    ("how many rows have no discount", f"{ROWS} WHERE discount IS NULL", [(8,)]),
    ("how many bills are over 1,000", "count(*) FROM bill WHERE total > 100", [(1,)]),
    ("our revenue", BILLS, [(7400,)]),
    ("revenue by dish", f"dish, {BILLS} GROUP BY dish", [("fish", 6000), ("soup", 1400)]),
]
RIGHT = [
    ("how many order lines are there", ROWS),
    ("how many line items were sold", ROWS),
    ("how many times did we sell a desk", f"{ROWS} WHERE item = 'Desk'"),
    ("how many markets", "count(DISTINCT shop) FROM till"),
    ("our revenue", "sum(qty * price) FROM course"),
    ("revenue from the Castle of Mey", VALUE),
    ("how many orders had a desk", f"{ROWS} WHERE item = 'Desk'"),
    ("sales quantity", "sum(quantity) FROM till"),
    ("what do we pay per unit on average", "avg(price) FROM course"),
    ("average line value", "avg(line_value) FROM till"),
    ("which shop had the largest sale", "shop FROM till ORDER BY line_value DESC LIMIT 1"),
    ("how many rows have a missing discount", f"{ROWS} WHERE discount IS NULL"),
    ("revenue at Abbey Road", f"{VALUE} WHERE shop = 'Abbey Road'"),
    ("number of orders", "count(*) FROM (SELECT DISTINCT order_no FROM till) AS orders"),
]


@pytest.fixture(scope="module", params=["sqlite", "duckdb", "postgres", "mysql"])
def probe(request, tmp_path_factory):
    database = write_database(tmp_path_factory.mktemp("till"), request.param, TABLES)
    query = Query(database=database, sql="", budget=BudgetConfig(), dialect=request.param)
    with ExecutorPool(1) as pool:
        yield Probe(query=query, executors=pool)


@pytest.fixture(scope="module")
def review(probe):
    """review(question) -> its Review."""
    values = NamedValues()

    def open_review(question, *, evidence="", lookup=NO_LOOKUP):
        about = {"databases": (probe.query.database,), "dialect": probe.query.dialect}
        task = SqlTask(id="ask", db_id="till", question=question, evidence=evidence, gold_sqls=(), **about)
        return Review(task, lookup, probe, values.find(task, learn_usage(NO_LOOKUP, task).names))

    yield open_review
    values.close()


def list_faults(review, sql):
    return [conflict.sentence for conflict in review.find_conflicts(sql) if conflict.kind in dict(CHECKS)]


@pytest.mark.parametrize(("question", "written", "rows"), WRONG)
def test_the_amended_query_gives_the_right_value(probe, review, question, written, rows):
    amended = review(question).amend(f"SELECT {written}")
    [execution] = probe.run([amended])
    assert sorted(execution.rows) == rows, amended
    assert list_faults(review(question), amended) == []


@pytest.mark.parametrize(("question", "written"), RIGHT)
def test_a_right_query_has_no_conflict(review, question, written):
    assert list_faults(review(question), f"SELECT {written}") == []


def test_a_conflict_names_the_stored_text(review):
    faults = list_faults(review("revenue at the quay"), f"SELECT {VALUE}")
    assert faults == ["the query does not use 'quay', while shop has 'North Quay Market'"]


def test_evidence_and_known_questions_define_their_own_measures(probe, review):
    sql = f"SELECT {ROWS}"
    lookup = Lookup([KnownQuestion("count the orders", sql)], pool=probe.executors)
    assert list_faults(review("number of orders"), sql) == ["the query counts rows, and not 'orders'"]
    assert list_faults(review("number of orders", evidence="each row is an order"), sql) == []
    assert list_faults(review("number of orders", lookup=lookup), sql) == []
