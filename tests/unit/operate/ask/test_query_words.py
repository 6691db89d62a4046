"""A query as a person reads it: laid out, and in one sentence."""

import pytest

from operate.ask.formatting import format_query
from operate.ask.meaning import MAX_CHARS, describe_query


def test_a_long_query_gets_a_line_for_each_clause_and_keeps_its_texts():
    sql = (
        "select dog . name , count( * ) from dog left outer join owner on dog . owner_id = owner . id where age "
        "between 1 and 3 and note = 'a . b from c' and id in ( select dog_id from skill ) group by 1"
    )
    assert format_query(sql, "sqlite").split("\n") == [
        "select dog.name, count(*)",
        "from dog",
        "left outer join owner on dog.owner_id = owner.id",
        "where age between 1 and 3",
        "  and note = 'a . b from c'",
        "  and id in (",
        "    select dog_id from skill)",
        "group by 1",
    ]


@pytest.mark.parametrize("sql", ["SELECT 1 . 5", "SELECT 'open", ""])
def test_a_text_that_would_change_its_meaning_stays(sql):
    assert format_query(sql, "sqlite") == sql


@pytest.mark.parametrize("dialect", ["sqlite", "duckdb", "postgres"])
@pytest.mark.parametrize(
    ("sql", "said"),
    [
        ("SELECT count(*) FROM orders WHERE status = 'open'", "the number of orders whose status is 'open'"),
        (
            "SELECT DISTINCT first_name FROM person WHERE age NOT BETWEEN 1 AND 3 OR city IS NOT NULL",
            "the different first name of the people whose age is not between 1 and 3 or city is not missing",
        ),
        (
            "SELECT name FROM dog WHERE name NOT LIKE 'R%' AND id NOT IN (SELECT dog_id FROM skill)",
            "the name of the dogs whose name is not like 'R%' and id is not among (the dog id of the skills)",
        ),
        (
            "SELECT o.city, avg(d.age) FROM dog d JOIN owner o ON d.owner_id = o.id GROUP BY 1 HAVING count(*) > 2",
            "the owner city and average dog age of the dogs joined to owners, for each owner city, if the number of "
            "rows is above 2",
        ),
        (
            "SELECT name FROM dog ORDER BY age DESC LIMIT 1",
            "the name of the dogs, only the one with the highest age",
        ),
        ("SELECT count(*) FROM dog, vet", "the number of dogs combined with vets"),
        (
            "SELECT count(*) FROM clerk c JOIN branch b ON c.branch_id = b.id AND c.home = b.seat",
            "the number of clerks joined to branches (where clerk home is branch seat)",
        ),
        (
            "SELECT count(*) FROM pay JOIN rate r ON pay.currency = r.currency AND day BETWEEN r.since AND r.until",
            "the number of pays joined to rates (with the same currency, where day is between rate since and rate "
            "until)",
        ),
        (
            "SELECT count(*) FROM orders JOIN depot ON orders.sent_from = depot.id WHERE town = 'Dover'",
            "the number of orders joined to depots (by sent from) whose town is 'Dover'",
        ),
        (
            "SELECT T2.name FROM employee T1 JOIN employee T2 ON T1.office_id = T2.office_id WHERE T1.name = 'Carl'",
            "the second employee's name of the employees (first) joined to employees (second, with the same office id) "
            "whose first employee's name is 'Carl'",
        ),
        (
            "SELECT b.name FROM employees a LEFT JOIN employees b ON a.boss = b.id",
            "the second employee's name of the employees (first) joined to employees (second, if any, by first "
            "employee's boss)",
        ),
        (
            "SELECT count(*) FROM dog d, owner o WHERE d.walker = o.id",
            "the number of dogs joined to owners whose dog walker is owner id",
        ),
        (
            "SELECT count(*) FROM vet JOIN owner USING (city)",
            "the number of vets joined to owners (with the same city)",
        ),
        (
            "SELECT name FROM dog t1 WHERE age = (SELECT max(age) FROM dog WHERE owner_id = t1.owner_id)",
            "the name of the dogs whose age is (the highest age of the dogs whose owner id is that dog's owner id)",
        ),
        (
            "SELECT max(t.c) FROM (SELECT count(*) AS c FROM dog GROUP BY age) AS t",
            "the highest number of rows of the rows of (the number of dogs, for each age)",
        ),
        (
            "SELECT sum(age) AS s FROM dog GROUP BY name ORDER BY s DESC",
            "the total age of the dogs, for each name, with the highest total age first",
        ),
        (
            "SELECT CASE WHEN T1.age > 3 THEN 1 END FROM dog AS T1",
            "the CASE WHEN age > 3 THEN 1 END of the dogs",
        ),
        (
            "SELECT count(*) FROM dog d JOIN owner o ON d.owner_id = o.id JOIN vet v ON v.city = o.city",
            "the number of dogs joined to owners and vets (with the same city as the owner)",
        ),
        (
            "SELECT name FROM dog EXCEPT SELECT name FROM owner",
            "the name of the dogs without the name of the owners",
        ),
    ],
)
def test_the_sentence_tells_every_condition(sql, said, dialect):
    assert describe_query(sql, dialect) == said


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT a FROM t ANTI JOIN u ON t.a = u.a",
        "SELECT a FROM t RIGHT JOIN u ON t.a = u.a",
        "SELECT a FROM t FETCH FIRST ROW ONLY",
        "SELECT DISTINCT ON (a) a, b FROM t",
        "SELECT * EXCLUDE (a) FROM t",
        "SELECT a FROM t USING SAMPLE 5",
        "SELECT a FROM t LIMIT 10%",
        "(SELECT a FROM t) ORDER BY a LIMIT 1",
    ],
)
def test_a_query_has_no_sentence_rather_than_a_false_one(sql):
    assert describe_query(sql, "duckdb") == ""


def test_deep_subqueries_are_left_out_with_a_mark_and_what_is_no_query_has_no_sentence():
    sql = "SELECT id FROM dog"
    for _ in range(12):
        sql = f"SELECT id FROM dog WHERE id IN ({sql})"
    said = describe_query(sql, "sqlite")
    assert ("..." in said, len(said) <= MAX_CHARS, describe_query("SELECT FROM", "sqlite")) == (True, True, "")
