"""Calculates with the measure that a question asks for: the column that it names, or else money or a quantity."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from sqlglot import exp

from rewards.sql.repair.text import function_name
from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.fields import Field
from selection.meaning.data_checks.terms import PRICES, QUANTITIES, TURNOVER, list_terms

Measure = Sequence[Field]
"""One column, or the factors of a product. It is empty if there is none."""
_ASKS_FOR_MONEY = TURNOVER | list_terms("value worth")
_ASKS_FOR_PRICE = list_terms("price expensive cheapest priciest dearest")
_DURATIONS = list_terms("time hours minutes long")
_STOCK = list_terms("stock hand reorder available per")
_SIDE_AMOUNTS = list_terms("tax vat discount disc shipping freight tip refund commission insurance")


def stop_multiplying_totals(draft: Draft) -> Iterator[str]:
    """A line's total is not multiplied by its quantity or its price again."""
    for product in list(draft.tree.find_all(exp.Mul)):
        left, right = draft.resolve(product.left), draft.resolve(product.right)
        if left is None or right is None or product.parent_select is not draft.tree:
            continue
        for total, factor in ((left, right), (right, left)):
            if draft.contents.includes_factor(total, factor):
                draft.replace(product, total.sql)
                yield f"multiplies {total.name} by {factor.name}, which it includes already"
                break


def take_asked_measure(draft: Draft) -> Iterator[str]:
    """Replaces the query's only measure, if the question does not name it and asks for another."""
    nodes = _list_measured(draft)
    if len({draft.write(node) for node in nodes}) != 1:
        return
    node = nodes[0]
    factors = list(node.flatten()) if isinstance(node, exp.Mul) else [node]
    if not all(isinstance(factor, exp.Column) for factor in factors):
        return
    old = draft.list_fields(node)
    is_elsewhere = any(
        not draft.resolve(factor) and factor.name.lower() in draft.pair.names.names for factor in factors
    )
    is_summed = function_name(node.parent) in ("sum", "avg")
    may_be_time = any(cue.sense not in ("high", "low") for cue in draft.pair.list_cues("extreme"))
    is_amount = is_summed or (not may_be_time and all(field.is_measure for field in old))
    if is_elsewhere or not is_amount:
        return
    is_sound = len(old) == len(factors) and all(field.is_measure or draft.is_named(field) for field in old)
    is_sound = is_sound and not any(field.profile.kind == "identifier" and field.thing != field.terms for field in old)
    new = _choose_measure(draft, old if is_sound else (), is_summed=is_summed)
    if new and {*new} != {*old} and {*new}.isdisjoint(draft.shown):
        yield f"measures by {draft.write(node)}, and not by {write_measure(new)}"
        for same in nodes:
            draft.replace(same, write_measure(new))


def find_quantity(fields: Sequence[Field]) -> Measure:
    quantities = [field for field in fields if _STOCK.isdisjoint(field.terms) and field.is_quantity]
    return quantities if len(quantities) == 1 else ()


def find_turnover(draft: Draft, fields: Sequence[Field]) -> Measure:
    """Returns the money of a row: its total, or else its quantity times its price, or else its only amount."""
    money = [field for field in fields if _SIDE_AMOUNTS.isdisjoint(field.terms) and field.is_money]
    totals = [field for field in money if field.is_named_total or field.profile.factors]
    quantity = find_quantity(fields)
    if not quantity:  # each row is one sale, so its sale_price is its total
        totals = [field for field in money if field in totals or not TURNOVER.isdisjoint(field.terms)]
    if len(totals) > 1:
        totals = [field for field in totals if not TURNOVER.isdisjoint(field.terms)] or totals
        totals = [field for field in totals if "total" in field.terms or field.profile.factors] or totals
    if totals:
        return totals if len(totals) == 1 else ()
    prices = [field for field in money if field.is_per_unit] or money
    if len(prices) != 1:
        return ()
    if not quantity:  # among several tables, one with only a price may be a catalogue
        return () if prices[0].is_per_unit and len(draft.pair.names.of_table) > 1 else prices
    if draft.contents.includes_factor(prices[0], quantity[0]):
        return prices
    return [*quantity, *prices] if prices[0].is_per_unit else ()


def write_measure(measure: Measure) -> str:
    return " * ".join(field.sql for field in measure)


def _list_measured(draft: Draft) -> list[exp.Expr]:
    """What the query aggregates, or else what it sorts by, or else what it compares with a number."""
    if calls := draft.list_calls("sum", "avg", "min", "max"):
        return [call.expressions[0] for call in calls]
    if draft.sort_key is not None:
        return [draft.sort_key]
    tests = [test for test in draft.conditions if isinstance(test, exp.GT | exp.GTE | exp.LT | exp.LTE)]
    return [test.this for test in tests if test.expression.is_number]


def _choose_measure(draft: Draft, old: Measure, *, is_summed: bool) -> Measure:
    """`old` is empty if the query calculates with what is no measure, such as an identifier."""
    said = _list_measure_terms(draft)
    asks_for_money = not _ASKS_FOR_MONEY.isdisjoint(said)
    asks_for_units = not QUANTITIES.isdisjoint(said) and not asks_for_money and PRICES.isdisjoint(said)
    used = draft.list_fields(draft.tree)
    named = [field for field in draft.fields if field.topic and field.topic <= said and field.is_measure]
    if len(old) == 1 and old[0] in named:
        return old
    if asks_for_units and old and any(field.is_money for field in old) and not any(field.is_money for field in named):
        return find_quantity(draft.fields)

    # The "order" of quantity_ordered does not make it the measure of "order value".
    skips_quantity = asks_for_money and QUANTITIES.isdisjoint(said)
    if any(said & field.topic for field in old if not (skips_quantity and field.is_quantity)):
        return old
    unused = [field for field in named if field not in used]
    if len(unused) == 1:
        factors = unused[0].profile.factors
        return old if factors and {*factors} == {field.name for field in old} else unused
    if asks_for_units:
        return old or find_quantity(draft.fields)
    return _choose_money(draft, old, is_summed=is_summed)


def _choose_money(draft: Draft, old: Measure, *, is_summed: bool) -> Measure:
    """For a question that names no column. Returns `old` unless it asks for money which that is not."""
    said = _list_measure_terms(draft)
    asks_for_money = not _ASKS_FOR_MONEY.isdisjoint(said)
    if not said.isdisjoint(_ASKS_FOR_PRICE) and all(field.is_quantity for field in old):
        prices = [field for field in draft.fields if field.is_per_unit and field.is_money]
        is_total = "total" in said or draft.list_calls("sum")
        return prices if len(prices) == 1 and not is_total else find_turnover(draft, draft.fields)
    if not old:
        return find_turnover(draft, draft.fields) if asks_for_money or "much" in said or said & PRICES else ()

    if len(old) == 2 and find_quantity(old) and (asks_for_money or "much" in said):
        # A stored total has the discounts and the roundings that a product lacks.
        stored = find_turnover(draft, [field for field in draft.fields if field.source == old[0].source])
        if len(stored) == 1 and not TURNOVER.isdisjoint(stored[0].terms[-1:]) and not stored[0].profile.factors:
            return stored if old[0].source == old[1].source else old

    adds_prices = len(old) == 1 and old[0].is_per_unit and is_summed and bool(find_quantity(draft.fields))
    lacks_money = not any(field.is_money or field.profile.kind == "amount" for field in old)
    if (asks_for_money and adds_prices) or (lacks_money and (asks_for_money or "cost" in said)):
        return find_turnover(draft, draft.fields)
    return old


def _list_measure_terms(draft: Draft) -> set[str]:
    """The question's terms, without those that name what is shown or filtered, as "sales" does in "by sales rep"."""
    terms = [term for term in draft.phrases.terms if len(term) > 1]
    labels = [field for field in draft.list_fields(draft.tree) if len(field.terms) > 1 and not field.is_measure]
    for field in dict.fromkeys(labels):
        if {*field.terms} <= {*terms}:
            for term in {*field.terms}:
                terms.remove(term)
    said = draft.phrases.said.intersection(terms)
    if ("per", "unit") in pairwise(draft.pair.words):
        said.discard("unit")
    if not said.isdisjoint(_DURATIONS):
        said.discard("spend")
    return said
