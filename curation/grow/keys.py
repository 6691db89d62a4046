"""The ways from one table to another: declared foreign keys of one column, and evident ones.

A key is evident if it leads to a column that identifies the rows of another table, if nearly all its values are there,
and if either its name says so or its values are texts. Numbers alone prove nothing, since most ids count from 1.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from curation.grow.english import say_name
from curation.grow.profile import SAMPLED_ROWS, Field, Subject
from rewards.sql.schema import DatabaseSchema, fold
from rollout.semantic.model import semantic_model

CONTAINED = 0.9
"""Least share of a column's values that an evident key finds."""
_ENDING = re.compile(r" ?\b(id|code|name|key|number|no)$")


@dataclass(frozen=True, kw_only=True, slots=True, eq=False)
class Link:
    """Each row of `child` refers by `field` to the row of `parent` with that `key`."""

    child: Subject
    field: Field
    parent: Subject
    key: Field
    declared: bool

    @property
    def role(self) -> str:
        """What the parent is to the child, such as "manager"; the parent's noun if the column says no more."""
        words = _ENDING.sub("", say_name(self.field.column.name))
        same = fold(self.field.column.name) == fold(self.key.column.name)
        return self.parent.noun if same or not words or self.parent.noun.startswith(words) else words

    @property
    def by_label(self) -> bool:
        """Whether the child holds the parent's name itself, so that a query needs no join for it."""
        return self.key is self.parent.label

    @property
    def on(self) -> str:
        return f"{self.field.sql} = {self.key.sql}"


def find_links(subjects: Sequence[Subject]) -> tuple[list[Subject], list[Link]]:
    """The links between different tables, and the tables, in which every column with a link is now a key."""
    declared = list(_find_declared(subjects))
    taken = {link.field for link in declared}
    links = [*declared]
    for child in subjects:
        for field in child.fields:
            found = [] if field in taken or field is child.label else list(_find_evident(child, field, subjects))
            named = [link for link in found if link.role == link.parent.noun]
            links += named[:1] or (found if len(found) == 1 else [])
    keys = {link.field: replace(link.field, role="key", scales=()) for link in links}
    new = {one: replace(one, fields=tuple(keys.get(field, field) for field in one.fields)) for one in subjects}
    return list(new.values()), [
        replace(link, child=new[link.child], field=keys[link.field], parent=new[link.parent]) for link in links
    ]


def _find_declared(subjects: Sequence[Subject]) -> Iterator[Link]:
    columns = {
        (fold(one.table.name), fold(field.column.name)): (one, field) for one in subjects for field in one.fields
    }
    for join in semantic_model(DatabaseSchema(tables=tuple(one.table for one in subjects))).joins:
        (column, other), *more = join.columns.items()
        start, end = columns.get((fold(join.table), fold(column))), columns.get((fold(join.to), fold(other)))
        if start and end and not more and start[0] is not end[0] and end[1].unique:
            yield Link(child=start[0], field=start[1], parent=end[0], key=end[1], declared=True)


def _find_evident(child: Subject, field: Field, subjects: Sequence[Subject]) -> Iterator[Link]:
    name, values = say_name(field.column.name), set(field.values)
    for parent in subjects:
        for key in _identifiers(parent) if parent is not child and values else ():
            own = say_name(key.column.name)
            # Two tables may both call their own key "id", or "no".
            shared = name == own and _ENDING.sub("", own) and not _is_own_key(child, field)
            named = shared or name in (f"{parent.noun} {own}", f"{parent.noun}{own}", parent.noun)
            found = len(values & set(key.values)) >= CONTAINED * len(values)
            texts = field.role in ("category", "text") and len(values) >= 3
            if (named and (found or len(parent.rows) == SAMPLED_ROWS)) or (texts and found):
                yield Link(child=child, field=field, parent=parent, key=key, declared=False)


def _identifiers(subject: Subject) -> list[Field]:
    return [one for one in subject.fields if one.unique and (one is subject.label or _is_own_key(subject, one))]


def _is_own_key(subject: Subject, field: Field) -> bool:
    primary = [column for column in subject.table.columns if column.primary_key]
    return primary == [field.column] if primary else say_name(field.column.name) in ("id", f"{subject.noun} id")
