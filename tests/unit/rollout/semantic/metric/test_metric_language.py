"""The metric language: texts, compiled SQL with known results, refusals, and the coverage of gold queries."""

import json
import sqlite3
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import duckdb
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from conf.schema.dsl import CoverageConfig
from curation.dsl import coverage
from curation.dsl.source import Source, source_of
from rollout.semantic.metric import nodes
from rollout.semantic.metric.catalog import Catalog
from rollout.semantic.metric.compiler import to_sql
from rollout.semantic.metric.decompiler import decompile
from rollout.semantic.metric.labels import use_labels
from rollout.semantic.metric.nodes import MetricError
from rollout.semantic.metric.parser import parse
from rollout.semantic.metric.printer import printed
from rollout.semantic.model import semantic_model

SHOP = """
CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT);
CREATE TABLE customer (id INTEGER PRIMARY KEY, name TEXT, country TEXT, age INTEGER);
CREATE TABLE sale (id INTEGER PRIMARY KEY, buyer INTEGER REFERENCES customer(id), item TEXT, price INTEGER);
CREATE TABLE route (origin INTEGER REFERENCES city(id), goal INTEGER REFERENCES city(id));
INSERT INTO city VALUES (1, 'Rome'), (2, 'Oslo');
INSERT INTO route VALUES (1, 2);
INSERT INTO customer VALUES (1, 'Ann', 'FR', 20), (2, 'Bo', 'FR', 40), (3, 'O''Hara', 'IE', NULL);
INSERT INTO sale VALUES (1, 1, 'pen', 5), (2, 1, 'pen', 7), (3, 2, 'pen', 1), (4, 2, 'ink', 9);
"""


@pytest.fixture(scope="module")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("databases") / "shop" / "shop.sqlite"
    file.parent.mkdir()
    with closing(sqlite3.connect(file)) as connection:
        connection.executescript(SHOP)
    return file


@pytest.fixture(scope="module")
def source(shop: Path) -> Source:
    return source_of(str(shop))


def some(part: st.SearchStrategy[Any], least: int = 0) -> st.SearchStrategy[Any]:
    return st.lists(part, min_size=least, max_size=2).map(tuple)


def queries(depth: int) -> st.SearchStrategy[Any]:
    letters = st.sampled_from("aB_1 .`';()\\\né")
    names = st.sampled_from(["dog", "BY", "COUNT", "NULL", "BYE"]) | st.text(letters, min_size=1, max_size=4)
    fields = st.builds(nodes.Field, names, names)
    measures = st.builds(nodes.Count, names) | st.builds(nodes.Named, names, names)
    measures |= st.builds(nodes.CountDistinct, names, names)
    keys = fields | measures
    numbers = st.integers() | st.floats(allow_nan=False, allow_infinity=False)
    literals = st.builds(nodes.Number, numbers.map(str)) | st.builds(nodes.Text, st.text(letters, max_size=4))
    inner = queries(depth - 1) if depth else st.nothing()
    operand = keys | literals | inner
    tests = st.one_of(
        st.builds(nodes.Test, keys, st.sampled_from(["=", "!=", "<", "<=", ">", ">=", "LIKE"]), st.tuples(operand)),
        st.builds(nodes.Test, keys, st.just("BETWEEN"), st.tuples(operand, operand)),
        st.builds(nodes.Test, keys, st.just("IN"), some(literals, 1) | st.tuples(inner)),
        st.builds(nodes.Test, keys, st.just("IS NULL"), st.just(())),
    )
    for _ in range(2):
        tests |= st.builds(nodes.Not, tests) | st.builds(nodes.Logic, st.sampled_from(["AND", "OR"]), some(tests, 2))
    predicate = st.none() | tests
    clauses: dict[str, Any] = {
        "via": some(names | fields),
        "where": predicate,
        "related": some(st.builds(nodes.Related, st.booleans(), names, predicate)),
        "per": some(fields),
        "having": predicate,
        "order": some(st.builds(nodes.Sort, keys, st.booleans())),
        "top": st.none() | st.integers(0, 99),
        "labels": some(names),
    }
    items = some(keys | st.builds(nodes.Star, names), 1)
    select = st.builds(nodes.Select, rows=st.just(True), items=items, distinct=st.booleans(), **clauses)
    select |= st.builds(nodes.Select, rows=st.just(False), items=some(measures, 1), by=some(fields), **clauses)
    words = st.sampled_from(["UNION", "INTERSECT", "EXCEPT"])
    return select | st.builds(nodes.Compound, select | inner, words, select)


@settings(max_examples=40, deadline=None, database=None, suppress_health_check=list(HealthCheck))
@given(queries(1))
def test_a_printed_query_is_parsed_as_itself(query: nodes.Query) -> None:
    assert parse(printed(query)) == query


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("MEASURE(sale.sum_price) BY customer.name ORDER BY customer.name", [("Ann", 12), ("Bo", 10)]),
        ("ROWS customer.name PER customer.id TOP 1 BY MEASURE(sale.sum_price)", [("Ann",)]),
        ("COUNT DISTINCT(Customer.COUNTRY) AS (countries)", [(2,)]),
        ("ROWS sale.item HAVING COUNT(sale) > 1", [("pen",)]),
        ("ROWS customer.name WITHOUT sale", [("O'Hara",)]),
        ("ROWS customer.name WITH sale WHERE sale.item = 'ink' OR sale.price > 8", [("Bo",)]),
        ("ROWS city.name VIA route.goal", [("Oslo",)]),
        ("ROWS customer.name TOP 1 BY customer.age ASC", [("O'Hara",)]),
        ("ROWS sale.id WHERE sale.price < (MEASURE(sale.avg_price)) AND sale.id NOT IN (1, 2)", [(3,)]),
        ("ROWS customer.id EXCEPT ROWS sale.buyer", [(3,)]),
        ("ROWS sale.id TOP 1 BY sale.id UNION ROWS city.id INTERSECT ROWS route.goal", [(2,)]),
        ("COUNT(customer) WHERE customer.name IN ('O''Hara', 'x''; DROP TABLE sale; --')", [(1,)]),
        # Ann bought two pens, and counts once: a plain join gives 3 and 80.
        (
            "COUNT(customer), MEASURE(customer.sum_age) BY sale.item ORDER BY sale.item",
            [("ink", 1, 40), ("pen", 2, 60)],
        ),
    ],
)
def test_sqlite_and_duckdb_give_the_known_result(text: str, rows: list[Any], source: Source) -> None:
    with closing(sqlite3.connect(":memory:")) as lite, duckdb.connect() as duck:
        lite.executescript(SHOP)
        duck.execute(SHOP)
        assert lite.execute(to_sql(parse(text), source.catalog)).fetchall() == rows
        assert duck.execute(to_sql(parse(text), source.catalog, "duckdb")).fetchall() == rows


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("COUNT(custmer)", "unknown name: the model has no entity custmer; the nearest is customer"),
        ("MEASURE(sale.sum_prize)", "unknown name: sale has no measure sum_prize; the nearest is sum_price"),
        ("ROWS sale.`id; DROP TABLE sale`", "unknown name: sale has no dimension"),
        ("COUNT(route) BY city.name", "ambiguous path: city, route can be joined both VIA route."),
        ("COUNT(sale) BY city.name", "no path: no joins of the model connect city, sale"),
        ("MEASURE(sale.sum_price); DROP TABLE sale", "syntax: ';' at character 24 begins nothing"),
        ("", "syntax: the query ends"),
        ("COUNT(sale) WHERE " + "NOT " * 2000 + "sale.id = 1", "syntax: the query is nested too deeply"),
        ("ROWS sale.id TOP -1", "syntax: TOP needs a whole number"),
        ("ROWS sale.id TOP 1 BY sale.id WHERE sale.id = 1", "clause order: WHERE at character 31"),
        ("COUNT(sale) WHERE sale.price = 'cheap'", "type: sale.price is a number, and 'cheap' is none"),
        ("COUNT(sale) WHERE COUNT(sale) > 1", "type: COUNT(sale) is a measure"),
        ("ROWS sale.* UNION ROWS sale.id", "type: the two sides of UNION"),
        ("COUNT(customer), COUNT(sale)", "fan-out: the join with sale repeats the rows of COUNT(customer)"),
    ],
    ids=lambda text: text[:30],
)
def test_a_bad_query_gets_one_sentence(text: str, sentence: str, source: Source) -> None:
    with pytest.raises(MetricError) as raised:
        to_sql(parse(text), source.catalog)
    assert str(raised.value).startswith(sentence)
    assert "\n" not in str(raised.value)


JOINED = "FROM customer c JOIN sale s ON s.buyer = c.id"


@pytest.mark.parametrize(
    ("sql", "text"),
    [
        (f"SELECT country, count(*) {JOINED} GROUP BY country", "COUNT(sale) BY customer.country"),
        (f"SELECT name {JOINED}", "ROWS customer.name VIA sale"),
        ('SELECT id FROM sale WHERE item = "pen"', "ROWS sale.id WHERE sale.item = 'pen'"),
        ('SELECT id FROM sale WHERE id = "price"', "ROWS sale.id WHERE sale.id = sale.price"),
        ("SELECT id FROM sale WHERE item NOT LIKE 'p%'", "ROWS sale.id WHERE sale.item NOT LIKE 'p%'"),
        ("SELECT price AS id FROM sale ORDER BY id", "ROWS sale.price ORDER BY sale.price AS (id)"),
        ("SELECT name FROM city JOIN route ON goal = id", "ROWS city.name VIA route.goal"),
    ],
)
def test_sql_is_decompiled(sql: str, text: str, source: Source) -> None:
    assert printed(decompile(sql, source.catalog, source.schema)) == text


@pytest.mark.parametrize(
    ("sql", "kind"),
    [
        (f"SELECT avg(age) {JOINED}", "fan-out"),
        ("SELECT name FROM customer c LEFT JOIN sale ON buyer = c.id", "outer or natural join"),
        ("SELECT name FROM customer c JOIN sale ON price = c.id", "undeclared join"),
        ("SELECT name FROM customer, sale", "join condition"),
        ('SELECT name FROM customer WHERE id IN (SELECT id FROM sale WHERE price = "age")', "correlated query"),
        ("SELECT name, max(age) FROM customer", "ungrouped column"),
        ("SELECT sum(DISTINCT price) FROM sale", "expression"),
        ("SELECT max(price, id) FROM sale", "expression"),
        ("SELECT id FROM sale ORDER BY 2", "expression"),
        ("SELECT id FROM sale ORDER BY id NULLS LAST", "order of NULL"),
        ("SELECT id FROM sale LIMIT 1, 2", "clause"),
        ("SELECT id FROM sale UNION ALL SELECT id FROM city", "set operation"),
        ("SELECT id FROM sale UNION SELECT id FROM city LIMIT 1", "set operation"),
        ("DROP TABLE sale", "no SQL"),
    ],
)
def test_what_would_change_its_meaning_is_refused(sql: str, kind: str, source: Source) -> None:
    with pytest.raises(MetricError) as raised:
        decompile(sql, source.catalog, source.schema)
    assert raised.value.kind == kind


@pytest.mark.parametrize("sql", ["SELECT * FROM city", 'SELECT id FROM city WHERE id = "name"'])
def test_a_column_that_the_model_hides_is_not_lost(sql: str, source: Source) -> None:
    model = semantic_model(source.schema)
    entities = tuple(one.model_copy(update={"dimensions": one.dimensions[:1]}) for one in model.entities)
    with pytest.raises(MetricError, match="unknown name"):
        decompile(sql, Catalog(model.model_copy(update={"entities": entities})), source.schema)


def test_a_join_from_the_file_beside_the_database_is_used(shop: Path, tmp_path: Path) -> None:
    copy = tmp_path / "shop.sqlite"
    copy.write_bytes(shop.read_bytes())
    (tmp_path / "shop.semantic.yaml").write_text("joins: [{table: customer, to: city, columns: {country: name}}]")
    sql = to_sql(parse("COUNT(customer) BY city.id"), source_of(str(copy)).catalog)
    assert 'ON "customer"."country" = "city"."name"' in sql


def test_coverage_counts_by_reason_and_notices_another_result(
    shop: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    turns = [{"query": "SELECT id FROM sale WHERE price > = 7"}, {"query": "SELECT price + 1 FROM sale"}]
    file = tmp_path / "dev.json"
    file.write_text(json.dumps([{"database_id": "shop", "interaction": turns}, {"db_id": "gone", "query": "SELECT 1"}]))
    config = CoverageConfig(questions=str(file), databases=str(shop.parents[1]), executors=1)
    assert coverage.count(config) == 0
    assert [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()] == [
        "2 gold queries, without 1 that have no database",
        "1 50.0% same result",
        "0 0.0% another result",
        "1 50.0% expression",
    ]
    monkeypatch.setattr(coverage, "to_sql", lambda query, catalog: to_sql(replace(query, where=None), catalog))
    assert coverage.count(config) == 1


@pytest.mark.parametrize(
    ("short", "whole"),
    [
        ("COUNT(sale) BY country", "COUNT(sale) BY customer.country"),
        ("ROWS Customer_Name WHERE price > 5", "ROWS customer.name WHERE sale.price > 5"),
        ("COUNT DISTINCT(item) VIA customer", "COUNT DISTINCT(sale.item) VIA customer"),
    ],
)
def test_a_dimension_needs_no_entity_if_its_name_is_the_only_one(short: str, whole: str, source: Source) -> None:
    assert to_sql(parse(short), source.catalog) == to_sql(parse(whole), source.catalog)
    with pytest.raises(MetricError, match=r"write city\.name or customer\.name"):
        to_sql(parse("ROWS name"), source.catalog)


def test_a_measure_of_a_hidden_column_is_decompiled_to_its_label(shop: Path, tmp_path: Path) -> None:
    (edited := tmp_path / "model.yaml").write_text("""
entities:
- {table: customer, dimensions: [{column: country, type: text}]}
- {table: sale, measures: [{aggregate: sum, column: price, label: net revenue}]}
joins: [{table: sale, to: customer, columns: {buyer: id}}]
""")
    own = source_of(str(shop), edited)
    sql = "SELECT country, sum(price) FROM sale JOIN customer ON buyer = customer.id GROUP BY country"
    text = printed(use_labels(decompile(sql, own.catalog, own.schema), own.catalog))
    assert text == "MEASURE(net_revenue) BY customer.country"
    with closing(sqlite3.connect(shop)) as connection:
        assert connection.execute(to_sql(parse(text), own.catalog)).fetchall() == [("FR", 22)]
    with pytest.raises(MetricError, match="no dimension price"):
        decompile("SELECT price FROM sale", own.catalog, own.schema)
