"""Ranks things by their totals, each thing once."""

from collections.abc import Iterator

from sqlglot import exp

from rewards.sql.repair.text import function_name
from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.fan_out import list_repeated_sources
from selection.meaning.data_checks.fields import Field
from selection.meaning.data_checks.terms import LABELS, QUANTITIES, TURNOVER

_ONE_ROW = frozenset("single one individual expensive recent".split())


def rank_totals(draft: Draft) -> Iterator[str]:
    """Sorted rows repeat an item, and the item of the largest row need not have the largest total."""
    if draft.groups or draft.list_calls() or (ranking := _read_ranking(draft)) is None:
        return
    key, is_high, test = ranking
    measures, labels = draft.list_fields(key), _list_labels(draft, key)
    if not labels or not measures or not all(field.is_measure for field in measures):
        return
    if not _asks_for_total(draft, measures):
        return

    count, amount = draft.limit or _find_asked_rows(draft), f"sum({draft.write(key)})"
    for output in draft.outputs:
        if output == key:
            draft.replace(output, amount)
    if test is not None:
        draft.remove_condition(test)
    draft.group_by(labels)
    draft.tree.set("distinct", None)
    order = exp.Ordered(this=draft.parse(amount), desc=is_high, nulls_first=False)
    draft.tree.set("order", exp.Order(expressions=[order]))
    draft.tree.limit(count, copy=False)
    yield f"ranks single rows, though each {labels[0].name} may have several"


def _list_labels(draft: Draft, measure: exp.Expr) -> list[Field]:
    """Returns the outputs beside a measure, if they stand for the question's subject and have several rows each."""
    outputs = [output for output in draft.outputs if output != measure]
    labels = [field for output in outputs if (field := draft.resolve(output))]
    if len(labels) < len(outputs) or not any(_is_subject(draft, field) for field in labels):
        return []
    repeated = list_repeated_sources(draft) - {field.source for field in draft.list_fields(measure)}
    return labels if all(field.source in repeated or draft.contents.repeats(field) for field in labels) else []


def _asks_for_total(draft: Draft, measures: list[Field]) -> bool:
    """Whether a question is about all rows of a thing: its "sales", and not its "largest sale" or its price."""
    pair, phrases = draft.pair, draft.phrases
    if not _ONE_ROW.isdisjoint(pair.words) or any(cue.sense == "avg" for cue in pair.cues):
        return False
    if all(field.is_per_unit for field in measures):
        return "total" in phrases.said
    terms = {
        term for place, term in enumerate(phrases.terms) if pair.words[place] != "sale" or phrases.is_plural(place)
    }
    if "total" in terms or (terms & TURNOVER and any(field.is_money for field in measures)):
        return True
    is_additive = any(field.is_named_total or field.is_quantity for field in measures)
    is_counted = any(term in field.terms for field in measures for term in phrases.list_terms(phrases.counted))
    is_ranked = bool(draft.limit) and not terms.isdisjoint(QUANTITIES | {"by", "best"})
    takes_most = any(pair.word(cue.start) in ("most", "least") for cue in pair.list_cues("extreme"))
    # Nothing but the thing itself is called large in "our biggest customer".
    is_ranked = is_ranked or any(cue.end == phrases.subject.start for cue in pair.list_cues("extreme"))
    return is_counted or (is_additive and (is_ranked or takes_most))


def _is_subject(draft: Draft, field: Field) -> bool:
    terms = {*draft.phrases.list_terms(draft.phrases.subject)}
    if field.profile.kind == "date":
        return not terms.isdisjoint(("day", "dat"))
    is_unnamed = draft.pair.word(0) == "who" and not draft.find_things(draft.phrases.subject)
    if (is_unnamed and draft.pair.word(draft.phrases.subject.start - 1) == "who") or (
        "item" in terms and LABELS.issuperset(field.terms)
    ):
        return True
    return not terms.isdisjoint(field.thing + field.table_terms if draft.joins else field.thing)


def _read_ranking(draft: Draft) -> tuple[exp.Expr, bool, exp.Expr | None] | None:
    """The key, whether its highest wins, and the condition if it is written as `key = (SELECT max(key) ...)`."""
    if draft.sort_key is not None and draft.limit:
        return draft.sort_key, bool(draft.tree.args["order"].expressions[0].args.get("desc")), None
    for test in draft.conditions:
        if isinstance(test, exp.EQ) and isinstance(test.expression, exp.Subquery):
            inner = test.expression.this
            function = function_name(inner.expressions[0]) if inner.expressions else ""
            loses_filter = inner.args.get("where") and len(draft.conditions) == 1
            if function in ("min", "max") and not loses_filter:
                return test.this, function == "max", test
    return None


def _find_asked_rows(draft: Draft) -> int:
    numbers = [value for value in draft.phrases.numbers if value.value.isdecimal()]
    return next((int(value.value) for value in numbers if value.end == draft.phrases.subject.start), 1)
