"""The process that imports one reward function and calls it (rewards/functions/process.py starts it).

It runs as a script and imports nothing of Quorum, so the user's module may be called `rewards` or `trainer`. It is no
sandbox: the function has the user's rights. Every reply is (error, value, notes), where the error is None or a text.
"""

import asyncio
import ctypes
import importlib
import importlib.util
import inspect
import math
import os
import re
import signal
import sys
import traceback
from collections.abc import Awaitable, Callable, Iterable, Mapping
from multiprocessing.connection import Connection
from types import ModuleType
from typing import Any

PR_SET_PDEATHSIG = 1
OTHER_FORM = {"texts": "messages", "messages": "texts"}
WRONG_FORM = {
    "texts": re.compile(r"string indices must be integers|'str' object has no attribute 'get'"),
    "messages": re.compile(r"bytes-like object, got 'list'|'list' object has no attribute"),
}
"""What Python says when code that was written for the other form gets this one."""


class Unfit(Exception):
    """The function, or what it returned, is not what TRL takes."""


def import_source(root: str, module: str, file: str) -> ModuleType:
    """`root` and `file` are '' for an installed module."""
    if root:
        sys.path.insert(0, root)
    if not file or os.path.dirname(file) != root:
        return importlib.import_module(module)
    # By its place: a file's name may have dots, or be that of a module that is loaded already.
    spec = importlib.util.spec_from_file_location(module, file)
    assert spec is not None
    assert spec.loader is not None
    loaded = importlib.util.module_from_spec(spec)
    sys.modules.setdefault(module, loaded)
    spec.loader.exec_module(loaded)
    return loaded


class Caller:
    """Calls the function as TRL does."""

    def __init__(self) -> None:
        self.notes: set[str] = set()
        """What the user should know about the calls so far."""
        self._form: str | None = None
        """The form that the function has turned out to need; None: that of the data."""
        self._loop = asyncio.Runner()

    def load(self, root: str, module: str, file: str, name: str) -> list[str]:
        """Returns the names of the arguments that have no default."""
        source = import_source(root, module, file)
        self._function = getattr(source, name)
        if inspect.isclass(self._function) or not callable(self._function):
            raise Unfit(f"{name} is a {type(self._function).__name__}: name a function, or an object with __call__")
        parameters = inspect.signature(self._function).parameters.values()
        named = [one for one in parameters if one.kind not in (one.VAR_KEYWORD, one.VAR_POSITIONAL)]
        self._names = {one.name for one in named}
        self._takes_all = any(one.kind == one.VAR_KEYWORD for one in parameters)
        return [one.name for one in named if one.default is one.empty]

    def call(self, arguments: dict[str, Any], messages: list[dict[str, str]], form: str) -> list[float | None]:
        """`arguments` has prompts and completions as texts, and `messages` is the prompt in the other form."""
        count = len(arguments["completions"])
        try:
            values = self._invoke(arguments, messages, self._form or form)
        except (TypeError, AttributeError) as error:
            if self._form is not None or not WRONG_FORM[form].search(str(error)):
                raise
            values = self._invoke(arguments, messages, OTHER_FORM[form])
            self._form = OTHER_FORM[form]
            self.notes.add(f"gets prompts and completions as {self._form}, because it cannot read {form}")
        return read_values(values, count)

    def _invoke(self, arguments: dict[str, Any], messages: list[dict[str, str]], form: str) -> object:
        given = arguments | {"log_metric": self._note_logging, "log_extra": self._note_logging}
        if form == "messages":
            given["prompts"] = [list(messages) for _ in arguments["prompts"]]
            given["completions"] = [[{"role": "assistant", "content": text}] for text in arguments["completions"]]
        if not self._takes_all:
            given = {name: value for name, value in given.items() if name in self._names}
        values = self._function(**given)
        return self._loop.run(_wait(values)) if inspect.isawaitable(values) else values

    def _note_logging(self, *arguments: object, **keywords: object) -> None:
        self.notes.add("calls log_metric or log_extra, which record nothing here; a function of weight 0 is recorded")


async def _wait(values: Awaitable[object]) -> object:
    return await values


def read_values(returned: object, count: int) -> list[float | None]:
    """Plain numbers from a list, an array or a tensor. Raises Unfit."""
    if not isinstance(returned, Iterable) or isinstance(returned, str | bytes | Mapping | set):
        raise Unfit(f"it returned {returned!r:.80}, and not a list with a number for each completion")
    values = list(returned)
    if len(values) != count:
        raise Unfit(f"it returned {len(values)} values for {count} completions")
    return [None if value is None else _read_number(value) for value in values]


def _read_number(value: Any) -> float:
    try:
        if math.isfinite(value):
            return float(value)
    except TypeError:
        pass
    raise Unfit(f"it returned {value!r:.80} for a completion, which is no finite number")


def describe_error(error: BaseException) -> str:
    """One line, with the place in the user's code."""
    if isinstance(error, Unfit):
        return str(error)
    library = os.path.dirname(os.__file__)
    frames = traceback.extract_tb(error.__traceback__)
    own = [one for one in frames if "site-packages" not in one.filename]
    own = [one for one in own if not one.filename.startswith((__file__, library, "<"))]
    place = f" ({own[-1].filename}, line {own[-1].lineno})" if own else ""
    return f"{type(error).__name__}: {' '.join(str(error).split()):.300}{place}"


def serve(connection: Connection) -> None:
    caller = Caller()
    jobs: dict[str, Callable[..., object]] = {"load": caller.load, "call": caller.call}
    while True:
        try:
            job, arguments = connection.recv()
        except (EOFError, ConnectionError):
            return
        try:
            value = jobs[job](*arguments)
        except (Exception, SystemExit) as error:  # the user's code may raise anything, and the parent reports it
            connection.send((describe_error(error), None, caller.notes))
        else:
            connection.send((None, value, caller.notes))


if __name__ == "__main__":
    # A function that hangs would never notice that its run was killed.
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    descriptor = int(sys.argv.pop())
    os.set_inheritable(descriptor, False)
    serve(Connection(descriptor))
