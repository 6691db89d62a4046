"""Refuses a server's address where a database is named. `import quorum` loads this, so it imports nothing heavy."""

import re

from conf.errors import ConfigError

_SERVER_URL = re.compile(r"(jdbc:)?postgres(ql)?(\+\w+)?:/", re.IGNORECASE)


def refuse_server_address(text: str) -> None:
    """Raises ConfigError for the address of a PostgreSQL server, without repeating it: it may hold a password."""
    if _SERVER_URL.match(text):
        raise ConfigError(
            "a database on a PostgreSQL server is not given by its address: write postgres:NAME, and put the address "
            "in the environment variable QUORUM_POSTGRES"
        )
