"""Shows, and groups by, the column that a question names."""

from collections.abc import Iterator

from sqlglot import exp

from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.fields import Field
from selection.meaning.data_checks.terms import CALENDAR, LABELS


def show_subject(draft: Draft) -> Iterator[str]:
    """A ranking of countries does not show cities."""
    if not draft.limit or len(draft.shown) != 1 or draft.pair.word(0) in ("who", "when", "where", "how"):
        return
    if new := _find_unused_label(draft, draft.phrases.subject):
        yield from _exchange(draft, draft.shown[0], new)


def group_as_asked(draft: Draft) -> Iterator[str]:
    """An amount "by country" has a row for each country."""
    if len(draft.phrases.groupings) != 1 or draft.limit or not draft.list_calls() or draft.tree.find(exp.Subquery):
        return
    [phrase] = draft.phrases.groupings
    new = _find_unused_label(draft, phrase)
    if new is None:
        return
    if len(draft.groups) == 1 and (old := draft.resolve(draft.groups[0])):
        yield from _exchange(draft, old, new)
    elif not draft.groups and not draft.shown and new.profile.kind == "category" and not _is_agent(draft, phrase):
        draft.tree.set("expressions", [draft.parse(new.sql), *draft.tree.expressions])
        draft.group_by([new])
        yield f"has no row for each {new.name}"


def compare_sides(draft: Draft) -> Iterator[str]:
    """The "revenue of tea vs coffee" has a row for each."""
    lists = [test for test in draft.conditions if isinstance(test, exp.In | exp.Or)]
    fields = {*draft.list_fields(*lists)}
    is_compared = not {"vs", "versus", "compare", "compared"}.isdisjoint(draft.pair.words)
    if not is_compared or len(fields) != 1 or draft.groups or draft.outputs != draft.list_calls()[:1]:
        return
    [field] = fields
    if field.holds_texts:
        draft.tree.set("expressions", [draft.parse(field.sql), *draft.tree.expressions])
        draft.group_by([field])
        yield f"has no row for each {field.name}"


def add_second_group(draft: Draft) -> Iterator[str]:
    """An amount "by shop and item" has a row for each pair."""
    if len(draft.phrases.groupings) != 1 or len(draft.groups) != 1 or draft.limit or len(draft.outputs) != 2:
        return
    [first] = draft.phrases.groupings
    if draft.pair.word(first.stop) != "and" or draft.groups[0] != draft.outputs[0]:
        return
    if new := _find_unused_label(draft, draft.phrases.read_from(first.stop + 1)) or _find_unused_label(draft, first):
        group, amount = draft.tree.expressions
        if draft.sort_key is not None:  # it may name an output by its number
            draft.tree.args["order"].expressions[0].set("this", draft.sort_key.copy())
        draft.tree.set("expressions", [group, draft.parse(new.sql), amount])
        draft.tree.args["group"].append("expressions", draft.parse(new.sql))
        yield f"has no row for each {new.name}"


def list_once(draft: Draft) -> Iterator[str]:
    """A list of the things in a column has each of them once."""
    if len(draft.outputs) != 1 or draft.tree.args.get("distinct") or draft.groups or draft.sort_key or draft.limit:
        return
    field = draft.resolve(draft.outputs[0])
    if field is None or draft.joins or not field.holds_texts or field not in draft.find_things(draft.phrases.subject):
        return
    is_own_name = field.thing == field.table_terms
    if not is_own_name and draft.contents.repeats(field):
        if draft.contents.read_rows(f"{draft.write(draft.tree)} GROUP BY 1 HAVING count(*) > 1 LIMIT 1"):
            draft.tree.set("distinct", exp.Distinct())
            yield f"repeats the {field.name} for each of its rows"


def _is_agent(draft: Draft, phrase: range) -> bool:
    """As in "paid by card", or in "by driver 7"."""
    verb = draft.pair.word(phrase.start - 2)
    is_passive = draft.pair.word(phrase.start - 1) == "by" and verb.endswith(("ed", "paid", "sold", "made"))
    return is_passive or phrase.stop in draft.phrases.in_numbers


def _find_unused_label(draft: Draft, phrase: range) -> Field | None:
    """The column that a phrase names, unless the query has one with such a name. Keys to other tables do not count."""
    while len(phrase) > 1 and phrase.start in draft.pair.in_texts:  # "the top Swedish cities"
        phrase = phrase[1:]
    fields = draft.find_things(phrase)
    if not draft.pair.in_texts.isdisjoint(phrase) or {*fields} & {*draft.list_fields(draft.tree)}:
        return None
    fields = [field for field in fields if not LABELS.issuperset(field.terms) and not CALENDAR.issuperset(field.thing)]
    labels = [field for field in fields if field.profile.kind in ("category", "text")]
    if not labels and len(draft.pair.names.of_table) == 1 and draft.groups:
        labels = [field for field in fields if field.profile.kind == "identifier" and draft.contents.repeats(field)]
    return labels[0] if len(labels) == 1 else None


def _exchange(draft: Draft, old: Field, new: Field) -> Iterator[str]:
    is_table_named = bool(draft.joins) and draft.phrases.said.issuperset(old.table_terms)
    if LABELS.issuperset(old.terms) or draft.phrases.said.issuperset(old.thing) or is_table_named or old.is_measure:
        return
    if old.thing[: len(new.thing)] == new.thing and old.profile.kind == "text":
        return  # customer_first_name stands for the customer too
    for column in list(draft.tree.find_all(exp.Column)):
        if draft.resolve(column) is old and not column.find_ancestor(exp.Where, exp.Join):
            draft.replace(column, new.sql)
    yield f"shows {old.name}, and not {new.name}"
