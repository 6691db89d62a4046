"""Compares a measure as a question does: with its number, with zero, or as the total of a thing."""

from collections.abc import Iterator

from sqlglot import exp

from selection.meaning.data_checks.counts import find_repeated_thing
from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.rankings import asks_for_total, list_labels

_INEQUALITIES = (exp.GT, exp.GTE, exp.LT, exp.LTE)


def compare_with_zero(draft: Draft) -> Iterator[str]:
    """A column that is never empty says "no discount" with a 0."""
    if not {"missing", "blank", "empty", "null", "unknown", "recorded"}.isdisjoint(draft.pair.words) or draft.joins:
        return
    for condition in draft.conditions:
        test = condition.this if isinstance(condition, exp.Not) else condition
        field = draft.resolve(test.this) if isinstance(test, exp.Is) and test.expression == exp.Null() else None
        if field is None or not field.is_measure or not draft.is_named(field) or field.profile.is_text:
            continue
        is_only_tested = draft.list_fields(draft.tree).count(field) == 1
        if is_only_tested and draft.contents.lacks(field, "IS NULL") and not draft.contents.lacks(field, "= 0"):
            is_negated = test is not condition or test.args.get("negate")
            draft.replace(condition, f"{field.sql} {'<>' if is_negated else '='} 0")
            yield f"tests whether {field.name} is empty, which has 0 for none"


def copy_number(draft: Draft) -> Iterator[str]:
    """A small model loses zeros of 1,000,000 and of 150k."""
    bounds = [test.expression for test in draft.tree.find_all(*_INEQUALITIES) if test.expression.is_int]
    numbers = [value for value in draft.phrases.numbers if value.value.endswith("000")]
    if len(bounds) != 1 or len(numbers) != 1:
        return
    written, asked = draft.write(bounds[0]), numbers[0].value
    # A unit after the number, or a scale in the column's name, may call for other zeros.
    scales = {"k", "m", "thousand", "million", "billion", "cent", "penc"}
    is_scaled = any(not scales.isdisjoint(field.terms) for field in draft.list_fields(draft.tree))
    if is_scaled or draft.phrases.read_from(numbers[0].end):
        return
    if written != asked and written.rstrip("0") == asked.rstrip("0"):
        draft.replace(bounds[0], asked)
        yield f"has {written} for {numbers[0].written!r}"


def compare_totals(draft: Draft) -> Iterator[str]:
    """The "countries with sales above 500" are not those with one such row."""
    tests = [test for test in draft.conditions if isinstance(test, _INEQUALITIES) and test.expression.is_number]
    if len(tests) != 1 or draft.groups or draft.list_calls() or draft.sort_key:
        return
    [test] = tests
    measures, labels = draft.list_fields(test), list_labels(draft, test.this)
    is_additive = any(field.is_named_total or field.is_quantity for field in measures)
    if not labels or not is_additive or not asks_for_total(draft, measures):
        return
    draft.remove_condition(test)
    total = f"sum({draft.write(test.this)})"
    for node in [*(output for output in draft.outputs if output == test.this), test.this]:
        draft.replace(node, total)
    draft.group_by(labels)
    draft.tree.set("having", exp.Having(this=test))
    yield f"compares single rows, though each {labels[0].name} may have several"


def count_by_totals(draft: Draft) -> Iterator[str]:
    """An order of several lines is "over 500" by its total. The query gets a derived table, so this check is last."""
    tests = [test for test in draft.conditions if isinstance(test, _INEQUALITIES) and test.expression.is_number]
    phrase, calls = draft.phrases.counted, draft.list_calls("count")
    if len(tests) != 1 or not phrase or draft.groups or len(calls) != 1 or draft.outputs != calls:
        return
    [test] = tests
    measure = draft.resolve(test.this)
    is_about_one = not {"a", "an", "any", "single", "line", "item"}.isdisjoint(draft.pair.words)
    if measure is None or not measure.is_named_total or is_about_one:
        return
    thing = find_repeated_thing(draft, phrase)
    if thing is None or draft.list_fields(*calls) != [thing]:
        return
    draft.remove_condition(test)
    draft.add_condition(f"{thing.sql} IS NOT NULL")
    draft.replace(test.this, f"sum({measure.sql})")
    draft.tree.set("expressions", [draft.parse(thing.sql)])
    draft.group_by([thing])
    draft.tree.set("having", exp.Having(this=test))
    draft.tree = exp.select(draft.parse("count(*)")).from_(draft.tree.subquery("totals"))
    yield f"compares single rows, though each {thing.name} may have several"
