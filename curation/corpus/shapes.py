"""Kinds of questions that people ask and the published sets hardly have: negations, opposites, top N and ratios."""

import re
from collections.abc import Sequence
from dataclasses import replace

from curation.grow.conditions import Condition, dated, name_extreme, name_row
from curation.grow.dice import Dice, Unsuited
from curation.grow.english import add_article, make_plural
from curation.grow.parts import Draft, Rows, ask_for, draw_rows, need_label
from curation.grow.profile import Subject
from curation.grow.shapes import SHAPES, draw_groups
from curation.grow.templates import Shapes

_COUNTS = {2: "two", 3: "three", 4: "four", 5: "five", 10: "ten"}
_ORDINALS = {2: ("second", "2nd"), 3: ("third", "3rd"), 4: ("fourth", "4th"), 5: ("fifth", "5th")}
_OPPOSITES = {"=": "!=", ">": "<=", "<": ">=", "IN": "NOT IN", "BETWEEN": "NOT BETWEEN"}
_COMPARISON = re.compile(r"(\S+) (=|>|<|IN|BETWEEN) (.*)")
_THRESHOLDS = (("at least", ">="), ("more than", ">"), ("fewer than", "<"), ("at most", "<="), ("exactly", "="))


def _draw_plain_rows(dice: Dice, subject: Subject) -> Rows:
    """Rows under one condition on their own table."""
    rows = draw_rows(dice, subject, 1)
    if rows.conditions[0].nested:
        raise Unsuited
    return rows


def _draw_count(dice: Dice) -> tuple[int, str]:
    count = dice.pick(list(_COUNTS))
    return count, dice.say(str(count), str(count), _COUNTS[count])


def _count_if(rows: Rows) -> str:
    return f"sum(CASE WHEN {rows.conditions[0].sql} THEN 1 ELSE 0 END)"


def _ask_about_rows(dice: Dice, rows: Rows, predicate: str, attached: Sequence[str]) -> Draft:
    """A count or a list. `rows` has the query, and the other two its words."""
    plural = rows.subject.plural
    phrase = f"{plural} {dice.pick([*attached, f'that {predicate}'])}"
    if rows.subject.label is None or dice.random() < 0.5:
        words = dice.say(f"how many {plural} {predicate}", f"count the {phrase}", f"number of {phrase}")
        return Draft(words=words, sql=f"SELECT count(*) {rows.source()}")
    words = dice.say(f"which {plural} {predicate}", f"{dice.say('list', 'show', 'find')} the {phrase}")
    return Draft(words=words, sql=f"SELECT {rows.subject.label.sql} {rows.source()}")


def negation(dice: Dice, subject: Subject) -> Draft:
    [condition] = _draw_plain_rows(dice, subject).conditions
    parts = _COMPARISON.fullmatch(condition.sql)
    verb, _, rest = condition.predicate.partition(" ")
    is_one_test = parts is not None and (parts[2] == "BETWEEN" or " AND " not in parts[3])
    if parts is None or not is_one_test or verb not in ("are", "were", "have") or re.search(r"\bnot?\b", rest):
        raise Unsuited
    negated = {"are": ("are not", "aren't"), "were": ("were not", "weren't"), "have": ("do not have", "don't have")}
    opposite = replace(condition, sql=f"{parts[1]} {_OPPOSITES[parts[2]]} {parts[3]}")
    attached = [f"{word} {condition.attached}" for word in ("except those", "excluding those")]
    rows = Rows(subject=subject, conditions=[opposite])
    return _ask_about_rows(dice, rows, f"{dice.pick(negated[verb])} {rest}", attached)


def without_children(dice: Dice, subject: Subject) -> Draft:
    link = dice.pick([link for link in dice.children(subject) if dice.is_only(link) and not link.field.nullable])
    child = link.child
    if dice.is_appendix(child):
        raise Unsuited
    inner = _draw_plain_rows(dice, child) if dice.random() < 0.4 else Rows(subject=child, conditions=())
    sql = f"{link.key.sql} NOT IN (SELECT {link.field.sql} {inner.source()})"
    single = add_article(child.noun) + inner.attached
    predicate = dice.say(f"have no {inner.words}", f"don't have any {inner.words}", f"never had {single}")
    rows = Rows(subject=subject, conditions=[Condition(sql=sql, attached="", predicate="", on=link.key)])
    return _ask_about_rows(dice, rows, predicate, [f"without {inner.words}", f"without any {inner.words}"])


def top_by(dice: Dice, subject: Subject) -> Draft:
    rows, (count, said), most = draw_rows(dice, subject, 0, 0, 1), _draw_count(dice), dice.random() < 0.55
    field = dice.pick(rows.free(*subject.having("measure", "date", "year")))
    if field.role == "measure":
        end = "top" if most else dice.say("bottom", "lowest")
    else:
        end = dice.say("last", "latest") if most else dice.say("first", "earliest")
    thing, shown = f"{end} {said} {rows.words} by {field.words}", need_label(subject).sql
    if dice.random() < 0.3:
        thing, shown = f"{thing}, with their {field.words}", f"{shown}, {field.sql}"
    sql = f"SELECT {shown} {rows.source()} ORDER BY {field.sql}{' DESC' if most else ''} LIMIT {count}"
    return Draft(words=dice.say(thing, ask_for(dice, thing, plural=True)), sql=sql, second_row=rows.second_row)


def nth(dice: Dice, subject: Subject) -> Draft:
    place, most = dice.pick((2, 2, 2, 3, 3, 4, 5)), dice.random() < 0.6
    field, ordinal = dice.pick(subject.having("measure", "date")), dice.pick(_ORDINALS[place])
    head, tail = name_extreme(dice, subject, field, most=most)
    thing = head + tail.replace(" the ", f" the {ordinal} ", 1) if tail else f"{ordinal} {head}"
    order = f"ORDER BY {field.sql}{' DESC' if most else ''} LIMIT 1 OFFSET {place - 1}"
    return Draft(words=ask_for(dice, thing), sql=f"SELECT {need_label(subject).sql} FROM {subject.sql} {order}")


def ranked_groups(dice: Dice, subject: Subject) -> Draft:
    (shown, groups, noun), most = draw_groups(dice, subject), dice.random() < 0.45
    value, measure = "count(*)", f"number of {subject.plural}"
    extreme = f"{'most' if most else dice.say('fewest', 'least')} {subject.plural}"
    if dice.random() < 0.5:
        field = dice.pick([field for field in subject.having("measure") if field.aggregates])
        function = dice.pick(field.aggregates)
        value, measure = f"{function}({field.sql})", f"{'total' if function == 'sum' else 'average'} {field.words}"
        extreme = f"{'highest' if most else 'lowest'} {measure}"
    order = f"{groups} ORDER BY {value}{' DESC' if most else ''}"
    if dice.random() < 0.4:
        return Draft(words=f"which {noun} has the {extreme}", sql=f"SELECT {shown} {order} LIMIT 1")
    (count, said), plural = _draw_count(dice), make_plural(noun)
    words = dice.say(
        f"{'top' if most else 'bottom'} {said} {plural} by {measure}",
        f"which {said} {plural} have the {extreme}",
        ask_for(dice, f"{said} {plural} with the {extreme}", plural=True),
    )
    return Draft(words=words, sql=f"SELECT {shown} {order} LIMIT {count}")


def groups_of_size(dice: Dice, subject: Subject) -> Draft:
    (shown, groups, noun), (relation, sign) = draw_groups(dice, subject), dice.pick(_THRESHOLDS)
    (count, said), plural = _draw_count(dice), make_plural(noun)
    sql = f"SELECT {shown} {groups} HAVING count(*) {sign} {count}"
    if dice.random() < 0.3:
        words = f"how many {plural} have {relation} {said} {subject.plural}"
        return Draft(words=words, sql=f"SELECT count(*) FROM ({sql})")
    return Draft(words=f"which {plural} have {relation} {said} {subject.plural}", sql=sql)


def share(dice: Dice, subject: Subject) -> Draft:
    rows, in_percent = _draw_plain_rows(dice, subject), dice.random() < 0.75
    word = dice.say("percentage", "percentage", "percent") if in_percent else dice.say("fraction", "proportion")
    words = dice.say(f"what {word} of {subject.plural} {rows.predicate}", ask_for(dice, f"{word} of {rows.words}"))
    part = f"CAST({_count_if(rows)} AS REAL){' * 100' if in_percent else ''}"
    return Draft(words=words, sql=f"SELECT {part} / count(*) FROM {subject.sql}")


def two_counts(dice: Dice, subject: Subject) -> Draft:
    first, second = _draw_plain_rows(dice, subject), _draw_plain_rows(dice, subject)
    if first.conditions[0].on is not second.conditions[0].on or first.source() == second.source():
        raise Unsuited
    if dice.random() < 0.5:
        words = ask_for(dice, f"ratio of {first.words} to those{second.attached}")
        value = f"CAST({_count_if(first)} AS REAL) / {_count_if(second)}"
    else:
        words = f"how many more {subject.plural} {first.predicate} than {second.predicate}"
        value = f"{_count_if(first)} - {_count_if(second)}"
    return Draft(words=words, sql=f"SELECT {value} FROM {subject.sql}")


def two_measures(dice: Dice, subject: Subject) -> Draft:
    first, second = (dice.pick(subject.having("measure")) for _ in range(2))
    if first is second:
        words = ask_for(dice, f"difference between the highest and the lowest {first.words} of {subject.plural}")
        return Draft(words=words, sql=f"SELECT max({first.sql}) - min({first.sql}) FROM {subject.sql}")
    named, thing = name_row(dice, subject)
    if dice.random() < 0.6:
        value = f"CAST({first.sql} AS REAL) / {second.sql}"
        words = dice.say(f"ratio of {first.words} to {second.words}", f"{first.words} per {second.words}")
    else:
        value, words = f"{first.sql} - {second.sql}", f"difference between {first.words} and {second.words}"
    return Draft(words=ask_for(dice, f"{words} of {thing}"), sql=f"SELECT {value} FROM {subject.sql} WHERE {named}")


def in_period(dice: Dice, subject: Subject) -> Draft:
    condition = dated(dice, subject, dice.pick(subject.rows))
    rows = Rows(subject=subject, conditions=[condition])
    return _ask_about_rows(dice, rows, condition.predicate, [condition.attached])


RARE_SHAPES: Shapes = {
    # The usual shapes of `data grow` bring short questions, as people type them.
    **{name: (draw, 1) for name, (draw, _) in SHAPES.items()},
    "look-up": (SHAPES["look-up"][0], 2),
    "superlative": (SHAPES["superlative"][0], 3),
    "negation": (negation, 6),
    "without": (without_children, 4),
    "top by": (top_by, 3),
    "nth": (nth, 2),
    "ranked groups": (ranked_groups, 3),
    "group size": (groups_of_size, 2),
    "share": (share, 3),
    "two counts": (two_counts, 5),
    "two measures": (two_measures, 2),
    "period": (in_period, 4),
}
