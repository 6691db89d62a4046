"""What messages advise when a published data set is missing: a nearby folder that holds it, or the command that
downloads it (curation/download).
"""

import os
import shlex
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

GET_DATABASES = "`quorum data download` gets the databases of Spider and BIRD"
LEVELS_ABOVE = 3
"""From ROOT/database/<db_id>/<db_id>.sqlite up to ROOT."""

Layout = tuple[str, ...]
"""Paths that together mark the root of a data set. A message names the first."""
_BIRD_DEV = ("dev.json", "dev_databases")
LAYOUTS: dict[str, tuple[Layout, ...]] = {
    "spider": (("dev.json", "database"), ("train_spider.json",), ("test.json", "test_database")),
    "bird": (("train/train.json",), _BIRD_DEV),
    "bird-dev": (_BIRD_DEV,),
    "wtq": (("data/training.tsv",), ("data/pristine-unseen-tables.tsv",)),
}


def advise_download(name: str, root: str | Path) -> str:
    """The end of a message about a data set that is not in the folder `root`.

    >>> advise_download("spider", "my data")
    "`quorum data download spider 'my data'` gets the data set"
    """
    download = f"`quorum data download {name} {shlex.quote(str(root))}` gets the data set"
    return advise_other_root(Path(root), LAYOUTS[name]) or download


def advise_other_root(root: Path, layouts: Sequence[Layout]) -> str | None:
    """Names a folder above `root` or directly inside it that has one of the layouts. None if `root` itself has one."""
    if _find_layout(root, layouts):
        return None
    nearby = [(folder, "above") for folder in root.parents[:LEVELS_ABOVE]]
    with suppress(OSError, ValueError):  # the caller's message says that `root` is no folder
        nearby += [(folder, "below") for folder in sorted(root.iterdir())]
    for folder, direction in nearby:
        if layout := _find_layout(folder, layouts):
            return f"{layout[0]} is in a folder {direction}: write data.root={shlex.quote(str(folder))}"
    return None


def _find_layout(folder: Path, layouts: Sequence[Layout]) -> Layout | None:
    for layout in layouts:
        if all(os.path.exists(folder / name) for name in layout):
            return layout
    return None
