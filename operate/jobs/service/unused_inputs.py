"""Finds the uploads and the folders of inputs that no job or run needs, and removes them.

A job needs its package and its inputs, since it may be resumed. A run needs the inputs that its settings name, and
adapters need their base model. The files of a submission that is under way are needed too.
"""

import os
import re
import shutil
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from operate.jobs.service.messages import Submission
from operate.jobs.service.uploads import INPUTS, Uploads
from records.index.job_models import OWN_FILES

_NAMED_INPUTS = re.compile(rf"{INPUTS}/([0-9a-f]{{64}})")
_NAMING_FILES = ("config.yaml", "adapter_config.json")
"""The files of a run, or of an SFT stage, that say what it reads."""


@dataclass(frozen=True, kw_only=True, slots=True)
class UnusedInputs:
    paths: tuple[Path, ...]
    """Folders of inputs, and uploaded files."""
    bytes: int
    """What their removal frees. A file that keeps a link elsewhere does not count."""


def find_unused_inputs(
    uploads: Uploads, submissions: Sequence[Submission], *, gone: Sequence[Path] = ()
) -> UnusedInputs:
    """`submissions` are those of all jobs that stay, and the runs in the folders `gone` count as deleted. Raises
    OSError.
    """
    with uploads.lock:
        folders = _list_needed_folders(uploads, submissions, gone)
        needed = uploads.list_expected() | {submission.package for submission in submissions}
        for digest in folders:
            needed |= uploads.list_contents(digest)
        # An upload's unfinished part, and its copies, have its digest before a dot.
        candidates = [*uploads.inputs.iterdir(), *uploads.files.iterdir()]
        paths = sorted(path for path in candidates if _is_unused(path, uploads, needed))
        return UnusedInputs(paths=tuple(paths), bytes=_measure_freed(paths))


def remove_unused_inputs(uploads: Uploads, submissions: Sequence[Submission]) -> UnusedInputs:
    """Returns what it has removed. No job may be recorded meanwhile, so the caller holds the lock of the jobs' store.
    Raises OSError.
    """
    with uploads.lock:
        unused = find_unused_inputs(uploads, submissions)
        for path in unused.paths:
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink(missing_ok=True)
        return unused


def _is_unused(path: Path, uploads: Uploads, needed: set[str]) -> bool:
    if path.parent == uploads.inputs and not re.fullmatch("[0-9a-f]{64}", path.name):
        return False  # somebody has put it there
    return path.name.partition(".")[0] not in needed


def _list_needed_folders(uploads: Uploads, submissions: Sequence[Submission], gone: Sequence[Path]) -> set[str]:
    needed = {submission.inputs for submission in submissions if submission.inputs is not None}
    for submission in submissions:
        needed.update(_NAMED_INPUTS.findall(" ".join(submission.arguments)))
    service = uploads.inputs.parent
    results = {Path(submission.results) for submission in submissions}
    places = [service, *(folder for folder in results if not folder.is_relative_to(service))]
    for file in _list_naming_files(places, {uploads.inputs, service / OWN_FILES, *gone}):
        try:
            needed.update(_NAMED_INPUTS.findall(file.read_text(encoding="utf-8", errors="replace")))
        except FileNotFoundError:  # a training has pruned this checkpoint meanwhile
            continue
    return needed


def _list_naming_files(places: Iterable[Path], skipped: set[Path]) -> Iterator[Path]:
    for place in places:
        for folder, folders, names in os.walk(place):
            folders[:] = [name for name in folders if Path(folder, name) not in skipped]
            yield from (Path(folder, name) for name in names if name in _NAMING_FILES)


def _measure_freed(paths: Sequence[Path]) -> int:
    files = [file for path in paths for file in (path, *path.rglob("*")) if file.is_file()]
    statuses = [file.stat() for file in files]
    links = Counter(status.st_ino for status in statuses)
    freed = {status.st_ino: status.st_size for status in statuses if links[status.st_ino] == status.st_nlink}
    return sum(freed.values())
