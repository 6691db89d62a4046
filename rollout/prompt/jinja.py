"""Compiles chat templates as transformers does, without importing it."""

import json
import re
from datetime import datetime
from functools import lru_cache
from typing import NoReturn

from jinja2 import Template, TemplateError
from jinja2.sandbox import ImmutableSandboxedEnvironment

FAULTS = (TemplateError, TypeError, ValueError, AttributeError, LookupError, ArithmeticError, RecursionError)
"""The errors of rendering: jinja's own, and those of expressions in the template."""
_GENERATION = re.compile(r"(\{%[-+]?\s*)(generation|endgeneration)(\s*[-+]?%\})")
_IN_PLACE_OF = {"generation": "with", "endgeneration": "endwith"}


@lru_cache(maxsize=16)
def compile_template(source: str) -> Template:
    """With the options and the helpers that chat templates are written for. Raises TemplateError."""
    environment = ImmutableSandboxedEnvironment(
        trim_blocks=True, lstrip_blocks=True, extensions=["jinja2.ext.loopcontrols"]
    )
    environment.filters["tojson"] = _write_json
    environment.globals |= {"raise_exception": _refuse, "strftime_now": lambda format: datetime.now().strftime(format)}
    return environment.from_string(source)


def remove_generation_tags(source: str) -> str:
    """A template that writes the same text without the tag by which transformers finds the assistant's tokens.

    >>> remove_generation_tags("{% generation %}{{ text }}{%- endgeneration %}")
    '{% with %}{{ text }}{%- endwith %}'
    """
    return _GENERATION.sub(lambda tag: tag[1] + _IN_PLACE_OF[tag[2]] + tag[3], source)


def _write_json(
    value: object,
    ensure_ascii: bool = False,
    indent: int | None = None,
    separators: tuple[str, str] | None = None,
    sort_keys: bool = False,
) -> str:
    """Jinja's own filter escapes HTML."""
    return json.dumps(value, ensure_ascii=ensure_ascii, indent=indent, separators=separators, sort_keys=sort_keys)


def _refuse(message: str) -> NoReturn:
    raise TemplateError(message)
