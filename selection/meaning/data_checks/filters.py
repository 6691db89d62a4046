"""Filters by the stored texts that a question names, whole or in part."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from sqlglot import exp

from selection.lookup.vocabulary import STEM
from selection.meaning.common_words import is_everyday
from selection.meaning.data_checks.draft import Draft
from selection.meaning.data_checks.fields import Field
from selection.meaning.data_checks.terms import MONEY, TRADING, TURNOVER, split_name
from selection.wording import text_key

LEAST_LETTERS = 3
_PREPOSITIONS = frozenset("at in for from with to on via".split())


class Match(NamedTuple):
    field: Field
    texts: Sequence[str]


def quote_ranges(draft: Draft) -> Iterator[str]:
    """Without its quotes, a stored band such as 25-34 is a subtraction."""
    for test in list(draft.tree.find_all(exp.EQ)):
        field = draft.resolve(test.this)
        if field and isinstance(test.expression, exp.Sub):
            text = draft.write(test.expression).replace(" ", "")
            if text in field.profile.values:
                draft.replace(test.expression, draft.dialect.quote_text(text))
                yield f"calculates {text}, which is a text of {field.name}"


def complete_names(draft: Draft) -> Iterator[str]:
    """A text that its column lacks may be a part of stored texts, or stand in another column."""
    for test in list(draft.tree.find_all(exp.EQ, exp.NEQ)):
        field, text = draft.resolve(test.this), test.expression.name
        words = text_key(text).split()
        is_invented = isinstance(test.this, exp.Column) and test.this.name.lower() not in draft.pair.names.names
        if test.parent_select is not draft.tree or not (field or is_invented) or not test.expression.is_string:
            continue
        is_said = {*words} <= {*draft.pair.words} and sum(map(str.isalpha, text)) >= LEAST_LETTERS
        if not is_said or (field and not _is_unstored(draft, field, text)):
            continue
        if (
            match := _find_whole(draft, words, field)
            or _search_texts(draft, words, [field] if field else ())
            or _search_texts(draft, words)
        ):
            draft.replace(test, _write_test(draft, match, negated=isinstance(test, exp.NEQ)))
            yield f"looks for {text!r} in {test.this.name}, while {_describe(match)}"


def add_dropped_values(draft: Draft) -> Iterator[str]:
    """Words that the query does not use, and that name stored texts, become a condition."""
    if draft.tree.find(exp.Case, exp.Subquery, exp.Exists, exp.Or, exp.Filter):
        return  # the value may belong to only a part of such a query
    negations = draft.pair.list_cues("negation")
    for phrase, match in _find_unused(draft):
        negated = any(0 <= phrase.start - cue.end <= 1 for cue in negations)
        if _begins_other_name(draft, phrase, match):
            continue
        if negations and not negated and not draft.tree.find(exp.Not, exp.NEQ, exp.Is):
            continue
        kept = draft.conditions
        if rivals := [condition for condition in kept if match.field in draft.list_fields(condition)]:
            is_listed = not {"and", "or", "vs", "versus"}.isdisjoint(draft.pair.words)
            if negated or not is_listed or not isinstance(rivals[0], exp.EQ | exp.In):
                continue
            kept.remove(rivals[0])
            match = Match(match.field, [*_list_texts(rivals[0]), *match.texts])
        draft.set_conditions(kept)
        draft.add_condition(_write_test(draft, match, negated=negated))
        yield f"does not use {draft.phrases.quote(phrase)}, while {_describe(match)}"


def list_used_words(draft: Draft) -> set[str]:
    """Returns the words of the query's texts and numbers."""
    return {word for text in _list_texts(draft.tree) for word in text_key(text).split()}


def _list_texts(node: exp.Expr) -> list[str]:
    return [literal.name for literal in node.find_all(exp.Literal)]


def _find_unused(draft: Draft) -> Iterator[tuple[range, Match]]:
    """Whole texts come first. Each is judged by the query as it is by then."""
    pair = draft.pair
    for value in pair.values:
        words = value.value.split()
        is_unused = value.kind == "text" and not list_used_words(draft).issuperset(words)
        if is_unused and not all(map(is_everyday, words)) and (match := _find_whole(draft, words)):
            is_one_of_all = match.field in draft.shown and (match.field.profile.distinct <= 2 or not draft.groups)
            # "Delivered in May" is served by a delivery_date.
            is_served = any(name[:STEM] == value.value[:STEM] for name in pair.query.name_stems) and len(words) == 1
            # Among many names, one is spelt like almost any word: the surname Still, for "still active".
            is_meant = match.field.profile.kind == "category" or _stands_like_value(draft, value.places)
            if is_meant and not is_one_of_all and not is_served and not _is_grouping(draft, value.places):
                yield value.places, match
    yield from _find_kinds_in_names(draft)
    for phrase in _list_free_phrases(draft):
        words = pair.words[phrase.start : phrase.stop]
        used = list_used_words(draft)
        roots = tuple(word[:-1] for word in used if len(word) > LEAST_LETTERS)  # 'Italy' serves "Italian"
        is_unused = not any(word in used or word.startswith(roots) for word in words)
        if is_unused and _stands_like_value(draft, phrase) and (match := _search_texts(draft, words)):
            yield phrase, match


def _find_kinds_in_names(draft: Draft) -> Iterator[tuple[range, Match]]:
    """The value index skips the words of names, but a column such as Debit/Credit is named after its values."""
    for field in draft.fields:
        places = [place for place, term in enumerate(draft.phrases.terms) if term in field.terms]
        if len(places) != 1 or len(field.terms) < 2 or field in draft.list_fields(draft.tree):
            continue
        [place] = places
        texts = [text for text in map(str, field.profile.values) if text_key(text) == draft.pair.words[place]]
        if texts and field.holds_texts and draft.pair.stems[place] not in draft.pair.query.name_stems:
            yield range(place, place + 1), Match(field, texts)


def _begins_other_name(draft: Draft, phrase: range, match: Match) -> bool:
    """The "Bank of Spain" does not name 'West Bank'."""
    pair, after = draft.pair, phrase.stop + 1
    if pair.word(phrase.stop) != "of" or not pair.word(after) or after in pair.in_texts:
        return False
    is_name = pair.wording.written(after, after + 1).istitle() and not is_everyday(pair.word(after))
    return is_name and not any(pair.word(after) in text_key(text) for text in match.texts)


def _is_grouping(draft: Draft, phrase: range) -> bool:
    return bool(draft.groups) and draft.phrases.groupings == [phrase]


def _list_free_phrases(draft: Draft) -> Iterator[range]:
    """The runs of words that have no other job in the question."""
    pair, phrases = draft.pair, draft.phrases
    names = (*pair.names.of_table, *pair.names.written)
    known = {term for name in names for term in split_name(name, phrases.said)} | MONEY | TRADING
    taken = pair.in_texts | phrases.in_cues | phrases.in_numbers

    def is_free(place: int) -> bool:
        word = pair.words[place]
        names_table = len(word) > LEAST_LETTERS and any(word in table for table in pair.names.of_table)
        is_explained = place in taken or phrases.terms[place] in known or is_everyday(word) or names_table
        return len(word) >= LEAST_LETTERS and not is_explained and not pair.wording.is_filler(place)

    for are_free, run in groupby(range(len(pair.words)), is_free):
        places = list(run)
        if are_free:
            yield range(places[0], places[-1] + 1)


def _stands_like_value(draft: Draft, phrase: range) -> bool:
    """Long texts have almost any single word by chance, as 'Employee Relations' has that of "how many employees"."""
    pair, phrases, start = draft.pair, draft.phrases, phrase.start
    if _is_grouping(draft, phrase):
        return False
    is_capitalised = start > 0 and pair.wording.written(start, start + 1)[0].isupper()
    is_traded = start in phrases.counted and phrases.is_about_trade
    is_sold = not (TURNOVER | {"sold"}).isdisjoint(phrases.terms[phrase.stop : phrase.stop + 1])
    if len(phrase) > 1 or is_capitalised or is_traded or is_sold:
        return True
    before = pair.word(start - 2 if pair.word(start - 1) == "the" else start - 1)
    return before in _PREPOSITIONS and (phrases.is_about_trade or before == "from" or not phrases.is_plural(start))


def _find_whole(draft: Draft, words: Sequence[str], preferred: Field | None = None) -> Match | None:
    """Among the texts that the value index has found."""
    declared = draft.pair.names.declared
    values = [value for value in draft.pair.values if value.value == " ".join(words)]
    stored = {declared[column]: text for value in values for column, text in value.stored.items()}
    matches = [Match(field, [text]) for field in draft.fields if (text := stored.get((field.table.name, field.name)))]
    return _choose(draft, [match for match in matches if match.field is preferred] or matches)


def _search_texts(draft: Draft, words: Sequence[str], fields: Sequence[Field] = ()) -> Match | None:
    """Returns the texts with these words in one of the fields, by default of the query's."""
    matches = []
    for field in fields or draft.fields:
        if field.holds_texts and (texts := draft.contents.find_texts(field, words)):
            whole = [text for text in texts if text_key(text) == " ".join(words)]
            matches.append(Match(field, whole or texts))
    return _choose(draft, matches)


def _choose(draft: Draft, matches: Sequence[Match]) -> Match | None:
    """Prefers a column that has no job yet, then one that the question names, then the one with the fewest values."""
    used = draft.list_fields(draft.tree)

    def rank(match: Match) -> tuple[bool, bool, int]:
        return match.field in used, not draft.is_named(match.field), match.field.profile.distinct

    return min(matches, key=rank, default=None)


def _is_unstored(draft: Draft, field: Field, text: str) -> bool:
    if not field.holds_texts:
        return field.profile.kind != "date" and not field.profile.is_text
    return text not in field.profile.values and draft.contents.lacks(field, f"= {draft.dialect.quote_text(text)}")


def _write_test(draft: Draft, match: Match, *, negated: bool) -> str:
    column, quote = match.field.sql, draft.dialect.quote_text
    if len(match.texts) == 1:
        return f"{column} {'<>' if negated else '='} {quote(match.texts[0])}"
    return f"{column} {'NOT IN' if negated else 'IN'} ({', '.join(map(quote, match.texts))})"


def _describe(match: Match) -> str:
    others = f" and {len(match.texts) - 2} more" if len(match.texts) > 2 else ""
    return f"{match.field.name} has {', '.join(map(repr, match.texts[:2]))}{others}"
