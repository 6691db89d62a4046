"""Writes a text as standard SQL. For a query on any engine, use `Dialect.quote_text`. Names are written by
`identifier` of rewards/sql/schema.py.
"""


def quote_text(text: str) -> str:
    """A text as a literal of SQL.

    >>> quote_text("it's")
    "'it''s'"
    """
    return "'" + text.replace("'", "''") + "'"
