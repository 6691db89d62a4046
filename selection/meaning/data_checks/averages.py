"""Averages over the things that a question names, where one of them has several rows."""

from collections.abc import Iterator

from selection.meaning.data_checks.counts import find_repeated_thing
from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.terms import TOTALS


def average_over_things(draft: Draft) -> Iterator[str]:
    """The "average order value" and the "average sales per day" are a total over the number of orders or days."""
    calls = draft.list_calls("avg")
    if len({draft.write(call) for call in calls}) != 1:
        return
    argument = calls[0].expressions[0]
    if not any(field.is_named_total or field.is_quantity for field in draft.list_fields(argument)):
        return
    for phrase in _list_units(draft):
        field = find_repeated_thing(draft, phrase)
        if field and field.profile.kind in ("identifier", "date"):
            average = f"(1.0 * sum({draft.write(argument)}) / count(DISTINCT {field.sql}))"
            for call in calls:
                draft.replace(call, average)
            yield f"averages over rows, and not over each {field.name}"
            return


def _list_units(draft: Draft) -> Iterator[range]:
    pair, phrases = draft.pair, draft.phrases
    yield from (phrase for phrase in phrases.groupings if pair.word(phrase.start - 1) == "per")
    for cue in pair.list_cues("aggregate"):
        if cue.sense == "avg" and not TOTALS.isdisjoint(phrases.terms[cue.end + 1 : cue.end + 2]):
            yield range(cue.end, cue.end + 1)
