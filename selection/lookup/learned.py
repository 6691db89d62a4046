"""All that a look-up learns from its known questions and one database. Nothing changes it afterwards."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache

from rewards.quoting import quote_text
from rewards.sql.dialect import dialect_named
from selection.lookup.carriers import KnownQuestion, Verified
from selection.lookup.filling import Roles
from selection.lookup.fragments import Facts, facts_of
from selection.lookup.library import Library
from selection.lookup.literals import Columns, find_literals
from selection.lookup.phrasings import Phrasings
from selection.lookup.reading import Habits, Reading, mask
from selection.lookup.regression import Masked, Regression
from selection.lookup.slots import Link, Pair, Slot, Variable, link_values, reads_day_first
from selection.lookup.texts import Source, StoredTexts
from selection.lookup.tree import Part, parse_parts
from selection.wording import Mention, Wording

RECENT = 64
"""Questions whose readings are kept. An answer needs its reading several times, and a large column is slow to ask."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Template:
    """A known query with slots for its question's values."""

    known: KnownQuestion
    pieces: tuple[str | Slot, ...]
    """The query as it was written, cut at its slots."""
    query: Part


class Learned:
    """Known questions whose query has no tokens are left out. Raises DatabaseUnreadable."""

    def __init__(self, known: Sequence[KnownQuestion], source: Source) -> None:
        dialect = dialect_named(source.dialect)
        columns = Columns(dialect.schema(source.database))
        usable, pairs = [], []
        for one in dict.fromkeys(known):
            if tokens := dialect.lex(one.sql):
                literals = find_literals(tokens, source.dialect, columns)
                usable.append(one)
                pairs.append(Pair(wording=Wording(one.question, one.evidence), tokens=tokens, literals=literals))
        self._day_first = reads_day_first(pairs)
        quantities = [pair.wording.quantities(day_first=self._day_first) for pair in pairs]
        links = link_values(pairs, quantities)
        seen = [item for own in links for link in own for item in link.mention.stored.items()]
        named = sorted({link.literal.column for own in links for link in own if link.mention.kind == "text"})
        self._texts = StoredTexts(source, {name: columns.declared[name] for name in named}, seen)
        self.roles = Roles(zip((pair.wording for pair in pairs), links, strict=True), self._texts.measure_overlaps())
        self._phrasings = Phrasings(pairs, links)
        self._habits = Habits(self._texts.unstored)
        questions = [self._study(*each) for each in zip(pairs, quantities, links, strict=True)]
        parsed: dict[tuple[str | Slot, ...], Part] = {}
        self.templates = [_template(*each, columns, parsed) for each in zip(usable, pairs, links, strict=True)]
        self.facts: dict[str, Facts] = {}
        fragments = [facts_of(template.query, self.facts).fragments for template in self.templates]
        self.library = Library(parsed.values(), self.facts, columns, dialect.quoted)
        possible = {fragment for facts in self.facts.values() for fragment in facts.fragments}
        self.regression = Regression(questions, fragments, possible) if questions else None
        self.by_query: dict[str, list[int]] = {}
        """The places in `templates` of each query's questions."""
        for number, template in enumerate(self.templates):
            self.by_query.setdefault(template.query.key, []).append(number)
        self.read = lru_cache(RECENT)(self._read)
        """A new question and its evidence with the values that they may name. Raises DatabaseUnreadable."""

    def write(self, pieces: Iterable[str | Slot], values: Mapping[Variable, Mention]) -> Iterator[str]:
        """The pieces of a query, with these values in its slots."""
        return (self.roles.write(one, values[one.variable]) if isinstance(one, Slot) else one for one in pieces)

    def exchange_values(self, question: str, evidence: str) -> Iterator[Verified]:
        """The queries of the known questions with the same words, with the new values. Raises DatabaseUnreadable."""
        reading = self.read(question, evidence)
        for number, values in self._phrasings.match(reading.wording, list(reading.chances)):
            template = self.templates[number]
            yield Verified("".join(self.write(template.pieces, values)), template.known, exchanged=True)

    def _read(self, question: str, evidence: str) -> Reading:
        wording = Wording(question, evidence)
        mentions = [*wording.quantities(day_first=self._day_first), *self._texts.find_mentions(wording, ask=True)]
        return self._habits.read(wording, mentions)

    def _study(self, pair: Pair, quantities: Sequence[Mention], links: Sequence[Link]) -> Masked:
        texts = list(self._texts.find_mentions(pair.wording, ask=False))
        used = list(dict.fromkeys(link.mention for link in links))
        self._habits.add(pair.wording, [*quantities, *texts], used)
        # A new question shows all columns that hold its texts, so the known ones must too.
        stored = {text.value: text.stored for text in texts}
        return mask(pair.wording, [replace(one, stored=stored.get(one.value, one.stored)) for one in used])


def _template(
    known: KnownQuestion,
    pair: Pair,
    links: Sequence[Link],
    columns: Columns,
    parsed: dict[tuple[str | Slot, ...], Part],
) -> Template:
    tokens: list[str | Slot] = [token.text for token in pair.tokens]
    for literal in pair.literals:
        if literal.is_text:
            tokens[literal.at] = quote_text(literal.text)
    for link in links:
        tokens[link.literal.at] = link.slot
    if (key := tuple(tokens)) not in parsed:
        parsed[key] = parse_parts(key, columns.of_table)
    pieces: list[str | Slot] = []
    start = end = 0
    commented = "--" in known.sql or "/*" in known.sql
    for token, item in zip(pair.tokens, tokens, strict=True):
        at = known.sql.find(token.text, end)
        if commented and known.sql[end : at + 2].lstrip().startswith(("--", "/*")):  # a comment may repeat the token
            return Template(known=known, pieces=tuple(x for one in tokens for x in (one, " "))[:-1], query=parsed[key])
        end = at + len(token.text)
        if isinstance(item, Slot):
            pieces += [known.sql[start:at], item]
            start = end
    return Template(known=known, pieces=(*pieces, known.sql[start:]), query=parsed[key])
