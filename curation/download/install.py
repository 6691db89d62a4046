"""Puts a published data set into a folder, in the layout that data.root expects.

An archive is unpacked in a hidden folder, and its files are then moved into place. No existing file is replaced.
"""

import fcntl
import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path

from conf.errors import QuorumError
from conf.passwords import without_passwords
from conf.terminal import say, visible
from curation.download.archives import ArchiveUnfit, move_missing, unpack_archive
from curation.download.catalog import DataSet, Part
from curation.download.transfer import DownloadFailed, download_file

_WEB = ("http://", "https://")


def install_data_set(data: DataSet, root: Path, sources: Sequence[str]) -> None:
    """`sources` are archives or their addresses. Without any, the missing parts come from the publisher. Raises
    QuorumError.
    """
    for source in sources:
        if not source.startswith(_WEB) and not os.path.isfile(source):
            raise QuorumError(f"--from {source}: there is no such file")
    try:
        with _lock_folder(root):
            for source in sources or [part.url for part in data.parts if not is_installed(part, root)]:
                _install_source(data, root, source)
    except OSError as error:
        raise QuorumError(f"{error.filename or root}: {error.strerror or error}") from error


def is_installed(part: Part, root: Path) -> bool:
    folder = root / part.below
    return (folder / part.questions).is_file() and any((folder / part.databases).glob("*/*.sqlite"))


@contextmanager
def _lock_folder(root: Path) -> Iterator[None]:
    """Two commands would append to the same partial file."""
    root.mkdir(parents=True, exist_ok=True)
    with (root / ".download.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise QuorumError(f"another `quorum data download` is writing to {root}: wait for it") from error
        yield


def _install_source(data: DataSet, root: Path, source: str) -> None:
    shown = without_passwords(source)
    by_hand = f"get the archive from {data.page}, and name it with --from FILE"
    download = root / f".download-{sha256(os.fsencode(source)).hexdigest()[:12]}.zip"
    archive = download if source.startswith(_WEB) else Path(source)
    try:
        if not archive.is_file():
            say(visible(f"downloading {shown}"))
            download_file(source, download, data.benchmark)
        say(visible(f"unpacking {shown}"))
        _install_archive(data, root, archive)
    except DownloadFailed as error:
        raise QuorumError(f"{shown} cannot be downloaded ({error}): repeat the command, or {by_hand}") from error
    except ArchiveUnfit as error:
        download.unlink(missing_ok=True)
        raise QuorumError(f"{shown} cannot be used, because {error}: {by_hand}") from error
    download.unlink(missing_ok=True)


def _install_archive(data: DataSet, root: Path, archive: Path) -> None:
    scratch = root / ".unpacking"
    shutil.rmtree(scratch, ignore_errors=True)  # what a killed command has left
    try:
        unpack_archive(archive, scratch / "outer")
        found = {part: folder for part in data.parts if (folder := _find_part(part, scratch / "outer"))}
        if not found:
            wanted = " or ".join(f"{part.questions} beside {part.databases}" for part in data.parts)
            raise ArchiveUnfit(f"it does not hold {wanted}")
        for part, folder in found.items():
            _unpack_databases(part, folder, scratch / part.databases)
        # In an archive of both parts of BIRD, the folder of the second may lie in that of the first.
        for part, folder in reversed(found.items()):
            if kept := move_missing(folder, root / part.below):
                say(visible(f"{root / part.below} already had {kept:,} of the files, which stay as they were"))
    finally:
        shutil.rmtree(scratch, ignore_errors=True)


def _find_part(part: Part, unpacked: Path) -> Path | None:
    """The folder with the part's questions and databases. Each release of BIRD gives it another name."""
    for file in sorted(unpacked.rglob(part.questions), key=lambda file: len(file.parts)):
        if file.with_name(part.databases).is_dir() or file.with_name(f"{part.databases}.zip").is_file():
            return file.parent
    return None


def _unpack_databases(part: Part, folder: Path, scratch: Path) -> None:
    nested = folder / f"{part.databases}.zip"
    if not nested.is_file():
        return
    unpack_archive(nested, scratch)
    first = min(scratch.glob("**/*/*.sqlite"), key=lambda file: len(file.parts), default=None)
    if first is None:
        raise ArchiveUnfit(f"its {nested.name} holds no <db_id>/<db_id>.sqlite")
    move_missing(first.parent.parent, folder / part.databases)
    nested.unlink()
