"""Unpacks a table that is compressed on its own, such as orders.csv.gz."""

import bz2
import gzip
import lzma
import os
import zlib
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import IO, Any

from rewards.tables.limits import MAX_BYTES, FileUnreadable, check_size

_OPENERS: dict[str, Callable[[IO[bytes]], Any]] = {".gz": gzip.open, ".bz2": bz2.open, ".xz": lzma.open}
PACKINGS = tuple(_OPENERS)
_DAMAGE = (EOFError, OSError, zlib.error, lzma.LZMAError)


def strip_packing(name: str) -> str:
    return name.rpartition(".")[0] if name.lower().endswith(PACKINGS) else name


def read_head(file: IO[bytes], name: str, size: int) -> bytes:
    """The first bytes of a file, unpacked if its name says so; none if it is damaged."""
    try:
        head: bytes = _unpacked(file, name).read(size)
    except _DAMAGE:
        return b""
    return head


def unpack_table(path: Path, folder: Path) -> Path:
    """Writes the text of a compressed table into `folder`. It keeps the name, which notes cite. Raises FileUnreadable
    and OSError.
    """
    check_size(path)
    target = folder / path.name
    with path.open("rb") as file, target.open("wb") as text:
        source = _unpacked(file, path.name)
        for chunk in iter(partial(_read_chunk, source, path), b""):
            text.write(chunk)
            if text.tell() > MAX_BYTES:
                raise FileUnreadable(f"{path} unpacks to more than {MAX_BYTES // 2**30} GiB: divide it into parts")
    return target


def _read_chunk(source: IO[bytes], path: Path) -> bytes:
    try:
        return source.read(2**20)
    except _DAMAGE as error:
        raise FileUnreadable(f"{path} is damaged or cut off ({error}): copy the file again") from error


def _unpacked(file: IO[bytes], name: str) -> Any:
    opener = _OPENERS.get(os.path.splitext(name)[1].lower())
    return file if opener is None else opener(file)
