"""Finds the texts and names in a reward function's code, which hint at the arguments that it expects.

It follows the function's helpers, tables and attributes, but not the code of libraries. It calls none of them. Like
child.py, in whose process it runs, it imports nothing of Quorum.
"""

import dis
import gc
import os
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from functools import cache, partial
from itertools import islice
from types import CellType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any

MAX_OBJECTS = 50_000
"""A function may hold a whole data set."""
MAX_TEXT_CHARS = 40
_HOLDERS = (list, tuple, set, frozenset, partial, CellType, MethodType, staticmethod, classmethod, type(cache(len)))


def find_mentions(function: object, module: str) -> dict[str, dict[str, str]]:
    """Returns the fields of `Mentions` (process.py). `module` is no library, even if it is installed."""
    search = _Search(module)
    search.run(function)
    return {"texts": search.texts, "names": search.names}


class _Search:
    def __init__(self, module: str) -> None:
        self.texts: dict[str, str] = {}
        self.names: dict[str, str] = {}
        self._module = module

    def run(self, function: object) -> None:
        waiting = deque([(function, self._module)])
        seen = {id(function): function}  # it keeps the objects, so that no id is used twice
        while waiting:
            value, place = waiting.popleft()
            if type(value) is str and len(value) <= MAX_TEXT_CHARS:
                self.texts.setdefault(value, place)
            found = [(part, place) for part in islice(self._list_parts(value), max(0, MAX_OBJECTS - len(seen)))]
            if type(value) is FunctionType and self._is_own(value.__globals__.get("__name__")):
                found += self._read_code(value.__code__, value.__globals__)
            for part, part_place in found:
                if id(part) not in seen:
                    seen[id(part)] = part
                    waiting.append((part, part_place))

    def _list_parts(self, value: Any) -> Iterable[object]:
        kind = type(value)  # isinstance would run the code of a proxy
        if kind is FunctionType:
            return value.__closure__, value.__defaults__, value.__kwdefaults__
        if issubclass(kind, dict):
            return *dict.keys(value), *dict.values(value)
        if issubclass(kind, type):
            return (*vars(value).values(), *value.__bases__) if self._is_own(value.__module__) else ()
        return gc.get_referents(value) if issubclass(kind, _HOLDERS) or self._is_own(kind.__module__) else ()

    def _read_code(self, code: CodeType, namespace: dict[str, Any]) -> Iterator[tuple[object, str]]:
        """Notes the names that the code reads, and yields its constants and global values with their places."""
        for instruction in dis.get_instructions(code):
            line = instruction.positions and instruction.positions.lineno
            place = f"{code.co_filename}, line {line or code.co_firstlineno}"
            operand = instruction.argval
            if isinstance(operand, CodeType):
                yield from self._read_code(operand, namespace)
            elif instruction.opcode in dis.hasconst:
                yield operand, place
            elif "LOAD" in instruction.opname:
                for name in operand if isinstance(operand, tuple) else (operand,):  # one instruction may load two
                    self.names.setdefault(str(name), place)
            if instruction.opname == "LOAD_GLOBAL":
                value = namespace.get(operand)
                yield value, place
                if type(value) is ModuleType and self._is_own(value.__name__):
                    yield [vars(value).get(name) for name in code.co_names], place

    def _is_own(self, module: object) -> bool:
        if not isinstance(module, str):
            return False
        if module == self._module or module.startswith(f"{self._module}."):
            return True
        loaded = sys.modules.get(module)
        file = vars(loaded).get("__file__") if type(loaded) is ModuleType else None
        return file is not None and "site-packages" not in file and not file.startswith(os.path.dirname(os.__file__))
