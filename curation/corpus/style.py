"""Writes the gold queries of other data sets as Spider writes its own.

A small model that sees two spellings of one meaning has to guess between them, and BIRD's alone make it worse on
Spider. Only the text is rewritten here: execute the result before it takes the place of a gold query. Names, aliases
and joins get their one form later, from the short form.
"""

import re

_QUOTED = re.compile(r"""'(?:[^']|'')*'|"(?:[^"]|"")*"|`[^`]*`""")
_HIDDEN = re.compile(r"\0(\d+)\0")
_TERM = r"(?:[^(),]|\((?:[^()]|\([^()]*\))*\))+?"
"""An expression with up to two levels of brackets."""
_TEST = rf"(?=[^()]*(?:[=<>]|\b(?:LIKE|IN|IS|BETWEEN)\b))(?!\s*CASE\b){_TERM}"
_COUNT_IF = r"sum(CASE WHEN \1 THEN 1 ELSE 0 END)"
_RULES = tuple(
    (re.compile(pattern, re.IGNORECASE), replacement)
    for pattern, replacement in (
        (r"<>", "!="),
        (r"\s+ASC\b", ""),
        (r"\bLIMIT 0 ?, ?(\d+)", r"LIMIT \1"),
        (r"\bLIMIT (\d+) ?, ?(\d+)", r"LIMIT \2 OFFSET \1"),
        (rf"\bIIF\(({_TERM}),\s*({_TERM}),\s*({_TERM})\)", r"CASE WHEN \1 THEN \2 ELSE \3 END"),
        (rf"\bCOUNT\(CASE WHEN ({_TERM}) THEN [\w.\0]+ (?:ELSE NULL )?END\)", _COUNT_IF),
        (rf"\bSUM\(({_TEST})\)", _COUNT_IF),
        (r"\bCOUNT\(\s*[\w.\0]+\s*\)", "count(*)"),
    )
)


def respell_query(sql: str) -> str:
    """The query with one spelling for counts, conditional counts, inequality, order and offsets.

    >>> respell_query("SELECT COUNT(T1.id), SUM(sex <> 'a <> b') FROM dog AS T1 ORDER BY age ASC LIMIT 2, 1")
    "SELECT count(*), sum(CASE WHEN sex != 'a <> b' THEN 1 ELSE 0 END) FROM dog AS T1 ORDER BY age LIMIT 1 OFFSET 2"
    """
    quoted: list[str] = []

    def hide(found: re.Match[str]) -> str:
        quoted.append(found[0])
        return f"\0{len(quoted) - 1}\0"

    text = _QUOTED.sub(hide, sql)
    for pattern, replacement in _RULES:
        text = pattern.sub(replacement, text)
    return _HIDDEN.sub(lambda found: quoted[int(found[1])], text)
