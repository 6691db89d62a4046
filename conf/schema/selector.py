"""The setting prompt.selector. A user names a file, and the settings keep its content, so that a model carries it."""

from pathlib import Path

SELECTOR_MARKS = ("quorum-selector-1:", "quorum-selector-2:")
"""How the content begins, in each format. The number changes with the features or the network."""
SELECTOR_MARK = SELECTOR_MARKS[-1]
"""The format that is written."""
_MOST_BYTES = 2**20


def read_selector(value: object) -> object:
    """The content of the file that `value` names, or `value` if it is such a content. Raises ValueError."""
    if not isinstance(value, str) or not value.strip() or value.startswith(SELECTOR_MARKS):
        return value
    try:
        with Path(value).expanduser().open("rb") as file:
            text = file.read(_MOST_BYTES).decode("utf-8-sig", errors="replace").strip()
    except (OSError, RuntimeError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise ValueError(f"{value} cannot be read ({reason}): `quorum link` makes a selector") from error
    if not text.startswith(SELECTOR_MARKS):
        raise ValueError(f"{value} is no selector of this version: `quorum link` makes one")
    return text
