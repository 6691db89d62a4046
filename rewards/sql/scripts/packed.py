"""Reads the content of a file that may be compressed with gzip, bzip2, xz or ZIP. Its first bytes decide."""

import bz2
import gzip
import lzma
import re
import zipfile
import zlib
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from io import BufferedIOBase
from typing import IO

MAX_UNPACKED_BYTES = 2 * 2**30
"""Most content of a compressed file. A small file could otherwise fill the folder of temporary files."""
CHUNK_BYTES = 2**18
_MARKS = re.compile(
    rb"(?P<gzip>\x1f\x8b)|(?P<bzip2>BZh[1-9])|(?P<xz>\xfd7zXZ\0)|(?P<ZIP>PK\x03\x04)"
    rb"|(?P<Zstandard>\x28\xb5\x2f\xfd)|(?P<LZ4>\x04\x22\x4d\x18)|(?P<RAR>Rar!\x1a)|(?P<sevenzip>7z\xbc\xaf)"
)
_DAMAGE = (EOFError, OSError, zlib.error, lzma.LZMAError, zipfile.BadZipFile)


class FileUnfit(Exception):
    """A file cannot be unpacked or decoded. The message says why and what to do, without the file's name."""


def find_compression(path: str) -> str | None:
    """The name of the format; None for a file that is not compressed. Raises OSError."""
    with open(path, "rb") as file:
        mark = _MARKS.match(file.read(8))
    return None if mark is None else str(mark.lastgroup).replace("sevenzip", "7-Zip")


def read_chunks(path: str) -> Iterator[bytes]:
    """The unpacked content, in parts of CHUNK_BYTES. Raises FileUnfit and OSError."""
    compression = find_compression(path)
    if compression is None:
        with open(path, "rb") as file:
            yield from iter(lambda: file.read(CHUNK_BYTES), b"")
        return
    if compression not in _OPENERS:
        raise FileUnfit(f"it is compressed with {compression}: unpack it first")
    size = 0
    try:
        with _OPENERS[compression](path) as packed:
            while chunk := packed.read(CHUNK_BYTES):
                size += len(chunk)
                if size > MAX_UNPACKED_BYTES:
                    limit = f"{MAX_UNPACKED_BYTES / 2**30:g} GiB"
                    raise FileUnfit(f"it unpacks to more than the limit of {limit}: unpack it yourself, and name that")
                yield chunk
    except _DAMAGE as error:
        raise FileUnfit(f"its {compression} data is damaged or cut off ({error}): copy the file again") from error


def measure_unpacked(path: str) -> int:
    """The bytes of content that can be read. Whoever loads the file reports a fault."""
    size = 0
    with suppress(FileUnfit, OSError):
        for chunk in read_chunks(path):
            size += len(chunk)
    return size


@contextmanager
def _open_only_member(path: str) -> Iterator[IO[bytes]]:
    with zipfile.ZipFile(path) as archive:
        # macOS adds notes of its own to an archive.
        names = [name for name in archive.namelist() if not name.endswith("/") and not name.startswith("__MACOSX/")]
        if len(names) != 1:
            raise FileUnfit(f"it is a ZIP archive of {len(names)} files: unpack it, and name the one with the database")
        try:
            member = archive.open(names[0])
        except RuntimeError as error:  # a password, or a method that Python lacks
            raise FileUnfit("it is a ZIP archive with a password or a rare method: unpack it first") from error
        with member:
            yield member


_OPENERS: dict[str, Callable[[str], AbstractContextManager[IO[bytes] | BufferedIOBase]]] = {
    "gzip": gzip.GzipFile,
    "bzip2": bz2.BZ2File,
    "xz": lzma.LZMAFile,
    "ZIP": _open_only_member,
}
