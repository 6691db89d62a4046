"""The token of a Ray cluster, from where Ray's own tools take it. The trainer service asks for the same one."""

import getpass
import os
from pathlib import Path

ADDRESS_VARIABLE = "RAY_API_SERVER_ADDRESS"
"""The environment variable from which Ray's own command takes the address."""


def name_submitter() -> str:
    """This user's login name. It tells teammates apart, and proves nothing."""
    try:
        return getpass.getuser()
    except (KeyError, OSError):  # a container's user may have no name
        return str(os.getuid())


def token_file() -> Path | None:
    """The file in which Ray keeps its token; None when the user has no home folder."""
    path = os.environ.get("RAY_AUTH_TOKEN_PATH")
    try:
        return Path(path) if path else Path.home() / ".ray" / "auth_token"
    except RuntimeError:  # no HOME, and no such user
        return None


def read_token() -> str | None:
    """The token in RAY_AUTH_TOKEN, or else in Ray's file; None if there is none, or with RAY_AUTH_MODE=disabled."""
    if os.environ.get("RAY_AUTH_MODE", "").lower() == "disabled":
        return None
    token = os.environ.get("RAY_AUTH_TOKEN", "")
    file = token_file()
    if not token and file is not None and os.access(file, os.R_OK) and file.is_file():
        token = file.read_text(encoding="utf-8")
    return token.strip() or None


def auth_headers() -> dict[str, str]:
    """The header with the cluster's token; empty when there is none."""
    token = read_token()
    return {"Authorization": f"Bearer {token}"} if token else {}
