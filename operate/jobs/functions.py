"""Takes the user's reward functions, tools and environment to the cluster. Their code is read here, and never run.

They travel among the job's inputs if the trainer service takes those, and otherwise in its package. A module travels
with the modules and packages beside it that it imports. Installed packages and data files do not travel.
"""

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from conf.function_files import SENT_FOLDER, list_sources
from conf.functions import FunctionSpec
from conf.loading.quoting import quoted
from conf.runtime.errors import ConfigError

Code = Sequence[tuple[str, FunctionSpec]]
"""Functions and classes, each with the setting that names it."""


def write_settings(code: Code) -> list[str]:
    """The arguments that name the code."""
    entries: dict[str, list[str]] = {}
    for setting, spec in code:
        entries.setdefault(setting, []).append(quoted(str(spec)))
    return [
        f"++{setting}={values[0]}" if setting == "environment.factory" else f"++{setting}=[{','.join(values)}]"
        for setting, values in entries.items()
    ]


def find_functions(code: Code, base: Path | None) -> tuple[Code, bool]:
    """The code with absolute sources, and whether it must be sent. It need not if all lies in `base`, which the
    cluster sees. An absolute path or a module that is not here is taken to be the cluster's. Raises ConfigError.
    """
    located, must_send = [], False
    for setting, spec in code:
        places = [spec.locate(folder) for folder in (base, Path.cwd()) if folder is not None]
        found = next((one for one in places if one.find_file()), None)
        if found is not None:
            must_send |= base is None or not Path(os.path.abspath(found.source)).is_relative_to(base)
        elif base is not None and not base.is_dir():  # only the cluster sees it
            found = places[0]
        elif places[0] != spec:
            raise ConfigError(f"{setting}: {spec} cannot be loaded: there is no such file")
        located.append((setting, found or spec))
    return tuple(located), must_send


def pack_functions(code: Code, folder: Path = Path()) -> tuple[dict[Path, Path], list[str]]:
    """The files to send by their places in `folder`, and the arguments that name the code there. Files of one folder
    stay together, so tools that share a module still share its state. Raises ConfigError.
    """
    files, packed, places = {}, [], dict[Path, Path]()
    for setting, spec in code:
        if (file := spec.find_file()) is not None:
            root = spec.split_source()[0]
            place = places.setdefault(root, Path(SENT_FOLDER, str(len(places))))
            for source in list_sources(root, Path(os.path.abspath(file))):
                files[place / source.relative_to(root)] = source
            spec = replace(spec, source=str(folder / place / os.path.relpath(spec.source, root)))
        packed.append((setting, spec))
    return files, write_settings(packed)
