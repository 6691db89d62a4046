"""A follow-up that adds a condition keeps the earlier ones."""

import pytest

from operate.chat.narrowing import find_loss

COUNT = "SELECT count(*) FROM sale"
LIMA, LAMPS = f"{COUNT} WHERE city = 'Lima'", f"{COUNT} WHERE item = 'lamp'"
BY_CITY = "SELECT city, sum(price) FROM sale {}GROUP BY city"


@pytest.mark.parametrize(
    ("question", "sql", "earlier", "narrowed"),
    [
        ("Only lamps", LAMPS, LIMA, f"{LIMA} AND item = 'lamp'"),
        ("Lamps", "SELECT T.price FROM sale AS T WHERE T.item = 'lamp'", LIMA, f"{LIMA} AND item = 'lamp'"),
        ("Only lamps", LAMPS, BY_CITY.format(""), BY_CITY.format("WHERE item = 'lamp' ")),
        ("Only lamps", LAMPS, f"{LIMA} OR year = 2", f"{COUNT} WHERE (city = 'Lima' OR year = 2) AND item = 'lamp'"),
        ("And the price of lamps?", "SELECT price FROM sale WHERE item = 'lamp'", LIMA, None),
        ("Only those under 50", f"{COUNT} WHERE price < 50", f"{COUNT} WHERE price > 10", None),
        ("Only Ann", "SELECT count(*) FROM customer WHERE name = 'Ann'", LIMA, None),
    ],
)
def test_a_lost_condition_is_put_back_only_if_the_follow_up_says_nothing_else(question, sql, earlier, narrowed):
    loss = find_loss(question, sql, earlier, "sqlite")
    assert loss.narrowed_sql == narrowed
    assert all(part in earlier for part in loss.parts)


@pytest.mark.parametrize(
    ("question", "sql", "earlier"),
    [
        ("Only lamps", "SELECT count(*) FROM sale AS T WHERE T.item = 'lamp' AND T.city = 'Lima'", LIMA),
        ("What about Oslo?", f"{COUNT} WHERE city = 'Oslo'", LIMA),
        ("Only Lima", "SELECT sum(price) FROM sale WHERE city = 'Lima'", BY_CITY.format("")),
        ("How many lamps were sold in all?", LAMPS, LIMA),
        ("And by city?", BY_CITY.format("WHERE item = 'lamp' "), LAMPS),
    ],
)
def test_nothing_is_lost_where_a_condition_is_kept_or_replaced_or_the_subject_changes(question, sql, earlier):
    assert find_loss(question, sql, earlier, "sqlite") is None
