"""Made questions about made tables, to try single-table data without having any.

Each table has its own choice of columns, and all questions differ. They come from templates, so a model that answers
them well has learned the templates. The rows are made like those of any table that comes without rows.
"""

from collections.abc import Iterator
from random import Random

from conf.schema.curation import DemoTables
from curation.single_table.carriers import Example
from curation.single_table.schema import read_table
from rollout.tasks.carriers import DataError
from rollout.tasks.near_copies import normalised

NOUNS = (
    "actor airport bakery boat book bridge camera castle chair clock concert course doctor driver engine farm "
    "film flight forest game garden guitar hotel island journal lake lamp letter market museum novel opera "
    "painter park player poem printer river road robot sailor school ship shop singer stadium station statue "
    "student temple theatre ticket tower train tunnel valley village violin volcano writer"
).split()
TEXTS = {
    "city": ("Lima", "Oslo", "Cairo", "Delhi", "Porto", "Leeds"),
    "country": ("Peru", "Norway", "Egypt", "India", "Portugal", "Kenya"),
    "colour": ("red", "green", "blue", "white", "black"),
    "status": ("open", "closed", "planned", "lost"),
    "category": ("basic", "premium", "classic", "modern"),
    "language": ("French", "Hindi", "Arabic", "Spanish", "Swahili"),
    "material": ("wood", "steel", "glass", "stone"),
    "season": ("spring", "summer", "autumn", "winter"),
    "owner": ("Ada", "Bruno", "Clara", "Dario", "Edith"),
    "region": ("north", "south", "east", "west"),
}
NUMBERS = (
    "price weight height length age rating visitors capacity distance power speed budget profit votes awards "
    "pages seats points depth duration"
).split()
DATES = ("opened", "sold", "repaired", "inspected")
TEMPLATES = (
    ("How many {noun}s have a {number} above {value}?", "SELECT count(*) FROM df WHERE {number} > {value}"),
    ("How many {noun}s have {text} {word}?", "SELECT count(*) FROM df WHERE {text} = '{word}'"),
    ("Which {noun}s have a {number} of at most {value}?", "SELECT name FROM df WHERE {number} <= {value}"),
    (
        "Name the {noun}s with {text} {word} and a {number} of at least {value}.",
        "SELECT name FROM df WHERE {text} = '{word}' AND {number} >= {value}",
    ),
    (
        "Which {noun}s have a {number} between {value} and {more}?",
        "SELECT name FROM df WHERE {number} BETWEEN {value} AND {more}",
    ),
    (
        "What is the average {number} of the {noun}s with {text} {word}?",
        "SELECT avg({number}) FROM df WHERE {text} = '{word}'",
    ),
    (
        "What is the total {number} of {noun}s whose {other} is below {value}?",
        "SELECT sum({number}) FROM df WHERE {other} < {value}",
    ),
    (
        "What is the highest {number} of a {noun} with {text} {word}?",
        "SELECT max({number}) FROM df WHERE {text} = '{word}'",
    ),
    ("Which {few} {noun}s have the highest {number}?", "SELECT name FROM df ORDER BY {number} DESC LIMIT {few}"),
    (
        "Which {noun} with {text} {word} has the lowest {number}?",
        "SELECT name FROM df WHERE {text} = '{word}' ORDER BY {number} LIMIT 1",
    ),
    ("How many {noun}s are there for each {text}?", "SELECT {text}, count(*) FROM df GROUP BY {text}"),
    (
        "For each {text}, what is the average {number} of {noun}s with a {other} above {value}?",
        "SELECT {text}, avg({number}) FROM df WHERE {other} > {value} GROUP BY {text}",
    ),
    (
        "Which values of {text} belong to more than {few} {noun}s?",
        "SELECT {text} FROM df GROUP BY {text} HAVING count(*) > {few}",
    ),
    ("How many {noun}s were {date} in {year}?", "SELECT count(*) FROM df WHERE year({date}) = {year}"),
    ("List the {text} of {noun}s that were {date} after {year}.", "SELECT {text} FROM df WHERE year({date}) > {year}"),
    (
        "Which {noun}s have a {number} above the average?",
        "SELECT name FROM df WHERE {number} > (SELECT avg({number}) FROM df)",
    ),
)
"""(question, query). Every table has the columns `name`, two or three of TEXTS, two to four of NUMBERS, and a date."""
_MOST_TRIES = 1000


def demo_examples(config: DemoTables, seed: int) -> Iterator[Example]:
    """The questions, table by table. The same arguments always give the same ones. Raises DataError when the templates
    do not give that many.
    """
    draw = Random(f"single-table/{seed}")
    asked: set[str] = set()
    known: set[tuple[str, ...]] = set()
    for number in range(config.tables):
        texts, numbers, date = _columns(draw, known)
        columns = [*(f"{name} VARCHAR" for name in ("name", *texts)), *(f"{name} INTEGER" for name in numbers)]
        table = read_table(f"CREATE TABLE df ({', '.join(columns)}, {date} DATE)")
        noun = draw.choice(NOUNS)
        for place in range(number, config.questions, config.tables):
            question, sql = _asked(draw, asked, noun, texts, numbers, date)
            where = f"made question {place}"
            yield Example(id=f"made-{place}", where=where, question=question, golds=(sql,), table=table, source="demo")


def _columns(draw: Random, known: set[tuple[str, ...]]) -> tuple[list[str], list[str], str]:
    """Columns that no earlier table has together."""
    for _ in range(_MOST_TRIES):
        texts = draw.sample(sorted(TEXTS), draw.randint(2, 3))
        numbers = draw.sample(NUMBERS, draw.randint(2, 4))
        date = draw.choice(DATES)
        names = tuple(sorted([*texts, *numbers, date]))
        if names not in known:
            known.add(names)
            return texts, numbers, date
    raise DataError(f"there are not many more than {len(known)} different made tables: lower demo.tables")


def _asked(
    draw: Random, asked: set[str], noun: str, texts: list[str], numbers: list[str], date: str
) -> tuple[str, str]:
    """A question that was not asked before, and its query."""
    for _ in range(_MOST_TRIES):
        text = draw.choice(texts)
        number, other = draw.sample(numbers, 2)
        value = draw.randint(5, 95)
        words = {
            **{"noun": noun, "text": text, "word": draw.choice(TEXTS[text]), "number": number, "other": other},
            **{"value": value, "more": value + draw.randint(5, 40), "few": draw.randint(2, 5), "date": date},
            "year": draw.randint(2006, 2023),
        }
        question, sql = (template.format_map(words) for template in draw.choice(TEMPLATES))
        if normalised(question) not in asked:
            asked.add(normalised(question))
            return question, sql
    raise DataError(
        "the templates give no more different questions about a table: lower demo.questions or raise demo.tables"
    )
