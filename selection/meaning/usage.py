"""How the known questions use words. It excuses the conflicts that they have too, and finds others without any cue.

"The highest point" may be a column and no extreme, and "major" may stand for a condition. The user's queries show that.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property, lru_cache

from rollout.tasks.records import evenly_spaced
from selection.lookup import KnownQuestion
from selection.lookup.literals import Literal
from selection.meaning.conditions import check_comparisons, check_negations, check_values
from selection.meaning.conflict import Comparison, Conflict, object_to_part
from selection.meaning.cues import Cue, find_cues
from selection.meaning.names import check_directions, check_doubtful_values, check_names, check_time_asked
from selection.meaning.outline import Names, Outline, stem
from selection.meaning.ranks import check_aggregates, check_count_of_rows, check_extremes
from selection.meaning.written import check_alternatives, check_dates, check_exact_values, check_marks, check_ranges
from selection.wording import Wording

CHECKS = (
    check_values,
    check_names,
    check_directions,
    check_extremes,
    check_comparisons,
    check_exact_values,
    check_ranges,
    check_alternatives,
    check_negations,
    check_aggregates,
    check_count_of_rows,
    check_doubtful_values,
    check_time_asked,
    check_marks,
    check_dates,
)
"""In the order in which a query is amended."""
USUAL = 0.15
"""A conflict is excused if this share of the known questions that could have it do."""
EXAMPLES, MOST_EXAMPLES = 40, 120
"""Most known questions that are looked at for a share, and for an exception."""
NEAREST = 20
"""Known questions on which a check of the data is tried."""
LEAST_EXAMPLES, ALWAYS = 4, 0.95
"""A word and a part of queries belong together if so many known questions show it, and this share of them."""
SPECIAL = 0.3
"""What a larger share of all known questions has belongs to no word or part in particular."""


class _Example:
    """A known question with its own query."""

    def __init__(self, pair: Comparison) -> None:
        self.pair = pair
        self.parts = _list_parts(pair)

    @cached_property
    def conflicts(self) -> frozenset[tuple[str, str, str]]:
        return frozenset(conflict.key for conflict in check_query(self.pair))


def check_query(pair: Comparison) -> list[Conflict]:
    """All that the checks find, before any is excused."""
    return [conflict for check in CHECKS for conflict in check(pair)] if pair.query.tokens else []


def compare_known(known: KnownQuestion, names: Names) -> Comparison:
    """A known question beside its own query."""
    wording = Wording(known.question, known.evidence)
    return Comparison(wording, wording.quantities(day_first=False), Outline(known.sql, names))


class Usage:
    """It reads a known query only when a word or a part calls for it. Thread-safe."""

    def __init__(self, known: Sequence[KnownQuestion], names: Names) -> None:
        self.names = names
        self._known = known
        self._by_word: dict[str, list[int]] = {}
        """By a stem, and by two that follow each other."""
        self._phrases: dict[tuple[str, str], Counter[str]] = {}
        """The cues as they were typed, by their kind and sense."""
        for number, question in enumerate(known):
            wording = Wording(question.question)
            for cue in find_cues(wording.words, ()):
                self._phrases.setdefault((cue.kind, cue.sense), Counter())[_write_cue(wording, cue)] += 1
            stems = list(map(stem, wording.words))
            for word in {*stems, *map(" ".join, zip(stems, stems[1:], strict=False))}:
                self._by_word.setdefault(word, []).append(number)
        self._texts = [question.sql.lower() for question in known]
        self._read = lru_cache(maxsize=None)(self._read_example)
        self._list_users = lru_cache(maxsize=1_000)(self._find_users)
        self._list_companions = lru_cache(maxsize=10_000)(self._find_companions)

    def find_conflicts(self, pair: Comparison, *, excusing: "Usage | None" = None) -> list[Conflict]:
        """Those that speak against the query, one for each word or part. The known questions of `excusing` excuse a
        conflict in place of these.
        """
        parts, usage = _list_parts(pair), excusing or self
        found = check_query(pair)
        found = [own for own in found if not usage._is_usual(own, parts, pair.query)]
        found += self._check_parts(pair)
        found += self._check_words(pair, parts)
        distinct: dict[tuple[str, bool], Conflict] = {}
        for conflict in sorted(found, key=lambda conflict: not conflict.edits):
            # "Bottom 3" asks for two things.
            distinct.setdefault(
                (conflict.word or conflict.part or conflict.sentence, conflict.kind == "rows"), conflict
            )
        return list(distinct.values())

    def reword(self, wording: Wording, cue: Cue) -> str | None:
        """The usual phrase for a cue that no known question has, such as "last" for "latest"; else None."""
        phrases = self._phrases.get((cue.kind, cue.sense))
        if not phrases or cue.kind not in ("extreme", "aggregate") or _write_cue(wording, cue) in phrases:
            return None
        return phrases.most_common(1)[0][0]

    def list_literals(self, column: str) -> list[Literal]:
        """Some of those with which known queries compare a column."""
        literals = (literal for example in self._list_users(column) for literal in example.pair.query.literals)
        return [literal for literal in literals if literal.column == column]

    def list_comparisons(self, column: str) -> list[Comparison]:
        """Some of the known questions whose query has a column."""
        return [example.pair for example in self._list_users(column)]

    def list_nearest(self, wording: Wording) -> list[KnownQuestion]:
        """The user's own questions that share the most words with this one. A rare word counts more."""
        scores: dict[int, float] = {}
        for word in dict.fromkeys(map(stem, wording.words)):
            numbers = self._by_word.get(word, ())
            for number in numbers:
                scores[number] = scores.get(number, 0.0) + 1 / len(numbers)
        own = [number for number in scores if self._known[number].is_own]
        return [self._known[number] for number in sorted(own, key=lambda number: -scores[number])[:NEAREST]]

    def _read_example(self, number: int) -> _Example:
        return _Example(compare_known(self._known[number], self.names))

    def _list_sayers(self, word: str) -> list[_Example]:
        return [self._read(number) for number in evenly_spaced(self._by_word.get(word, ()), EXAMPLES)]

    def _find_users(self, part: str) -> list[_Example]:
        """Known questions whose query has a part."""
        texts = _SPELLINGS.get(part) or [part.rpartition(" ")[2] if " " in part else part.rpartition(".")[2]]
        numbers = [number for number, sql in enumerate(self._texts) if any(text in sql for text in texts)]
        examples = map(self._read, evenly_spaced(numbers, MOST_EXAMPLES))
        return [example for example in examples if part in example.parts]

    def _is_usual(self, conflict: Conflict, parts: frozenset[str], query: Outline) -> bool:
        """It is judged among all questions with its word or part, and among the likest of these."""
        if conflict.word:
            examples = self._list_sayers(conflict.word)
            groups = [examples, self._list_sayers(f"{conflict.word} {conflict.following}")]
        else:
            examples = self._list_users(conflict.part) if conflict.part else []
            groups = [examples]
        groups.append([example for example in examples if example.parts == parts])
        if conflict.kind == "name":
            tables = {*query.tables.values()}
            groups.append([example for example in examples if {*example.pair.query.tables.values()} == tables])
        # One line with a fixed year for "the last" is likelier stale than a convention.
        least = 2 if conflict.kind == "fixed time" else 1
        for group in groups:
            count = sum(conflict.key in example.conflicts for example in group)
            if count >= max(least, USUAL * (len(group) + 1)):
                return True
        return False

    def _find_companions(self, word: str) -> frozenset[str]:
        """The parts that the query of a question with this word always has."""
        # For most words, a few examples show that there are none.
        numbers = self._by_word.get(word, ())
        first = [self._read(number) for number in evenly_spaced(numbers, LEAST_EXAMPLES)]
        shared = frozenset.intersection(*(example.parts for example in first)) if first else frozenset()
        common, count = frozenset(filter(self._is_special, shared)), 0
        for example in map(self._read, evenly_spaced(numbers, MOST_EXAMPLES)):
            if word in example.pair.plain:
                common, count = common & example.parts, count + 1
            if not common:
                break
        return common if count >= LEAST_EXAMPLES else frozenset()

    def _is_only_in_values(self, word: str) -> bool:
        """Such a word counts as known, and yet nothing says what it means on its own."""
        examples = map(self._read, evenly_spaced(self._by_word.get(word, ()), MOST_EXAMPLES))
        return word in self._by_word and all(word in example.pair.text_stems for example in examples)

    def _is_special(self, part: str) -> bool:
        sample = [self._read(number) for number in evenly_spaced(range(len(self._known)), EXAMPLES)]
        return sum(part in example.parts for example in sample) <= SPECIAL * len(sample)

    def _check_words(self, pair: Comparison, parts: frozenset[str]) -> Iterator[Conflict]:
        """A word whose questions always have certain parts needs one of them, unless the query has it as a name."""
        in_cues = {place for cue in pair.cues for place in range(cue.start, cue.end)}
        for word, place in pair.plain.items():
            if place in in_cues or word in pair.query.name_stems:
                continue
            if self._is_only_in_values(word):
                yield pair.object_to("usage", range(place, place + 1), "has no value with {}, as known ones do")
            companions = self._list_companions(word)
            # With a few examples, any rare word seems to belong to something.
            if companions and companions.isdisjoint(parts) and len(self._by_word[word]) >= 2 * LEAST_EXAMPLES:
                yield pair.object_to("usage", range(place, place + 1), "is unlike those of known questions with {}")

    def _check_parts(self, pair: Comparison) -> Iterator[Conflict]:
        """A condition without a value of the question needs one of the words that it always comes with."""
        query = pair.query
        for condition in query.conditions:
            if "select" in query.words[condition.start : condition.stop]:
                continue
            if any(literal.at in condition for literal in pair.named):
                continue
            columns = [column for at, column in query.columns.items() if at in condition]
            if not columns or not self.names.keys.isdisjoint(columns):
                continue
            constants = [f"{literal.column} {literal.text}" for literal in query.literals if literal.at in condition]
            part = constants[0].lower() if constants else columns[0]
            witnesses = self._find_witnesses(part)
            name = {word for column in columns for word in self.names.stem_column(column)}
            if witnesses & name:
                witnesses = name
            if witnesses and pair.said.isdisjoint(witnesses):
                yield object_to_part("usage", part, f"tests {query.write(condition)}")

    def _find_witnesses(self, part: str) -> set[str]:
        """The words that a question always has if its query has this part, and that few others have."""
        examples = self._list_users(part)
        if len(examples) < LEAST_EXAMPLES:
            return set()
        counts = Counter(word for example in examples for word in example.pair.plain)
        common = [word for word, count in counts.items() if count >= ALWAYS * len(examples)]
        return {word for word in common if part in self._list_companions(word)}


_SPELLINGS = {"highest": ["max", "desc"], "lowest": ["min", "order"], "not": ["not", "!=", "<>"]}
"""What a query with one of these parts has in its text."""


def _write_cue(wording: Wording, cue: Cue) -> str:
    return wording.written(cue.start, cue.end).lower()


def _list_parts(pair: Comparison) -> frozenset[str]:
    """The query's tables, columns, aggregates and ends of orders, and the values that the question does not name."""
    query = pair.query
    parts = {*query.tables.values(), *query.columns.values(), *query.calls.values()} - {"min", "max"}
    parts.update("highest" if extreme.is_high else "lowest" for extreme in query.extremes)
    unnamed = [literal for literal in query.literals if literal.column and literal not in pair.named]
    parts.update(f"{literal.column} {literal.text}".lower() for literal in unnamed)
    if not {"not", "!=", "<>"}.isdisjoint(query.words):
        parts.add("not")
    return frozenset(parts)
