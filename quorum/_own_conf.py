"""Imports Quorum's `conf`, the only other package that the calling program loads.

A user's folder `conf/` without Python files is passed over. For a user's module of that name, importing this module
raises ImportError and changes nothing, because one name cannot mean both.
"""

import logging
import sys
from importlib.util import find_spec, module_from_spec, spec_from_file_location
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]


def places_of_another(name: str) -> list[Path]:
    """The file or the plain folders that `import name` means, unless it means Quorum's package."""
    if sys.modules.get(name) is not None:
        names = vars(sys.modules[name])
        file, folders = names.get("__file__"), names.get("__path__") or [f"sys.modules[{name!r}]"]
    elif (spec := find_spec(name)) is not None:
        file, folders = spec.origin, spec.submodule_search_locations or []
    else:
        return []
    if file is None:
        return [Path(folder) for folder in folders]
    return [] if Path(file).resolve() == (ROOT / name / "__init__.py").resolve() else [Path(file)]


def _import_conf() -> None:
    others = places_of_another("conf")
    for place in others:
        if not place.is_dir() or any(place.rglob("*.py")):
            mend = "rename it, or move it into a package of yours"
            if place.name == "__init__.py":
                mend += "; a folder of YAML files needs no __init__.py"
            raise ImportError(f"{place} hides Quorum's package `conf`: {mend}", name="conf", path=str(place))
    if others:
        # Python asks the finder of an editable installation only after it has taken a plain folder for a package.
        spec = spec_from_file_location("conf", ROOT / "conf" / "__init__.py")
        assert spec is not None
        assert spec.loader is not None
        sys.modules["conf"] = module_from_spec(spec)
        spec.loader.exec_module(sys.modules["conf"])


def _keep_loggers_audible() -> None:
    """`conf` silences the loggers of Quorum's packages. A user's module of such a name would lose its warnings."""
    from conf import PACKAGES, SILENCE

    for name in filter(places_of_another, PACKAGES):
        logging.getLogger(name).removeHandler(SILENCE)


_import_conf()
_keep_loggers_audible()
