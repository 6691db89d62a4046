"""The shape of a query: what stays of it when its values are masked."""

from collections.abc import Iterable, Iterator

from rewards.sql.dialect import dialect_named
from selection.lookup.literals import bare, is_literal
from selection.lookup.tree import Column, Item, Select, key_of, parse_parts


def query_shape(sql: str, dialect_name: str) -> str:
    """A text that queries share if they differ only in literals, aliases, case, spacing and the order of conditions.

    It is no SQL to run. A text that is no query is its own shape. Raises QuorumError for an unknown dialect.

    >>> query_shape("SELECT T1.Age FROM dog AS T1 WHERE T1.name = 'Rex';", "sqlite")
    'select age from dog where name = ?'
    """
    tokens = dialect_named(dialect_name).lex(sql)
    if tokens is None:
        return " ".join(sql.lower().split())
    masked: list[str] = []
    for at, token in enumerate(tokens):
        if not is_literal(tokens, at, dialect_name):
            masked.append({"<>": "!=", "==": "="}.get(token.text, token.text))
            continue
        if masked[-1:] == ["-"] and tokens[at - 2].kind == "op" and tokens[at - 2].text != ")":
            masked.pop()
        masked.append("?")
    words = [word for word in _words(parse_parts(masked, {}).items, frozenset()) if word not in ("inner", "asc")]
    given = (words[at + 1] for at in range(len(words) - 1) if words[at] == "as" and words[at + 2 : at + 3] != [")"])
    names = {name: f"a{number}" for number, name in enumerate(dict.fromkeys(given), 1)}
    return " ".join(".".join(names.get(piece, piece) for piece in word.split(".")) for word in words)


def _words(items: Iterable[Item], tables: frozenset[str]) -> Iterator[str]:
    for item in items:
        if isinstance(item, Select):
            conditions = sorted(list(_words(part.items, item.tables)) for part in item.parts if part.clause == "where")
            for part in item.parts:
                if part.clause != "where":
                    yield from _words(part.items, item.tables)
                while part.clause == "where" and conditions:
                    yield "and" if len(conditions) < sum(one.clause == "where" for one in item.parts) else "where"
                    yield from conditions.pop(0)
        elif isinstance(item, Column) and tables == {bare(item.table)}:
            yield bare(item.name)
        else:
            yield key_of(item)
