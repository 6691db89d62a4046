"""A user's own text of a prompt: its places, and the file that holds it."""

import re
from collections.abc import Iterator
from pathlib import Path

PLACES = ("schema", "question", "evidence", "evidence?", "dialect")
PLACE = re.compile(r"\{\{(?P<escaped>[A-Za-z_]\w*\??)\}\}|\{(?P<name>[A-Za-z_]\w*\??)\}")
"""A word in braces. Other braces are text, so that a prompt can show JSON."""
_SPACED = re.compile(r"\{\{?(?=\s|\w+\s)\s*(schema|question|evidence|dialect)\s*\}\}?")
"""A place as Jinja writes it."""


def places_in(text: str) -> list[str]:
    """The names of the places, in order.

    >>> places_in('{schema} {{name}} {"sql": 1} {question}')
    ['schema', 'question']
    """
    return [found["name"] for found in PLACE.finditer(text) if found["name"]]


def check_wording(system: str | None, user: str | None) -> None:
    """Raises ValueError for texts that would not show what their author meant."""
    for role, text in (("system", system or ""), ("user", user or "")):
        if unknown := next((name for name in places_in(text) if name not in PLACES), None):
            raise ValueError(
                f"the {role} text has the unknown place {{{unknown}}}: the places are "
                f"{', '.join(f'{{{name}}}' for name in PLACES)}; write {{{{{unknown}}}}} for the text itself"
            )
        if "${" in text:
            raise ValueError(f"the {role} text has ${{, which saved settings take for a reference: remove the $")
        if any("evidence?" in (own := places_in(line)) and len(own) > 1 for line in text.split("\n")):
            raise ValueError(f"{{evidence?}} removes its line of the {role} text: put other places on another line")
    if user is not None and "question" not in places_in(user):
        raise ValueError("the user text needs the place {question}")


def find_doubts(system: str | None, user: str | None, *, shows_schema: bool) -> Iterator[str]:
    """One sentence for each part of the texts that their author has probably meant otherwise."""
    texts = f"{system or ''}\n{user or ''}"
    if shows_schema and user is not None and "schema" not in places_in(texts):
        yield (
            "no text of your prompt has the place {schema}, so the model is shown no table: add it, or say with "
            "prompt.schema_format=none that this is meant"
        )
    for found in _SPACED.finditer(texts):
        yield f"{' '.join(found[0].split())} in your prompt is shown as it is: the place is written {{{found[1]}}}"


def read_wording(file: str) -> dict[str, str | None]:
    """The texts `system` and `user` of a YAML file. Raises ValueError."""
    import yaml

    from conf.yaml_text import load_yaml

    try:
        values = load_yaml(Path(file).expanduser().read_text(encoding="utf-8-sig"))
    except OSError as error:
        raise ValueError(f"prompt.file={file} cannot be read: {error.strerror}") from error
    except UnicodeError as error:
        raise ValueError(f"prompt.file={file} is no YAML that can be read: save it as UTF-8") from error
    except (yaml.YAMLError, ValueError, RuntimeError) as error:
        raise ValueError(f"prompt.file={file} is no YAML that can be read: {' '.join(str(error).split())}") from error
    if not isinstance(values, dict) or not values or not values.keys() <= {"system", "user"}:
        raise ValueError(f"prompt.file={file} must have the key system, user or both, and no other")
    for role, text in values.items():
        if not isinstance(text, str):
            raise ValueError(f"prompt.file={file}: {role} must be a text: write `{role}: |-` and indent it below")
    return {role: values.get(role) for role in ("system", "user")}
