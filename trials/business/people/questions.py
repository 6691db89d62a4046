"""Finds the questions in their authors' files, each with the first query that follows it.

A question keeps its words. Only its number, the marks of comments, HTML tags and line breaks are removed.
"""

import html
import json
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial

_STATEMENT = r"(?P<sql>(?:select|with|insert|update|delete|create|drop|alter)\b.*?)"
_NUMBER = r"\d+[a-z]?\.\d*"
_COMMENT_RUN = r"^[ \t]*--[- \t]*(?:Q?\d+ ?[.):]?)?(?P<question>[^\n]*\n(?:[ \t]*--[^\n]*\n)*)\s*"
_NUMBERED_BLOCK = r"/\*+\s*\d+\.(?P<question>(?:(?!\*/).)*?)\*+/\s*"
_STRING = r'"(?:[^"\\]|\\.)*"'
_TAG = re.compile(r"</?(?:p|c|i|b|ul|li|a|br)\b[^>]*>")


@dataclass(frozen=True, kw_only=True, slots=True)
class Published:
    question: str
    sql: str
    """Empty if no query follows the question."""


def find_questions(layout: str, texts: Iterable[str]) -> list[Published]:
    return [published for text in texts for published in LAYOUTS[layout](text)]


def _read_matches(pattern: str, text: str) -> Iterator[Published]:
    for match in re.finditer(pattern, text, re.DOTALL | re.IGNORECASE | re.MULTILINE):
        yield Published(question=_remove_markup(match["question"]), sql=match["sql"].strip())


def _read_numbered(text: str) -> Iterator[Published]:
    """Comments that begin with a number. Remarks and printed results may stand between them."""
    for section in re.split(rf"(?m)^\s*-- *{_NUMBER}", text)[1:]:
        question = re.split(r"\n(?![ \t]*--)", section, maxsplit=1)[0]
        query = re.search(rf"(?ims)^\s*{_STATEMENT}(?:;|^\s*-- *Result|\Z)", section[len(question) :])
        yield Published(question=_remove_markup(question), sql=query["sql"].strip() if query else "")


def _read_turtle(text: str) -> Iterator[Published]:
    """Each inquiry names a query in SQL, and one in SPARQL."""
    queries = dict(re.findall(rf"(?s)(\S+)\s+rdf:type\s+dwt:SqlQuery.*?queryText\s+({_STRING})", text))
    for expected, prompt in re.findall(rf"expects([^;]+);\s+QandA:prompt\s+({_STRING})", text):
        query = next(queries[name] for name in expected.split() if name in queries)
        yield Published(question=json.loads(prompt).strip(), sql=json.loads(query))


def _remove_markup(question: str) -> str:
    unmarked = re.sub(r"(?m)^\s*(?:--|>)", " ", question)
    return " ".join(html.unescape(_TAG.sub("", unmarked)).split())


LAYOUTS: dict[str, Callable[[str], Iterator[Published]]] = {
    "numbered_comments": _read_numbered,
    "line_comments": partial(_read_matches, rf"^--(?P<question>[^\n]*)\n(?:--[^\n]*\n)*{_STATEMENT};"),
    "comment_runs": partial(_read_matches, rf"{_COMMENT_RUN}{_STATEMENT}(?=;|^--|^/\*|\Z)"),
    "block_comments": partial(_read_matches, rf"/\*(?P<question>(?:(?!\*/).)*)\*/\s*{_STATEMENT}(?=;|^/\*|\Z)"),
    "numbered_blocks": partial(_read_matches, rf"{_NUMBERED_BLOCK}{_STATEMENT}(?=;|^/\*|\Z)"),
    "fields": partial(_read_matches, r"^\|QUESTION\|(?P<question>.*?)^\|QUERY\|(?P<sql>.*?)^\|[A-Z]+\|"),
    "markdown": partial(_read_matches, r"^#+ Question \d+\s+(?P<question>.*?)<details.*?```sql(?P<sql>.*?)```"),
    "turtle": _read_turtle,
}
