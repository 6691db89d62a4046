"""Decodes text files: UTF-8, UTF-16 and UTF-32 with or without a byte order mark, and Windows-1252.

Windows-1252 has no mark, and nearly all bytes are valid in it. So it is taken only for text that looks Western
European, and never in silence. Other code pages are refused where that shows, and read only when they are named.
"""

import codecs
import logging
import re
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TextIO

from rewards.tables.limits import FileUnreadable, check_size

WINDOWS = "cp1252"
AS_WINDOWS = "is not UTF-8, and was read as Windows-1252: save it as UTF-8 if letters look wrong"
_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_PACKED = {b"PK\x03\x04": "a workbook or ZIP archive", b"\xd0\xcf\x11\xe0": "an .xls workbook", b"\x1f\x8b": "gzip"}
_OTHER_SCRIPT = re.compile(rb"[\x80-\x9f\xa1-\xff]{4}")
"""Western words have no four accented letters in a row. Cyrillic, Greek and East Asian ones have."""
_UTF8_LETTER = re.compile(rb"[\xc2\xc3][\x80-\xbf]|\xe2\x80[\x80-\xbf]")
_CHUNK_BYTES = 2**20

logger = logging.getLogger(__name__)


def read_text(path: Path) -> str:
    """The text of a file, without a byte order mark, and with its line ends as they are. Raises FileUnreadable."""
    with open_text(path, newline="") as opened:
        return opened.read()


@contextmanager
def open_text(path: Path, *, newline: str | None = None) -> Iterator[TextIO]:
    """Opens a file in its own encoding. `newline` is that of `open`. Raises FileUnreadable."""
    encoding = find_encoding(path)
    if encoding == WINDOWS:
        logger.warning("%s %s", path, AS_WINDOWS)
    try:
        with path.open(encoding=encoding, newline=newline) as opened:
            yield opened
    except OSError as error:
        raise FileUnreadable(f"{path}: cannot be read: {error.strerror}") from error


def find_encoding(path: Path, given: str | None = None) -> str:
    """The name of a codec that decodes the whole file: `given`, if there is one. Raises FileUnreadable."""
    check_size(path)
    head = next(_chunks(path), b"")
    for mark, kind in _PACKED.items():
        if head.startswith(mark):
            raise FileUnreadable(f"{path} is no text but {kind}: save it as CSV, or as .xlsx with that ending")
    declared = given or find_marked_encoding(head)
    line = _undecodable_line(path, declared or "utf-8")
    if line is None:
        return declared or "utf-8"
    if declared is None and _is_western(path):
        return WINDOWS
    name = (declared or "utf-8").removesuffix("-sig").upper()
    raise FileUnreadable(f"{path} line {line}: not {name} text: save the file as UTF-8, without null characters")


def find_marked_encoding(head: bytes) -> str | None:
    """The codec that the first bytes of a file show: by a byte order mark, or by the zeros of UTF-16 and UTF-32."""
    return next((name for mark, name in _MARKS if head.startswith(mark)), None) or _wide(head[:4096])


def _wide(head: bytes) -> str | None:
    """UTF-16 without a mark: Latin letters have a zero in every other byte."""
    even, odd = head[::2].count(0), head[1::2].count(0)
    if max(even, odd) * 4 <= len(head):
        return None
    bits = 32 if (even + odd) * 3 > 2 * len(head) else 16
    return f"utf-{bits}-{'le' if head[0] else 'be'}"


def _undecodable_line(path: Path, encoding: str) -> int | None:
    """The first line that is no text in this encoding. A null character is none in any."""
    decoder = codecs.getincrementaldecoder(encoding)()
    try:
        for chunk in _chunks(path):
            if "\0" in decoder.decode(chunk):
                break
        else:
            decoder.decode(b"", final=True)
            return None
    except UnicodeError:
        pass
    with path.open(encoding=encoding, errors="replace") as lines:
        return next((number for number, line in enumerate(lines, 1) if "\ufffd" in line or "\0" in line), 1)


def _is_western(path: Path) -> bool:
    """False also for UTF-8 with a damaged place, whose other letters Windows-1252 would garble."""
    if any(_OTHER_SCRIPT.search(chunk) or _UTF8_LETTER.search(chunk) for chunk in _chunks(path) if not chunk.isascii()):
        return False
    return _undecodable_line(path, WINDOWS) is None


def _chunks(path: Path) -> Iterator[bytes]:
    try:
        with path.open("rb") as file:
            yield from iter(partial(file.read, _CHUNK_BYTES), b"")
    except OSError as error:
        raise FileUnreadable(f"{path}: cannot be read: {error.strerror}") from error
