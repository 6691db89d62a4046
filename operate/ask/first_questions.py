"""Writes the questions that somebody would ask a database first, each with its query.

They are made from the profile of `quorum data grow`. Its own templates vary their wording for training, and these have
one plain wording. The same database always gets the same questions. Nothing is executed here.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, zip_longest

from curation.grow.english import find_preposition, make_plural
from curation.grow.keys import Link
from curation.grow.parts import Draft
from curation.grow.profile import Field, Subject

MOST_TABLES, MOST_OF_A_KIND = 4, 4
MOST_GROUPS = 12
"""A category with more values gives no result that is read at a glance."""
_EARNINGS = ("revenue", "sales", "total", "amount")
_PER_ITEM = ("price", "cost")
"""Nobody adds these up without their quantities."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Grouping:
    """A way to divide the rows of a table."""

    noun: str
    field: Field
    source: str
    """What follows FROM."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Table:
    subject: Subject
    parents: Sequence[Link]

    @property
    def amounts(self) -> list[Field]:
        """The measures that are added up, money first."""
        measures = [field for field in self.subject.having("measure") if "sum" in field.aggregates]
        measures = [field for field in measures if not field.words.endswith(_PER_ITEM)]
        return sorted(measures, key=lambda field: not field.words.endswith(_EARNINGS))

    @property
    def groupings(self) -> list[_Grouping]:
        """By its own categories, and then by those of the tables that it refers to."""
        own = self.subject.sql
        found = [_Grouping(noun=field.words, field=field, source=own) for field in _list_categories(self.subject)]
        for link in self.parents:
            for field in _list_categories(link.parent):
                found.append(_Grouping(noun=field.words, field=field, source=self.join(link)))
        # Of two columns that are both called "status", a question would not say which it means.
        nouns = [grouping.noun for grouping in found]
        return [grouping for grouping in found if nouns.count(grouping.noun) == 1]

    def join(self, link: Link) -> str:
        return f"{self.subject.sql} JOIN {link.parent.sql} ON {link.on}"

    def say_sum(self, field: Field) -> str:
        if field.words == "total":
            return f"sum of {self.subject.noun} totals"
        return f"sum of {field.words}" if "total" in field.words else f"total {field.words}"


def write_first_questions(subjects: Sequence[Subject], links: Sequence[Link]) -> list[list[Draft]]:
    """For each kind of question, some drafts with whole sentences. The likeliest to be asked come first."""
    tables = []
    for subject in subjects:
        own = [link for link in links if link.child is subject]
        # Where two columns refer to the same table, its noun does not say which of them is meant.
        parents = [link for link in own if sum(other.parent is link.parent for other in own) == 1]
        if any(field.role != "key" for field in subject.fields):
            tables.append(_Table(subject=subject, parents=parents))
    tables = sorted(tables, key=_rate_interest, reverse=True)[:MOST_TABLES]

    kinds = []
    for write in _KINDS:
        in_turns = (draft for turn in zip_longest(*map(write, tables)) for draft in turn if draft)
        kinds.append(list(islice(in_turns, MOST_OF_A_KIND)))
    return kinds


def _rate_interest(table: _Table) -> tuple[int, int]:
    """People ask most about what happens: rows with an amount, a date, and a way to divide them."""
    features = (table.amounts, table.subject.having("date"), table.groupings)
    return sum(map(bool, features)), len(table.subject.rows)


def _list_categories(subject: Subject) -> list[Field]:
    """Those with the fewest values first."""
    small = [field for field in subject.having("category") if 1 < len(field.values) <= MOST_GROUPS]
    return sorted(small, key=lambda field: len(field.values))


def _count_rows(table: _Table) -> Iterator[Draft]:
    subject = table.subject
    yield Draft(words=f"How many {subject.plural} are there?", sql=f"SELECT count(*) FROM {subject.sql}")


def _sum_by_group(table: _Table) -> Iterator[Draft]:
    for amount in table.amounts[:2]:
        for by in table.groupings[:2]:
            sql = f"SELECT {by.field.sql}, sum({amount.sql}) FROM {by.source} GROUP BY {by.field.sql}"
            yield Draft(words=f"What is the {table.say_sum(amount)} by {by.noun}?", sql=sql)


def _count_by_year(table: _Table) -> Iterator[Draft]:
    subject = table.subject
    dates = [field for field in subject.having("date") if field.year_sql]
    for date in dates[:1]:
        which = f"year of {date.words}" if len(dates) > 1 else "year"
        sql = f"SELECT {date.year_sql}, count(*) FROM {subject.sql} GROUP BY {date.year_sql}"
        yield Draft(words=f"How many {subject.plural} were there per {which}?", sql=sql)


def _rank_by_sum(table: _Table) -> Iterator[Draft]:
    own = [field for field in table.subject.having("category") if len(field.values) > 3]
    ranked = [_Grouping(noun=field.words, field=field, source=table.subject.sql) for field in own]
    for link in table.parents:
        if (label := link.parent.label) and label.unique and len(label.values) > 3:
            ranked.append(_Grouping(noun=link.parent.noun, field=label, source=table.join(link)))
    for amount in table.amounts[:1]:
        for by in ranked:
            groups = f"FROM {by.source} GROUP BY {by.field.sql} HAVING sum({amount.sql}) IS NOT NULL"
            sql = f"SELECT {by.field.sql} {groups} ORDER BY sum({amount.sql}) DESC LIMIT 3"
            yield Draft(words=f"Which 3 {make_plural(by.noun)} have the highest {table.say_sum(amount)}?", sql=sql)


def _find_highest(table: _Table) -> Iterator[Draft]:
    subject = table.subject
    if subject.label is None:
        return
    for field in subject.having("measure"):
        highest = f"{field.sql} = (SELECT max({field.sql}) FROM {subject.sql})"
        sql = f"SELECT {subject.label.sql} FROM {subject.sql} WHERE {highest}"
        yield Draft(words=f"Which {subject.noun} has the highest {field.words}?", sql=sql)


def _average(table: _Table) -> Iterator[Draft]:
    subject = table.subject
    for field in dict.fromkeys((*table.amounts, *subject.having("measure"))):
        if "avg" in field.aggregates and "average" not in field.words:
            sql = f"SELECT avg({field.sql}) FROM {subject.sql}"
            yield Draft(words=f"What is the average {field.words} of the {subject.plural}?", sql=sql)


def _count_by_group(table: _Table) -> Iterator[Draft]:
    for by in table.groupings:
        each = f"{find_preposition(by.noun) or 'for'} each {by.noun}"
        sql = f"SELECT {by.field.sql}, count(*) FROM {by.source} GROUP BY {by.field.sql}"
        yield Draft(words=f"How many {table.subject.plural} are there {each}?", sql=sql)


def _sum_all(table: _Table) -> Iterator[Draft]:
    for amount in table.amounts:
        sql = f"SELECT sum({amount.sql}) FROM {table.subject.sql}"
        yield Draft(words=f"What is the {table.say_sum(amount)}?", sql=sql)


def _list_values(table: _Table) -> Iterator[Draft]:
    subject = table.subject
    for field in _list_categories(subject):
        sql = f"SELECT DISTINCT {field.sql} FROM {subject.sql}"
        yield Draft(words=f"What are the different {make_plural(field.words)} of the {subject.plural}?", sql=sql)
    if label := subject.label:
        sql = f"SELECT {label.sql} FROM {subject.sql}"
        yield Draft(words=f"What are the {make_plural(label.words)} of the {subject.plural}?", sql=sql)


_KINDS: tuple[Callable[[_Table], Iterator[Draft]], ...] = (
    _count_rows,
    _sum_by_group,
    _count_by_year,
    _rank_by_sum,
    _find_highest,
    _average,
    _count_by_group,
    _sum_all,
    _list_values,
)
