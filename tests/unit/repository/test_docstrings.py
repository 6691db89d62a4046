"""Docstrings have examples where a reader needs them, and the examples are right.

A `>>>` example runs here, unless it needs an engine, a run or another object of its surroundings: those are marked
`# doctest: +SKIP`.
"""

import ast
import doctest
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

import pytest

from conf import PACKAGES
from tests.support.paths import ROOT

CARRIERS = (*sorted(ROOT.glob("*/carriers.py")), ROOT / "rollout" / "tasks" / "carriers.py")


def modules(package: str) -> Iterator[Path]:
    yield from sorted((ROOT / package).rglob("*.py"))


def classes(file: Path) -> Iterator[tuple[str, ast.ClassDef]]:
    for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
        if isinstance(node, ast.ClassDef):
            yield f"{file.relative_to(ROOT)}: {node.name}", node


def has_example(node: ast.ClassDef) -> bool:
    return ">>> " in (ast.get_docstring(node) or "")


def test_every_protocol_and_carrier_has_an_example() -> None:
    protocols = {
        name: node
        for package in PACKAGES
        for file in modules(package)
        if "Protocol" in file.read_text(encoding="utf-8")
        for name, node in classes(file)
        if any(ast.unparse(base).partition("[")[0] == "Protocol" for base in node.bases)
    }
    carriers = {
        name: node
        for file in CARRIERS
        for name, node in classes(file)
        if any("dataclass" in ast.unparse(decorator) for decorator in node.decorator_list)
    }
    assert len(protocols) > 25
    assert len(carriers) > 15
    assert [name for name, node in (protocols | carriers).items() if not has_example(node)] == []


@pytest.mark.parametrize("package", PACKAGES)
def test_the_examples_are_right(package: str) -> None:
    failed = []
    for file in modules(package):
        if file.stem != "__main__" and ">>> " in file.read_text(encoding="utf-8"):
            name = ".".join(file.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
            failed += [name] * bool(doctest.testmod(import_module(name)).failed)
    assert failed == []
