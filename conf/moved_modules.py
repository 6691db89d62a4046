"""An import hook that serves the earlier modules of conf/moved.py, for `import` and for `python -m`.

An import gives a FutureWarning, which Python shows by default. The module then holds the same objects as the present
one, but is not that module: assigning to one of its names changes nothing elsewhere.
"""

import runpy
import sys
import warnings
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import CodeType, ModuleType

from conf.moved import MODULES, NAMES, PACKAGES, SUCCESSORS
from conf.notice import warn

_ROOT = Path(__file__).resolve().parents[1]


class EarlierModules:
    """Finder and loader. It does not inherit from importlib.abc, whose import would slow the start of every process."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name not in MODULES and name not in NAMES:
            return None
        spec = ModuleSpec(name, self, origin=_file(MODULES[name]) if name in MODULES else __file__)  # type: ignore[arg-type]
        spec.has_location = True
        return spec

    def create_module(self, spec: ModuleSpec) -> None:
        """Python's own kind of module serves."""

    def exec_module(self, module: ModuleType) -> None:
        """What `import` calls."""
        name = module.__name__
        if any(other.startswith(f"{name}.") for other in MODULES):
            # Its modules warn for themselves. The spec names no package, or `python -m` would look for a __main__.
            module.__path__ = []
            return
        warnings.warn(_advice(name), FutureWarning, stacklevel=2)
        vars(module).update(_contents(name))

    def get_code(self, name: str) -> CodeType | None:
        """What `python -m` runs."""
        if name not in MODULES:
            return None
        return compile(f"from {__name__} import run; run({name!r}, __name__)", f"<{name}>", "exec")


_HOOK = EarlierModules()


def install() -> None:
    """Makes the earlier modules importable. Every package that had one calls it."""
    if _HOOK not in sys.meta_path:
        # First: the __pycache__ that an earlier package leaves in a checkout would be found as an empty package.
        sys.meta_path.insert(0, _HOOK)


def run(name: str, run_name: str) -> None:
    """Runs the present module in place of an earlier one, with the same arguments."""
    warn(f"`python -m {name.removesuffix('.__main__')}` is now `python -m {SUCCESSORS.get(name, MODULES[name])}`")
    runpy.run_module(MODULES[name], run_name=run_name, alter_sys=True)


def find_earlier_name(package: str, name: str) -> object:
    """For the `__getattr__` of a package in PACKAGES: what it held while it was a module. Raises AttributeError."""
    module, names = PACKAGES[package]
    if name == "__all__":
        return names
    if name not in names:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    warnings.warn(f"{package}.{name} is now {module}.{name}", FutureWarning, stacklevel=3)
    return vars(import_module(module))[name]


def _file(module: str) -> str:
    """The file that `python -m` runs for a present module. Nothing is imported to find it."""
    path = _ROOT.joinpath(*module.split("."))
    return str(path / "__main__.py" if path.is_dir() else path.with_suffix(".py"))


def _advice(name: str) -> str:
    if name in MODULES:
        return f"{name} is now {SUCCESSORS.get(name, MODULES[name])}"
    places = (f"{', '.join(names)} from {module}" for module, names in NAMES[name].items())
    return f"{name} was divided: import {'; '.join(places)}"


def _contents(name: str) -> dict[str, object]:
    if name in MODULES:
        return {key: value for key, value in vars(import_module(MODULES[name])).items() if not key.startswith("__")}
    return {key: vars(import_module(module))[key] for module, names in NAMES[name].items() for key in names}
