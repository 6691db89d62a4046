"""The kinds of questions, each with its query and several wordings. SHAPES lists them."""

import re
from collections.abc import Callable, Sequence

from curation.grow.conditions import name_extreme, name_parent, name_row, say_extreme
from curation.grow.dice import Dice, Unsuited
from curation.grow.english import find_preposition, is_kind, make_plural
from curation.grow.parts import Draft, ask_for, ask_which, draw_rows, need_label
from curation.grow.profile import Field, Subject
from curation.grow.roles import Role

_SHOWN: tuple[Role, ...] = ("measure", "measure", "category", "text", "year", "date", "duration", "fact")
_FEW_TIES = 3
"""Most rows that still answer a question for "the" largest."""


def look_up(dice: Dice, subject: Subject) -> Draft:
    named, thing = name_row(dice, subject)
    field, other = (dice.pick(subject.having(*_SHOWN) + subject.having("measure")) for _ in range(2))
    source = f"FROM {subject.sql} WHERE {named}"
    if other is not field and dice.random() < 0.1:
        words = ask_for(dice, f"{field.words} and {other.words} of {thing}", plural=True)
        return Draft(words=words, sql=f"SELECT {field.sql}, {other.sql} {source}")
    counted = field.words.removeprefix("number of ")
    words = dice.say(
        *[ask_for(dice, f"{field.words} of {thing}")] * 2,
        *(scale.asking.format(thing) for scale in field.scales),
        f"how many {counted} does {thing} have" if counted != field.words else None,
        f"which {field.words} is {thing} in" if find_preposition(field.words) == "in" else None,
        f"when was {thing} {done[1]}" if (done := re.fullmatch(r"(?:date|year) (\w+ed)", field.words)) else None,
        f"what {field.words} does {thing} have" if field.role == "category" else None,
    )
    return Draft(words=words, sql=f"SELECT {field.sql} {source}")


def look_up_parent(dice: Dice, subject: Subject) -> Draft:
    link = dice.pick(dice.parents(subject))
    (named, thing), parent = name_row(dice, subject), link.parent
    joined = f"FROM {subject.sql} JOIN {parent.sql} ON {link.on} WHERE {named}"
    role = parent.noun if dice.is_only(link) and dice.random() < 0.7 else link.role
    inside = find_preposition(role) == "in"
    if dice.random() < 0.25:
        field = dice.pick(parent.having(*_SHOWN))
        owner = f"{role} that {thing} is in" if inside else f"{role} of {thing}"
        return Draft(words=ask_for(dice, f"{field.words} of the {owner}"), sql=f"SELECT {field.sql} {joined}")
    places = [f"which {role} is {thing} in", f"in what {role} is {thing}"] if inside else []
    nouns = [one.parent.noun for one in dice.parents(subject)] + [
        one.words for one in subject.having("category", "text")
    ]
    if inside and sum(find_preposition(noun) == "in" for noun in nouns) == 1:
        places.append(f"where is {thing}")
    verb = "have" if is_kind(role) or role != parent.noun else "belong to"
    words = dice.say(ask_for(dice, f"{role} of {thing}"), f"which {role} does {thing} {verb}", *places)
    if link.by_label:
        return Draft(words=words, sql=f"SELECT {link.field.sql} FROM {subject.sql} WHERE {named}")
    return Draft(words=words, sql=f"SELECT {need_label(parent).sql} {joined}")


def look_up_detail(dice: Dice, subject: Subject) -> Draft:
    """A table without a label often holds further facts about the rows of another: the languages of a country."""
    links = dice.parents(subject)
    link = dice.pick([link for link in links if link.role == link.parent.noun and subject.label is None])
    named = {one.field: one.role for one in links if one.by_label and one is not link}
    field = dice.pick([*subject.having(*_SHOWN), *named])
    (test, join, thing), name = name_parent(dice, link), named.get(field, field.words)
    source, several = f"FROM {subject.sql}{join} WHERE {test}", make_plural(name)
    if link.field.unique:
        return Draft(words=ask_for(dice, f"{name} of {thing}"), sql=f"SELECT {field.sql} {source}")
    if field.role not in ("key", "category", "text"):
        raise Unsuited
    if dice.random() < 0.3:
        return Draft(words=f"how many {several} does {thing} have", sql=f"SELECT count(DISTINCT {field.sql}) {source}")
    words = dice.say(ask_for(dice, f"{several} of {thing}", plural=True), f"which {several} does {thing} have")
    return Draft(words=words, sql=f"SELECT DISTINCT {field.sql} {source}")


def list_rows(dice: Dice, subject: Subject) -> Draft:
    rows = draw_rows(dice, subject, 0, 1, 1, 1, 1, 1, 2)
    if subject.label is None or dice.random() < 0.25:
        field = dice.pick(rows.free(*subject.having(*_SHOWN)))
        words = ask_for(dice, f"{make_plural(field.words)} of {dice.say('the', 'all')} {rows.words}", plural=True)
        return Draft(words=words, sql=f"SELECT {field.sql} {rows.source()}")
    which = f"{dice.say('which', 'what')} {subject.plural} {rows.predicate or 'are there'}"
    implicit = [which, which, f"{dice.say('list', 'show', 'name')} all {rows.words}"]
    words = ask_which(dice, subject, implicit, rows.words, plural=True)
    return Draft(words=words, sql=f"SELECT {subject.label.sql} {rows.source()}")


def count_rows(dice: Dice, subject: Subject) -> Draft:
    rows = draw_rows(dice, subject, 0, 1, 1, 1, 1, 2)
    how_many = f"how many {subject.plural} {rows.predicate or 'are there'}"
    there = f"how many {subject.plural} are there{rows.attached}"
    words = dice.say(how_many, how_many, there, ask_for(dice, f"number of {rows.words}"), f"count the {rows.words}")
    return Draft(words=words, sql=f"SELECT count(*) {rows.source()}")


def list_values(dice: Dice, subject: Subject) -> Draft:
    rows = draw_rows(dice, subject, 0, 1)
    field = dice.pick(rows.free(*subject.having("category")))
    values = f"{dice.say('different', 'distinct')} {make_plural(field.words)}"
    if dice.random() < 0.5:
        words = f"how many {values} {dice.say(f'do the {rows.words} have', f'are there among the {rows.words}')}"
        return Draft(words=words, sql=f"SELECT count(DISTINCT {field.sql}) {rows.source()}")
    words = ask_for(dice, f"{values} of the {rows.words}", plural=True)
    return Draft(words=words, sql=f"SELECT DISTINCT {field.sql} {rows.source()}")


def draw_aggregate(dice: Dice, fields: Sequence[Field]) -> tuple[str, str]:
    """An aggregate of one of the columns, as SQL and in words."""
    field = dice.pick(fields)
    function = dice.pick(["max", "min", *field.aggregates * 2])
    names = {
        "avg": ("average", "average", "mean"),
        "sum": ("total", "total", "combined"),
        "max": ("maximum", "highest"),
        "min": ("minimum", "lowest"),
    }
    return f"{function}({field.sql})", f"{dice.say(*names[function])} {field.words}"


def aggregate(dice: Dice, subject: Subject) -> Draft:
    rows = draw_rows(dice, subject, 0, 1, 1)
    sql, words = draw_aggregate(dice, rows.free(*subject.having("measure")))
    words = ask_for(dice, f"{words} {dice.say('of', 'of the', 'of all')} {rows.words}")
    return Draft(words=words, sql=f"SELECT {sql} {rows.source()}", second_row=rows.second_row)


def superlative(dice: Dice, subject: Subject) -> Draft:
    rows, most = draw_rows(dice, subject, 0, 1), dice.random() < 0.65
    field = dice.pick(rows.free(*subject.having("measure") * 3, *subject.having("year", "date", "duration")))
    head, tail = name_extreme(dice, subject, field, most=most)
    thing = rows.narrow(head, tail)
    if subject.label is None or dice.random() < 0.25:
        shown = dice.pick([one for one in rows.free(*subject.having(*_SHOWN)) if one is not field or not tail])
        asked = (scale.asking.format(f"the {thing}") for scale in shown.scales)
        words = dice.say(ask_for(dice, f"{shown.words} of the {thing}"), *asked)
    else:
        shown, which = subject.label, f"{dice.say('which', 'what')} {subject.noun}{rows.attached}"
        has = f"{which} has the {say_extreme(dice, field, most=most)}"
        words = ask_which(dice, subject, [has if tail else None], thing, plural=False)
    best = f"{field.sql} = (SELECT {'max' if most else 'min'}({field.sql}) {rows.source()})"
    nested = f"SELECT {shown.sql} {rows.source(best)}"
    if dice.random() < 0.3:
        return Draft(words=words, sql=nested, second_row=rows.second_row, most_rows=_FEW_TIES)
    sql = f"SELECT {shown.sql} {rows.source()} ORDER BY {field.sql} {'DESC' if most else 'ASC'} LIMIT 1"
    return Draft(words=words, sql=sql, with_ties=nested, second_row=rows.second_row)


def top_rows(dice: Dice, subject: Subject) -> Draft:
    rows, most, count = draw_rows(dice, subject, 0, 0, 1), dice.random() < 0.7, dice.pick((2, 3, 3, 5, 5, 10))
    field, label = dice.pick(rows.free(*subject.having("measure"))), need_label(subject)
    head, tail = name_extreme(dice, subject, field, most=most, plural=True)
    ranked = f"{rows.source()} ORDER BY {field.sql} {'DESC' if most else 'ASC'}"
    reached = f"{field.sql} {'>=' if most else '<='} (SELECT {field.sql} {ranked} LIMIT 1 OFFSET {count - 1})"
    return Draft(
        words=ask_which(dice, subject, [], f"{count} {rows.narrow(head, tail)}", plural=True),
        sql=f"SELECT {label.sql} {ranked} LIMIT {count}",
        with_ties=f"SELECT {label.sql} {rows.source(reached)}",
    )


def sort_rows(dice: Dice, subject: Subject) -> Draft:
    rows, down = draw_rows(dice, subject, 0, 1), dice.random() < 0.5
    field = dice.pick(rows.free(*(one for one in subject.having("measure", "year", "date") if not one.nullable)))
    ends = ("highest", "lowest") if field.role == "measure" else ("latest", "earliest")
    order = dice.say(
        f"by {field.words}, {ends[not down]} first", f"in {'de' if down else 'a'}scending order of {field.words}"
    )
    sql = f"SELECT {need_label(subject).sql} {rows.source()} ORDER BY {field.sql} {'DESC' if down else 'ASC'}"
    return Draft(words=f"{dice.say('list', 'show')} the {rows.words} {order}", sql=sql, second_row=rows.second_row)


def draw_groups(dice: Dice, subject: Subject) -> tuple[str, str, str]:
    """The column that names a group, the query from FROM to GROUP BY, and the noun for a group."""
    links = [link for link in dice.parents(subject) if link.parent.label is not None and not link.field.unique]
    dates = [field for field in subject.having("date") if field.year_sql]
    by = dice.pick([*subject.having("category", "year"), *dates, *(link.field for link in links)])
    link = next((link for link in links if link.field is by), None)
    noun = by.words if link is None else link.parent.noun if dice.is_only(link) else link.role
    if link is None or link.by_label:
        known = f" WHERE {by.sql} IS NOT NULL" if by.nullable else ""
        shown, noun = (by.year_sql, f"year of the {noun}") if by in dates else (by.sql, noun)
        return shown, f"FROM {subject.sql}{known} GROUP BY {shown}", noun
    label = need_label(link.parent)
    keys = label.sql if label.unique else f"{link.key.sql}, {label.sql}"
    return label.sql, f"FROM {subject.sql} JOIN {link.parent.sql} ON {link.on} GROUP BY {keys}", noun


def per_group(dice: Dice, subject: Subject) -> Draft:
    shown, groups, noun = draw_groups(dice, subject)
    each = f"{find_preposition(noun) or 'for'} each {noun}"
    if dice.random() < 0.5:
        number = ask_for(dice, f"number of {subject.plural} {dice.say(each, f'per {noun}', f'by {noun}')}")
        words = dice.say(f"how many {subject.plural} are there {each}", number)
        return Draft(words=words, sql=f"SELECT {shown}, count(*) {groups}")
    sql, words = draw_aggregate(dice, subject.having("measure"))
    thing = f"{words} of {subject.plural}"
    words = dice.say(ask_for(dice, f"{thing} {dice.say(each, f'by {noun}')}"), f"for each {noun}, what is the {thing}")
    return Draft(words=words, sql=f"SELECT {shown}, {sql} {groups}")


def top_group(dice: Dice, subject: Subject) -> Draft:
    shown, groups, noun = draw_groups(dice, subject)
    if dice.random() < 0.3:
        least = dice.pick((1, 2, 2, 3, 5, 10))
        members = f"{least} {subject.plural}" if least > 1 else f"one {subject.noun}"
        words = f"which {make_plural(noun)} have more than {members}"
        return Draft(words=words, sql=f"SELECT {shown} {groups} HAVING count(*) > {least}")
    sql, thing = "count(*)", f"{dice.say('most', 'most', 'largest number of')} {subject.plural}"
    if dice.random() < 0.3:
        field = dice.pick([one for one in subject.having("measure") if "avg" in one.aggregates])
        sql, thing = f"avg({field.sql})", f"highest average {field.words} of {subject.plural}"
    ranked = f"{groups} ORDER BY {sql} DESC LIMIT 1"
    return Draft(
        words=dice.say(
            f"{dice.say('which', 'what')} {noun} has the {thing}", ask_for(dice, f"{noun} with the {thing}")
        ),
        sql=f"SELECT {shown} {ranked}",
        with_ties=f"SELECT {shown} {groups} HAVING {sql} = (SELECT {sql} {ranked})",
    )


SHAPES: dict[str, tuple[Callable[[Dice, Subject], Draft], int]] = {
    "look-up": (look_up, 5),
    "parent": (look_up_parent, 2),
    "detail": (look_up_detail, 4),
    "list": (list_rows, 5),
    "count": (count_rows, 3),
    "values": (list_values, 1),
    "aggregate": (aggregate, 2),
    "superlative": (superlative, 5),
    "top": (top_rows, 1),
    "sorted": (sort_rows, 1),
    "groups": (per_group, 1),
    "top group": (top_group, 2),
}
"""By the name that a line's `source` gives, each with how often it is tried."""
