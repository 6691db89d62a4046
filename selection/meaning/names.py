"""Checks the tables and columns of a query against the names that its question has."""

from collections.abc import Iterator, Sequence

from selection.meaning.conflict import Comparison, Conflict
from selection.meaning.outline import Edits, Names, Outline, stem, stem_name

GENERAL = frozenset(
    map(stem, "name number type date time year month day value total count code title list detail record data".split())
)
"""Alone, these words say too little to mean one column."""
_ENDS = {
    "from": frozenset("from origin source src departure sender".split()),
    "to": frozenset("to destination dest dst target arrival recipient receiver".split()),
}
"""The words by which columns name the two ends of a way."""


def check_names(pair: Comparison) -> Iterator[Conflict]:
    """A question that names a table, or a column of the query's tables, needs it or another with these words."""
    query, names = pair.query, pair.names
    for table in names.of_table:
        place = _find_unserved(pair, stem_name(table))
        if place is not None and (_is_subject(pair, place) or not _refers_to(query, pair.stems[place])):
            failure = f"does not read {_escape(names.spell_table(table))}, for {{}}"
            yield pair.object_to("name", range(place, place + 1), failure, name=table)
    for table in dict.fromkeys(query.tables.values()):
        for column in sorted(f"{table}.{name}" for name in names.of_table[table]):
            if (place := _find_unserved(pair, names.stem_column(column))) is not None:
                failure = f"lacks {_escape(names.spell(column))}, for {{}}"
                yield pair.object_to("name", range(place, place + 1), failure, name=column)


def check_directions(pair: Comparison) -> Iterator[Conflict]:
    """The words "to Kiel" do not mean from_port, where its table has a to_port too."""
    query, names = pair.query, pair.names
    said = {pair.word(places.start - 1): places for literal, places in pair.named.items() if literal.is_text}
    for end, other_end in (("to", "from"), ("from", "to")):
        if end not in said or other_end in pair.words:
            continue
        used = dict.fromkeys(column for at, column in query.columns.items() if at not in query.output)
        if any(_is_end(names, column, end) for column in used):
            continue
        for old in (column for column in used if _is_end(names, column, other_end)):
            table = old.partition(".")[0]
            columns = (f"{table}.{name}" for name in names.of_table[table])
            others = [column for column in columns if _is_end(names, column, end) and are_alike(names, column, old)]
            if len(others) == 1 and not names.is_time(old):
                places = range(said[end].start - 1, said[end].stop)
                yield pair.object_to("direction", places, "goes the other way than {}")


def _is_end(names: Names, column: str, end: str) -> bool:
    return not _ENDS[end].isdisjoint(names.speak(column).split())


def check_doubtful_values(pair: Comparison) -> Iterator[Conflict]:
    """Words that are both a stored text and the whole name of a column may mean the column."""
    for places in dict.fromkeys(pair.named.values()):
        run = tuple(pair.stems[places.start : places.stop])
        is_name = len(run) > 1 and any(stem_name(name) == run for name in pair.names.written)
        if is_name and not pair.query.name_stems.issuperset(run):
            yield pair.object_to("doubtful value", places, "takes {} for a value, and not for the column")


def check_time_asked(pair: Comparison) -> Iterator[Conflict]:
    """A question that begins with "when" is not answered with a key or an amount, nor with a text of the rows that it
    sorts by their time.
    """
    query, names = pair.query, pair.names
    shown = query.read_column(query.output)
    if pair.word(0) != "when" or not shown or names.is_time(shown):
        return
    outer = [extreme.column for extreme in query.extremes if extreme.keeps_few and not query.depths[extreme.at]]
    times = [column for column in outer if names.is_time(column) and _table_of(column) == _table_of(shown)]
    if times or shown in names.keys or names.is_number(shown):
        edits = {query.output[-1]: names.write(times[0])} if times else {}
        yield pair.object_to("time", range(1), "shows no time for {}", edits)


def _table_of(column: str) -> str:
    return column.rpartition(".")[0]


def exchange_column(query: Outline, old: str, new: str) -> Edits:
    """Writes a column of the same table in place of another, everywhere."""
    return {at: query.names.write(new) for at, column in query.columns.items() if column == old}


def exchange_table(query: Outline, old: str, new: str) -> Edits:
    """Reads another table, which has the same columns, as it has lake_name for city_name."""
    names, edits = query.names, {}
    for at, column in query.columns.items():
        table, _, name = column.partition(".")
        if table == old:
            edits[at] = names.write(f"{new}.{name.replace(old, new)}")
    return {**edits, **rename_table(query, old, new)}


def rename_table(query: Outline, old: str, new: str) -> Edits:
    """Writes another table's name, also before its columns."""
    names, edits = query.names, {}
    declared, _ = names.declared[f"{new}.{min(names.of_table[new])}"]
    for at, word in enumerate(query.words):
        if query.tables.get(at) == old or (word.strip('"`') == old and query.word(at + 1) == "."):
            edits[at] = names.dialect.quoted(declared)
    return edits


def are_alike(names: Names, first: str, second: str) -> bool:
    """Whether one column could stand in a condition for the other: two roles of a key, two times or two amounts."""
    if first in names.keys or second in names.keys:
        return first in names.parents and names.parents[first] == names.parents.get(second)
    return (names.is_time(first), names.is_number(first)) == (names.is_time(second), names.is_number(second))


def _escape(name: str) -> str:
    return name.replace("{", "{{").replace("}", "}}")


def _find_unserved(pair: Comparison, name: Sequence[str]) -> int | None:
    """The place of a word of this name that no name of the query has, if the question has all its words."""
    if len(name) == 1 and any(name[0] in column.replace("_", "") for column in pair.query.columns.values()):
        return None
    if len(name) == 1 and name[0] not in pair.plain and name[0] not in pair.query.name_stems:
        joined = (stem(first + second) for first, second in zip(pair.words, pair.words[1:], strict=False))
        return next(
            (place for place, word in enumerate(joined) if word == name[0] and place not in pair.in_texts), None
        )
    if GENERAL.issuperset(name) or not all(word in pair.plain for word in name):
        return None
    places = [pair.plain[word] for word in name]
    if max(places) - min(places) > len(name):
        return None
    unserved = [word for word in name if word not in GENERAL and not _is_within(word, pair.query.name_stems)]
    return pair.plain[unserved[0]] if unserved else None


def _is_subject(pair: Comparison, place: int) -> bool:
    """Whether a word stands near the start, as what is asked about does."""
    in_cues = {place for cue in pair.cues for place in range(cue.start, cue.end)}
    return sum(earlier < place and earlier not in in_cues for earlier in pair.plain.values()) < 2


def _refers_to(query: Outline, word: str) -> bool:
    """Whether one of its tables has a column with this word, as a payment has a rental_id."""
    columns = (f"{table}.{name}" for table in query.tables.values() for name in query.names.of_table[table])
    return any(word in query.names.stem_column(column) for column in columns)


def _is_within(word: str, stems: frozenset[str]) -> bool:
    """Names may run their words together, as labevents does."""
    return word in stems or (len(word) > 3 and any(word in other for other in stems))
