"""Adds up a measure where a query only counts or lists its rows."""

from collections.abc import Iterator

from sqlglot import exp

from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.measures import find_turnover, list_measure_terms, write_measure
from selection.meaning.data_checks.terms import QUANTITIES, TURNOVER, list_terms

_ONLY_MONEY = TURNOVER - list_terms("sales income")
"""Sales may be counted, and income may be a kind of row."""
_ASKS_FOR_SUM = TURNOVER | QUANTITIES | list_terms("total much value")
_ASKS_FOR_ROWS = frozenset("list show each every all per by which".split())
_SHARES = frozenset("percent percentage share".split())
_COMPARES = _SHARES | {"ratio", "difference", "change", "growth"}


def _opens_with_money(draft: Draft) -> bool:
    """As "sales to Kiel" and "tea vs coffee revenue" do, but not "list the sales" or "sales staff"."""
    pair, phrases = draft.pair, draft.phrases
    for place, term in enumerate(phrases.terms):
        if term in TURNOVER and place not in pair.in_texts:
            is_table = any(term in field.table_terms for field in draft.fields) and not draft.list_calls()
            return not is_table and not phrases.read_from(place + 1) and not pair.list_cues("extreme", "negation")
        if pair.wording.is_filler(place) and place not in pair.in_texts:
            break
    return False


def lacks_money(draft: Draft) -> bool:
    """Whether the question is about turnover, and the query reads no measure at all."""
    pair, phrases = draft.pair, draft.phrases
    if phrases.asks_for_count or any(cue.sense == "avg" for cue in pair.cues) or draft.list_calls("min", "max"):
        return False
    said = list_measure_terms(draft)
    is_asked = not _ONLY_MONEY.isdisjoint(said) or ("sal" in said and _opens_with_money(draft))
    if not is_asked or not all(map(draft.resolve, draft.tree.find_all(exp.Column))):
        return False
    return not any(field.is_measure for field in draft.list_fields(draft.tree))


def add_up_money(draft: Draft) -> Iterator[str]:
    """A question about revenue is not answered by counting, nor by a list."""
    if not lacks_money(draft) or not _COMPARES.isdisjoint(draft.pair.words) or draft.tree.find(exp.Subquery):
        return
    money, calls = write_measure(find_turnover(draft, draft.fields)), draft.list_calls()
    nodes = [node for node in (*draft.outputs, draft.sort_key) if node and any(part in calls for part in node.walk())]
    if money and len({*nodes}) == 1:
        for node in nodes:
            draft.replace(node, f"sum({money})")
    elif money and not calls and not draft.sort_key and not draft.groups and _opens_with_money(draft):
        alternatives = [test for test in draft.conditions if isinstance(test, exp.Or | exp.In)]
        labels = [field for field in draft.shown if field in draft.list_fields(*alternatives)]
        outputs = [*(field.sql for field in labels), f"sum({money})"]
        draft.tree.set("expressions", [draft.parse(output) for output in outputs])
        if labels:
            draft.group_by(labels)
    else:
        return
    yield f"does not add up {money}"


def share_money(draft: Draft) -> Iterator[str]:
    """A share of the revenue is no share of the rows."""
    tests = {draft.write(branch.this) for branch in draft.tree.find_all(exp.If)}
    if len(tests) != 1 or len(draft.outputs) != 1 or _SHARES.isdisjoint(draft.pair.words) or not lacks_money(draft):
        return
    if draft.tree.find(exp.Div) and (money := write_measure(find_turnover(draft, draft.fields))):
        draft.replace(draft.outputs[0], f"100.0 * sum(CASE WHEN {tests.pop()} THEN {money} ELSE 0 END) / sum({money})")
        yield f"takes a share of the rows, and not of {money}"


def add_up_rows(draft: Draft) -> Iterator[str]:
    """The "total cost in May" is one number, and not the total_cost of each row."""
    field = draft.resolve(draft.outputs[0]) if len(draft.outputs) == 1 else None
    if field is None or draft.groups or draft.sort_key or draft.limit or draft.tree.find(exp.Distinct, exp.Subquery):
        return
    has_other_cue = any(cue.sense != "sum" for cue in draft.pair.cues)
    if has_other_cue or _ASKS_FOR_SUM.isdisjoint(draft.phrases.said) or not _ASKS_FOR_ROWS.isdisjoint(draft.pair.words):
        return
    if not field.is_named_total and not field.is_quantity:
        return
    # A period finds no row before its repair, so only one row shows that nothing is to be added.
    if len(draft.contents.read_rows(f"{draft.write(draft.tree)} LIMIT 2")) != 1:
        draft.replace(draft.outputs[0], f"sum({field.sql})")
        yield f"lists {field.name}, and does not add it up"
