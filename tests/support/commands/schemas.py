"""The schema of every command that takes settings."""

import re
from importlib import import_module

from pydantic import BaseModel

from conf import PACKAGES
from tests.support.paths import ROOT


def commands() -> dict[str, tuple[type[BaseModel], str]]:
    """Module -> (schema, primary YAML file) of every command that takes settings."""
    found = {}
    for package in PACKAGES:
        for file in sorted((ROOT / package).rglob("*.py")):
            call = re.search(r'run_entrypoint\((\w+), "(\w+)"', file.read_text())
            if call is not None:
                module = ".".join(file.relative_to(ROOT).with_suffix("").parts)
                schema = getattr(import_module(module), call[1])
                found[module.removesuffix(".__main__")] = schema, call[2]
    return found
